// Package setup is lockd setup and lockd cert: it writes the configuration files and certificates of a cluster.
package setup

import (
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockd/cmd/lockd/internal/exit"
	"lockd/cmd/lockd/internal/output"
	"lockd/cmd/lockd/internal/syntax"
	"lockd/internal/auth/pki"
	"lockd/internal/commandline"
	"lockd/wal"
)

// clusterPlan is what lockd setup writes.
type clusterPlan struct {
	directory  string
	hosts      []string // member i+1 is at hosts[i]
	extraHosts []string
	basePort   int
	lifetime   time.Duration
	awaitInit  bool
}

// NewCommand returns lockd setup.
func NewCommand() *cobra.Command {
	command := &cobra.Command{
		Use: "setup HOST...", Short: "Write the configuration and certificates of a new cluster", Args: syntax.TakesMany("HOST"),
		Example: "lockd setup 10.0.0.1 10.0.0.2 10.0.0.3",
		Long: `Write the configuration and certificates of a new cluster, and print the commands that start it. Give the host name
or IP address of each member, usually three or five.

The command writes a directory for each member, one for an administrator (admin), one for an example application (app),
and one with the keys of the certificate authorities (CAs). All connections use TLS. Clients need a certificate, and may
do only what the members' access.yaml allows. The command contacts no machine, and overwrites no file.`,
	}
	flags, days := command.Flags(), AddDaysFlag(command)
	into := flags.String("into", ClusterName, "`directory` to write to")
	base := flags.Uint16("base-port", DefaultBasePort, "gRPC `port` of each member; this port + 1 is for traffic between members, and this port + 2 for HTTP")
	extra := syntax.AddAddressListFlag(flags, "extra-hosts", nil, "further `hosts` to name in every member's certificate, such as the host of a load balancer")
	awaitInit := flags.Bool("await-init", true, "make members with empty data directories wait for lockd init; "+
		"if false, members that have all lost their data start a new cluster, which grants held locks again")
	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		plan := clusterPlan{directory: *into, basePort: int(*base), lifetime: days.lifetime(), awaitInit: *awaitInit}
		if plan.hosts, err = parseHosts(arguments); err != nil {
			return err
		}
		if plan.extraHosts, err = parseHosts(*extra); err != nil {
			return fmt.Errorf("--extra-hosts: %w", err)
		}
		return plan.write(command)
	}
	return command
}

func (p clusterPlan) write(command *cobra.Command) error {
	if err := p.check(); err != nil {
		return err
	}
	files, err := p.files()
	if err != nil {
		return err
	}
	if err := createFiles(files); err != nil {
		return err
	}
	if len(p.hosts)%2 == 0 {
		output.Say(command, fmt.Sprintf("%d members tolerate no more failures than %d do; an odd number is better", len(p.hosts), len(p.hosts)-1))
	}
	_, err = io.WriteString(command.OutOrStdout(), commandline.PlainLines(p.nextSteps()))
	return err
}

func (p clusterPlan) check() error {
	if highest := math.MaxUint16 - HTTPPortOffset; p.basePort == 0 || p.basePort > highest {
		return exit.UsageError("--base-port %d is out of range: choose a port from 1 to %d", p.basePort, highest)
	}
	if len(p.hosts) > wal.MaxMembers {
		return exit.UsageError("%d members are too many: the maximum is %d", len(p.hosts), wal.MaxMembers)
	}
	if p.directory == "" {
		return exit.UsageError("--into is empty: give a directory")
	}
	for i, host := range p.hosts {
		if slices.Contains(p.hosts[:i], host) {
			return exit.UsageError("%s is named twice: each member needs its own host. For a cluster on one machine, use lockd dev", host)
		}
		if syntax.IsLoopback(host) != syntax.IsLoopback(p.hosts[0]) {
			return exit.UsageError("%s and %s can't reach each other, because only one is a loopback address", p.hosts[0], host)
		}
	}
	return nil
}

func (p clusterPlan) authorityDirectory() string { return filepath.Join(p.directory, AuthorityName) }

func (p clusterPlan) clientConfigPath(name string) string {
	return filepath.Join(p.directory, name, ConfigName)
}

// memberDirectory is not named after the host, because scp and Windows can't handle the colons of an IPv6 address.
func (p clusterPlan) memberDirectory(id int) string {
	return filepath.Join(p.directory, fmt.Sprint("member-", id))
}

func (p clusterPlan) files() (pki.Files, error) {
	authorities, err := pki.NewAuthorities(authorityLifetime)
	if err != nil {
		return nil, err
	}
	files := pki.Files{}
	if err := files.AddAuthorities(p.authorityDirectory(), authorities); err != nil {
		return nil, err
	}
	for i, host := range p.hosts {
		directory := p.memberDirectory(i + 1)
		files[filepath.Join(directory, ConfigName)] = []byte(p.memberConfig(i + 1))
		files[filepath.Join(directory, RulesName)] = InitialRules
		if err := files.AddMember(directory, authorities, append([]string{host}, p.extraHosts...), p.lifetime); err != nil {
			return nil, err
		}
	}
	for _, name := range []string{Administrator, ExampleApplication} {
		AddClientConfig(files, p.clientConfigPath(name), p.connection())
		if err := files.AddClient(filepath.Join(p.directory, name), authorities, name, p.lifetime); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (p clusterPlan) nextSteps() string {
	var copies, starts strings.Builder
	for i, host := range p.hosts {
		fmt.Fprintf(&copies, "  scp %s/* %s\n", output.ShellWord(p.memberDirectory(i+1)), output.RemotePath(host, "/etc/lockd/"))
		fmt.Fprintf(&starts, "  ssh root@%s systemctl enable --now lockd\n", host)
	}
	if p.awaitInit {
		fmt.Fprintf(&starts, "\nBootstrap the cluster, this one time:\n\n  lockd init --config %s\n", output.ShellWord(p.clientConfigPath(Administrator)))
	}
	return fmt.Sprintf(`Copy each member's files to its machine, on which the package lockd is installed:

%s
Start the members:

%s
Take a lock as the example application, which may use the names that begin with app/:

  lockd lock --config %s app/demo -- echo it works

With %s you may do everything, so give it to no application. Use it with lockd ui
to open the web page. Add each team or application with lockd access add.

Keep %s secret and off these machines. You need it to renew the certificates, which expire on %s.
`, &copies, &starts, output.ShellWord(p.clientConfigPath(ExampleApplication)), p.clientConfigPath(Administrator),
		p.authorityDirectory(), time.Now().Add(p.lifetime).Format(time.DateOnly))
}
