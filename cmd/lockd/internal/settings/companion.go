package settings

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockd/cmd/lockd/internal/exit"
	"lockd/cmd/lockd/internal/output"
	"lockd/cmd/lockd/internal/remote"
	"lockd/internal/companion"
	"lockd/internal/sys/addresslist"
)

// ConnectionIn returns the connection settings of a configuration file as its companion has them, without the URLs.
// Flags and variables don't count, or an operator's identity could end up in a team's directory.
func ConnectionIn(command *cobra.Command, config string) (found companion.Settings, err error) {
	s := source{file: config}
	if s.keys, err = readFile(config, settingNames(command.Root())); err != nil {
		return found, err
	}
	if err := s.setAll(remote.NewFlags(&cobra.Command{}).Command.Flags()); err != nil { // refuse what a command would
		return found, err
	}
	if found.Endpoints = addresslist.Split(s.text("endpoints")); len(found.Endpoints) == 0 {
		return found, exit.UsageError("%s has no list of endpoints", config)
	}
	for key, path := range found.Paths() {
		var beside bool
		if *path, beside = strings.CutPrefix(s.text(key), BesideConfig); !beside && *path != "" && !filepath.IsAbs(*path) {
			if *path, err = filepath.Abs(*path); err != nil {
				return found, err
			}
		}
	}
	secure, _ := strconv.ParseBool(boolText(s.text("tls"))) // false without the key
	found.TLS = secure || found.CA != "" || found.Certificate != ""
	return found, nil
}

// checkCluster refuses a configuration file with which a client command may take its locks in another cluster than
// other clients do. It only warns if a flag or a variable gives the endpoints, and for lockd status, with which the
// user finds out what is wrong. Call it while the command's flags have only what was typed.
func (s *source) checkCluster(command *cobra.Command) (warnings []string, err error) {
	overridden := command.Flags().Changed("endpoints") || s.variables["endpoints"] != ""
	problem, severe := s.outdatedCompanion()
	if !overridden && s.lacksEndpoints() {
		const text = "%s has no endpoints; add them and %s, or give neither --config nor LOCKD_CONFIG to use lockd dev"
		problem, severe = fmt.Sprintf(text, s.file, s.exportHint()), true
	}
	switch {
	case problem == "":
		return nil, nil
	case severe && !overridden && command.CommandPath() != "lockd status":
		return nil, exit.UsageError("%s", problem)
	}
	return []string{problem}, nil
}

// lacksEndpoints reports whether the file or its list of endpoints is empty, as after a failed download or a template
// without values, or whether only its companion has endpoints. Any other file without that key, such as a member's,
// relies on the default endpoints.
func (s *source) lacksEndpoints() bool {
	if s.file == "" || len(addresslist.Split(s.text("endpoints"))) > 0 {
		return false
	}
	written, err := companion.Read(companion.PathOf(s.file))
	return len(s.keys) == 0 || s.keys["endpoints"] != nil || err == nil && len(written.Endpoints) > 0
}

// outdatedCompanion describes a companion with other endpoints, which the libraries can't notice themselves. If the two
// files share an endpoint, they still name one cluster.
func (s *source) outdatedCompanion() (problem string, disjoint bool) {
	endpoints, path := addresslist.Split(s.text("endpoints")), companion.PathOf(s.file)
	if len(endpoints) == 0 {
		return "", false
	}
	written, err := companion.Read(path)
	if err != nil || written.Fits(endpoints) {
		return "", false
	}
	isShared := func(endpoint string) bool { return slices.Contains(written.Endpoints, endpoint) }
	return fmt.Sprintf("the client libraries read %s, which has other endpoints; %s", path, s.exportHint()),
		!slices.ContainsFunc(endpoints, isShared)
}

func (s *source) exportHint() string {
	return "run lockd access export --config " + output.ShellWord(s.file)
}
