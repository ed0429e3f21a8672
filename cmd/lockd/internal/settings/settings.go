// Package settings gives flags their values from the environment and from the configuration file.
//
// Every setting has one name and three sources: the flag --peer-listen, the variable LOCKD_PEER_LISTEN and the key
// peer-listen of the YAML file that --config or LOCKD_CONFIG names. A flag overrides a variable, a variable overrides
// the file, and the file overrides the default. The commands share one file and one environment, so a setting of
// another command is not an error. A key that no command knows is an error, because a misspelled setting would silently
// keep its default. An unknown variable only causes a warning, since another program may use it. An empty variable is
// treated as unset.
package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"lockd/cmd/lockd/internal/exit"
	"lockd/cmd/lockd/internal/output"
	"lockd/internal/commandline"
	"lockd/internal/sys/secret"
)

// Config is the setting that names the configuration file.
const Config = "config"

// BesideConfig begins a path that is relative to the configuration file, so that the file can move with its
// certificates. Other relative paths start at the working directory.
const BesideConfig = "$CONFIG_DIR/"

// source has the settings that are not given by flags.
type source struct {
	variables map[string]string     // by the name of the setting
	file      string                // empty: there is none
	keys      map[string]*yaml.Node // of the file
}

// Apply gives each flag that was not given the value of the environment or of the file. Help is printed even if
// these are wrong.
func Apply(command *cobra.Command, environment []string) error {
	if command.Name() == "help" {
		return nil
	}
	known := settingNames(command.Root())
	s := source{file: ConfigFile(command, environment)}
	if err := checkTyped(command, s.file); err != nil {
		return exit.UsageError("%w", err)
	}
	var warnings []string
	s.variables, warnings = readVariables(environment, known)
	warnings = append(warnings, commandline.RepeatWarnings(command.Flags())...)
	var err error
	if s.file != "" {
		if s.keys, err = readFile(s.file, known); err != nil {
			return err
		}
	}
	if command.Flags().Lookup("credential-file") != nil { // the command is a client
		doubts, err := s.checkCluster(command)
		if err != nil {
			return err
		}
		warnings = slices.Concat(warnings, s.replacedIdentity(command.Flags()), doubts)
	}
	err = s.setAll(command.Flags())
	if quiet, err := command.Flags().GetBool(Quiet); (err != nil || !quiet) && len(warnings) > 0 {
		output.Warn(command, strings.Join(warnings, "; "))
	}
	return err
}

// checkTyped refuses a secret in the flags and arguments of the command line, or in place of the configuration file.
func checkTyped(command *cobra.Command, config string) error {
	err := secret.Check("--config or "+Variable(Config), config)
	if locationArgument.MatchString(command.Use) {
		err = cmp.Or(err, secret.Check("an argument", command.Flags().Args()...))
	}
	command.Flags().Visit(func(flag *pflag.Flag) {
		value := flag.Value.String()
		if flag.Value.Type() == "stringSlice" {
			value = strings.Trim(value, "[]")
		}
		err = cmp.Or(err, checkSecret(flag, value, "--"+flag.Name))
	})
	return err
}

// locationArgument matches the usage of a command whose arguments are addresses, or a file to read.
var locationArgument = regexp.MustCompile(`=HOST|^setup HOST|^restore FILE`)

// locations are the kinds of flags that take addresses, or paths to read. Free text, such as a lock's value, may be
// anything. So may a path to create, such as a backup that is named after a commit's hash.
var locations = []string{"file", "address", "addresses", "hosts", "names", "members", "ID=HOST:PORT,..."}

func checkSecret(flag *pflag.Flag, value, where string) error {
	if kind, _ := pflag.UnquoteUsage(flag); !slices.Contains(locations, kind) && flag.Name != "ca" {
		return nil
	}
	return secret.Check(where, value)
}

// ConfigFile returns the path of the configuration file, or "" if there is none.
func ConfigFile(command *cobra.Command, environment []string) string {
	variables, _ := readVariables(environment, []string{Config})
	return cmp.Or(command.Flag(Config).Value.String(), variables[Config])
}

