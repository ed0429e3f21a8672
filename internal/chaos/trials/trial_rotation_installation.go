package trials

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"lockd/client"
	"lockd/internal/auth/certificates"
	"lockd/internal/testkit/testbed"
)

// These and memberDirectory are the names that lockd setup uses.
const (
	adminDirectory  = "admin"
	clientDirectory = "app"
)

func memberDirectory(n *Node) string { return fmt.Sprint("member-", n.ID) }

// certificateFiles matches the files that the manual tells the operator to copy to an already configured machine.
var certificateFiles = []string{"*.pem", "*.key"}

// installation is a cluster in which each member, and the clients, use their own copy of the files that `lockd setup`
// wrote, as on separate machines. Members and clients connect through proxies.
type installation struct {
	setup   Setup
	cluster *Cluster
	proxies []*testbed.Proxy
	peers   map[int]string // the proxies through which the members reach each other
	ports   []port
}

// port is an address at which a member listens.
type port struct {
	address string
	role    string // who connects to it: "member" or "client"
}

func (i *installation) start(ctx context.Context) (err error) {
	if i.cluster, err = newCluster(i.setup.Binary, i.setup.Folder, i.setup.Members); err != nil {
		return err
	}
	if err := i.writeFiles(ctx); err != nil {
		return err
	}
	files := i.files(clientDirectory, "client")
	i.cluster.clientOptions = []client.Option{client.WithTLSFiles(client.TLSFiles{
		Authorities: files.Authorities, Certificate: files.Certificate, Key: files.Key,
	})}
	i.peers = map[int]string{}
	for _, n := range i.cluster.Nodes {
		if err := errors.Join(i.editRules(n), i.configure(n)); err != nil {
			return err
		}
	}
	return i.cluster.start(ctx)
}

// writeFiles runs `lockd setup`, and installs a copy of each directory that it writes. The addresses in those files are
// placeholders: the members' flags override them with free ports on 127.0.0.1. The members bootstrap without
// `lockd init`, as in the other trials.
func (i *installation) writeFiles(ctx context.Context) error {
	if err := os.Mkdir(i.original(""), 0o700); err != nil {
		return err
	}
	arguments := []string{"setup", "--await-init=false", "--into", ".", "--extra-hosts", "127.0.0.1"}
	for _, n := range i.cluster.Nodes {
		arguments = append(arguments, fmt.Sprint("127.0.1.", n.ID))
	}
	if err := i.lockd(ctx, arguments...); err != nil {
		return err
	}
	for _, directory := range i.directories() {
		if err := i.install(directory, "*"); err != nil {
			return err
		}
	}
	return nil
}

// editRules changes the installed copy of n's access rules, so that the clients may take the trial's locks. The
// original from `lockd setup` still denies them. So the trial fails if a later step overwrites the installed rules, or
// changes the clients' identity.
func (i *installation) editRules(n *Node) error {
	path := filepath.Join(i.installed(memberDirectory(n)), "access.yaml")
	rules, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, bytes.Replace(rules, []byte("[app/]"), []byte("[held/, own/, shared/]"), 1), 0o600)
}

// configure gives a member its configuration file, and puts proxies before it.
func (i *installation) configure(n *Node) (err error) {
	i.ports = append(i.ports, port{n.member.Peer, "member"}, port{n.Client, "client"}, port{n.HTTP, "client"})
	if i.peers[n.ID], err = i.proxyTo(n.member.Peer); err != nil {
		return err
	}
	if n.Client, err = i.proxyTo(n.member.Client); err != nil {
		return err
	}
	n.member.Peers = i.peers
	config := filepath.Join(i.installed(memberDirectory(n)), "lockd.yaml")
	n.addFlags("--config", config, "--advertise", n.Client)
	n.member.Trust, err = loadTLS(i.files(memberDirectory(n), "client"))
	return err
}

func (i *installation) proxyTo(address string) (string, error) {
	p, err := NewProxy(address)
	if err != nil {
		return "", err
	}
	i.proxies = append(i.proxies, p)
	return p.Address(), nil
}

func (i *installation) stop() {
	if i.cluster != nil {
		i.cluster.Stop()
	}
	for _, p := range i.proxies {
		p.Close()
	}
}

func (i *installation) resetConnections() {
	for _, p := range i.proxies {
		p.Reset()
	}
}

// original returns the path of a directory on the operator's machine, and installed that of its copy.
func (i *installation) original(directory string) string {
	return filepath.Join(i.setup.Folder, "lockd-cluster", directory)
}

func (i *installation) installed(directory string) string {
	return filepath.Join(i.setup.Folder, "installed", directory)
}

func (i *installation) directories() []string {
	directories := []string{adminDirectory, clientDirectory}
	for _, n := range i.cluster.Nodes {
		directories = append(directories, memberDirectory(n))
	}
	return directories
}

// lockd runs the lockd CLI in the output folder of `lockd setup`, which stands for the operator's machine.
func (i *installation) lockd(ctx context.Context, arguments ...string) (err error) {
	command := testbed.Command(ctx, i.setup.Binary, arguments...)
	if command.Path, err = filepath.Abs(command.Path); err != nil { // a relative path would start at command.Dir
		return err
	}
	command.Dir = i.original("")
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s", command, err, output)
	}
	return nil
}

// install copies the matching files of a directory as scp does: in place, and one after the other.
func (i *installation) install(directory string, patterns ...string) error {
	if err := os.MkdirAll(i.installed(directory), 0o700); err != nil {
		return err
	}
	original := os.DirFS(i.original(directory))
	for _, pattern := range patterns {
		names, _ := fs.Glob(original, pattern) // it fails only for a malformed pattern
		for _, name := range names {
			content, err := fs.ReadFile(original, name)
			if err != nil {
				return err
			}
			if err := os.WriteFile(filepath.Join(i.installed(directory), name), content, 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// updateMember installs n's certificate files, and sends it SIGHUP, as systemctl reload does.
func (i *installation) updateMember(n *Node) (err error) {
	if err := i.install(memberDirectory(n), certificateFiles...); err != nil {
		return err
	}
	if n.member.Trust, err = loadTLS(i.files(memberDirectory(n), "client")); err != nil {
		return err
	}
	return n.member.Signal(syscall.SIGHUP)
}

// files returns the paths of the CA file, and of the certificate and key for role, in the installed copy of directory.
func (i *installation) files(directory, role string) certificates.Files {
	in := func(name string) string { return filepath.Join(i.installed(directory), name) }
	return certificates.Files{Authorities: in("member-ca.pem"), Certificate: in(role + ".pem"), Key: in(role + ".key")}
}

func loadTLS(files certificates.Files) (*tls.Config, error) {
	opened, err := certificates.Open(files, &tls.Config{MinVersion: tls.VersionTLS13}, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return opened.Current(), nil
}
