package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockd/internal/product/commandline"
	"lockd/internal/product/companion"
	"lockd/internal/product/credentials"
	"lockd/internal/product/pki"
)

// secretName is the file with a team's secret. Its extension makes it private.
const secretName = "secret.key"

// teamPlan is what lockd access add writes.
type teamPlan struct {
	credentials.Team
	cluster   string // the directory from lockd setup
	rulesFile string // empty: all in that directory
	signing   signingFlags
}

func newAccessAdd() *cobra.Command {
	command := &cobra.Command{
		Use: "add NAME", Short: "Add a team: its credentials, its rule and its quota", Args: takes("NAME"),
		Example: `lockd access add billing
lockd access add video --secret --quota 500`,
		Long: `Add a team to the directory that lockd setup has written. The team gets a client directory NAME with a certificate or
a secret, and may take and see the locks whose names begin with NAME/.

Its rule and its quota are added to each member's access.yaml in that directory, whose comments stay as they are. The
command contacts no machine: copy the rules to the members, and the new directory to the team.`,
	}
	plan, flags := teamPlan{signing: signingFlags{days: addDaysFlag(command)}}, command.Flags()
	flags.StringVar(&plan.cluster, "into", "", "`directory` from lockd setup (default: the working directory if it is one, else "+clusterName+")")
	flags.StringVar(&plan.rulesFile, "access-rules", "", "edit this rules `file` instead of those in the directory")
	flags.StringVar(&plan.Prefix, "prefix", "", "`prefix` of the team's locks, which it may share with others; a slash is added if it has none at its end (default: NAME/)")
	flags.IntVar(&plan.Quota, "quota", 0, "maximum `number` each of sessions, locks and waiters (default: as the rules say for all, else 10000)")
	secret := flags.Bool("secret", false, "give the team a secret instead of a certificate")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if plan.Name = arguments[0]; *secret {
			plan.Secret = rand.Text() + rand.Text()
		}
		if flags.Changed("quota") && (plan.Quota < 1 || plan.Quota > math.MaxInt32) {
			return usageError("--quota must be from 1 to %d", math.MaxInt32)
		}
		if plan.cluster == "" && !exists(filepath.Join(administrator, configName)) {
			plan.cluster = clusterName
		}
		if err := plan.check(); err != nil {
			return err
		}
		return plan.writeAlone(command)
	}
	return command
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func (p teamPlan) path(elements ...string) string {
	return filepath.Join(p.cluster, filepath.Join(elements...))
}

func (p teamPlan) check() error {
	if name, err := clientName(p.Name); err != nil || name != p.Name || strings.HasPrefix(name, ".") {
		return usageError("%q can't be the name of a team: use at most %d printable characters, without * and /, "+
			"without spaces at the ends, and without a dot at the start", p.Name, pki.MaxNameLength)
	}
	if !isLockName(p.LockPrefix()) {
		return usageError("--prefix is too long, or has a control character")
	}
	if err := p.Check(); err != nil {
		return usageError("%w", err)
	}
	if !exists(p.path(administrator, configName)) {
		return usageError("%s does not exist: give the directory that lockd setup has written with --into", p.path(administrator, configName))
	}
	return nil
}

// writeAlone keeps two commands from editing the same rules at once, which would lose a team.
func (p teamPlan) writeAlone(command *cobra.Command) error {
	marker := p.path(".adding-a-team")
	if err := os.Mkdir(marker, 0o700); errors.Is(err, os.ErrExist) {
		return fail(exitLater, "another lockd access add is running; if none is, remove %s", marker)
	} else if err != nil {
		return err
	}
	defer os.Remove(marker)
	return p.write(command)
}