// settingNames returns the sorted names of the settings of all commands.
func settingNames(root *cobra.Command) []string {
	names := map[string]bool{}
	var visit func(*cobra.Command)
	visit = func(command *cobra.Command) {
		add := func(flag *pflag.Flag) { names[flag.Name] = !flag.Hidden && IsSetting(flag.Name) }
		command.LocalFlags().VisitAll(add)
		for _, child := range command.Commands() {
			visit(child)
		}
	}
	visit(root)
	maps.DeleteFunc(names, func(_ string, is bool) bool { return !is })
	return slices.Sorted(maps.Keys(names))
}

// commandLineOnly are the flags that are no settings. Those of revoke, watch and top are about one call: a command
// under lockd lock has the token of another lock in LOCKD_TOKEN, and no variable may make a revocation unsafe. Nor may
// one let others into a lock that its command line takes as exclusive. Kubernetes sets LOCKD_PORT for a service named
// lockd, and the last three describe one team. Released commands would refuse a file with the key urls.
// With check as a setting, a member would exit with success instead of serving.
var commandLineOnly = []string{
	"help", commandline.VersionFlag, "check", "token", "now", "reason", "from", "seats", "shared", "seat", "place", "all",
	"for", "depth", "limit", "urls", "port", "secret", "prefix", "quota",
}

// IsSetting reports whether a flag can also be given by a variable.
func IsSetting(flag string) bool { return !slices.Contains(commandLineOnly, flag) }

// setAll sets the flags that were not given.
func (s *source) setAll(flags *pflag.FlagSet) error {
	var errs []error
	flags.VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed {
			errs = append(errs, s.set(flags, flag))
		}
	})
	return errors.Join(errs...)
}

// set gives a flag the value of its variable or, without one, of its key.
func (s *source) set(flags *pflag.FlagSet, flag *pflag.Flag) error {
	if value, given := s.variables[flag.Name]; given {
		return setFlag(flags, flag.Name, value, Variable(flag.Name))
	}
	node, given := s.keys[flag.Name]
	if !given || node.Tag == "!!null" { // a key without a value counts as none, as an empty variable does
		return nil
	}
	where := fmt.Sprintf("%s, line %d, %s", s.file, node.Line, flag.Name)
	value, err := scalar(node)
	if err != nil {
		return exit.UsageError("configuration %s: %w", where, err)
	}
	return setFlag(flags, flag.Name, s.expandPaths(flag, value), where)
}

// text returns the value of a key in the file, or "" if it has none. set reports values that are malformed.
func (s *source) text(key string) (value string) {
	if node := s.keys[key]; node != nil && node.Tag != "!!null" {
		value, _ = scalar(node)
	}
	return value
}

// expandPaths replaces BesideConfig in the value of a flag that takes a path, or a list of them.
func (s *source) expandPaths(flag *pflag.Flag, value string) string {
	directory, _ := filepath.Split(s.file) // Dir would remove a "..", which is wrong after a symbolic link
	kind, _ := pflag.UnquoteUsage(flag)
	if kind == "directories" {
		value = strings.ReplaceAll(value, ","+BesideConfig, ","+directory)
	}
	if rest, is := strings.CutPrefix(value, BesideConfig); is && (kind == "file" || kind == "directory" || kind == "directories") {
		return directory + rest
	}
	return value
}

func setFlag(flags *pflag.FlagSet, name, value, where string) error {
	text := value
	if flags.Lookup(name).Value.Type() == "bool" {
		text = boolText(value)
	}
	if err := checkSecret(flags.Lookup(name), value, where); err != nil {
		return exit.UsageError("%w", err)
	}
	err := flags.Set(name, text)
	if invalid, is := errors.AsType[*pflag.InvalidValueError](err); is {
		err = fmt.Errorf("%s: %q is not a valid value: %w", where, value, invalid.Unwrap())
		return exit.UsageError("%w", cmp.Or(secret.Check(where, value), err))
	}
	if err != nil {
		return exit.UsageError("%s: %w", where, err)
	}
	return nil
}

// boolText translates the boolean words of YAML into those that pflag accepts.
func boolText(text string) string {
	switch strings.ToLower(text) {
	case "yes", "on", "true":
		return "true"
	case "no", "off", "false":
		return "false"
	}
	return text
}

// Quiet is the flag that keeps a command from printing what its exit code says, for scripts and cron jobs.
const Quiet = "quiet"