// write changes nothing unless it can write everything.
func (p teamPlan) write(command *cobra.Command) error {
	rules, err := p.editedRules()
	if err != nil {
		return err
	}
	if exists(p.path(p.Name)) {
		return usageError("%s exists; choose another name, or remove that directory", p.path(p.Name))
	}
	connection, inferred, err := p.connection(command)
	if err != nil {
		return err
	}
	files, err := p.clientFiles(command, connection)
	if err == nil {
		err = rules.CheckWritable()
	}
	if err == nil {
		err = files.Create()
	}
	if err != nil {
		return err
	}
	if err := rules.Replace(); err != nil {
		return fmt.Errorf("%w; %s was written, and some rules files may lack the team", err, p.path(p.Name))
	}
	if inferred {
		sayInferred(command, p.path(p.Name, configName), connection.URLs)
	}
	if p.rulesFile != "" {
		say(command, fmt.Sprintf("only %s has the team; other copies of the rules are out of date, so give --access-rules next time too", p.rulesFile))
	}
	_, err = io.WriteString(command.OutOrStdout(), commandline.PlainLines(p.nextSteps(rules.Paths()[0], connection.Endpoints)))
	return err
}

func (p teamPlan) rulesFiles() []string {
	if p.rulesFile != "" {
		return []string{p.rulesFile}
	}
	paths := []string{p.path(rulesName)}
	entries, _ := os.ReadDir(p.path(".")) // an error leaves no file, which is reported
	for _, entry := range entries {
		if exists(p.path(entry.Name(), "member.pem")) {
			paths = append(paths, p.path(entry.Name(), rulesName))
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !exists(path) })
}

// editedRules refuses files that differ, because an outdated one could bring a withdrawn credential back.
func (p teamPlan) editedRules() (pki.Files, error) {
	paths, files, digests := p.rulesFiles(), pki.Files{}, map[string]bool{}
	if len(paths) == 0 {
		return nil, usageError("%s has no %s; give the rules file with --access-rules", p.path("."), rulesName)
	}
	for _, path := range paths {
		content, digest, err := p.AddTo(path)
		if err != nil {
			return nil, usageError("%w", err)
		}
		if files[path], digests[digest] = content, true; len(digests) > 1 {
			return nil, usageError("the rules in %s and %s differ; give the file that is in force with --access-rules", paths[0], path)
		}
	}
	return files, nil
}

// connection has the addresses of the administrator.
func (p teamPlan) connection(command *cobra.Command) (team companion.Settings, inferred bool, err error) {
	path := p.path(administrator, configName)
	admin, err := connectionIn(command, path)
	if err != nil {
		return team, false, err
	}
	team = standardConnection(admin.Endpoints)
	team.URLs, inferred = urlsBeside(path, team)
	return team, inferred, nil
}

// clientFiles trusts the same CAs as the administrator, so a team with a secret needs no key of a CA.
func (p teamPlan) clientFiles(command *cobra.Command, connection companion.Settings) (files pki.Files, err error) {
	files = pki.Files{}
	if p.Secret != "" {
		files[p.path(p.Name, secretName)] = []byte(p.Secret + "\n")
		connection.Certificate, connection.Key, connection.CredentialFile = "", "", secretName
	} else if p.signing.directory = p.path(authorityName); exists(p.signing.directory) {
		err = p.signing.sign(command, func(authorities *pki.Authorities, lifetime time.Duration) error {
			if err := authorities.CheckTrustedBy(p.path(administrator)); err != nil {
				return usageError("%w; if you have replaced the CAs, move the new ones to %s", err, p.signing.directory)
			}
			return files.AddClient(p.path(p.Name), authorities, p.Name, lifetime)
		})
	} else {
		err = usageError("a certificate needs the CAs in %s; bring them back, or use --secret", p.signing.directory)
	}
	addClientConfig(files, p.path(p.Name, configName), connection)
	return files, errors.Join(err, files.AddTrustOf(p.path(administrator), p.path(p.Name)))
}

func (p teamPlan) nextSteps(rulesFile string, endpoints []string) string {
	var copies strings.Builder
	for _, endpoint := range endpoints {
		host, _, _ := net.SplitHostPort(endpoint)
		fmt.Fprintf(&copies, "  scp %s %s\n", shellWord(rulesFile), remotePath(host, "/etc/lockd/"+rulesName))
	}
	return fmt.Sprintf(`%s may take and see the locks whose names begin with %s

Copy the rules to every member. This replaces any edits that were made there:

%s
Give the directory %s to the team. It takes a lock and opens the web page with:

  lockd lock --config %s %s -- echo it works
  lockd ui --config %[5]s
`, p.Identity(), p.LockPrefix(), &copies, p.path(p.Name), shellWord(p.path(p.Name, configName)), shellWord(p.LockPrefix()+"demo"))
}
