// Package tlscluster runs lockd processes for the tests of access rules. The members have TLS on all ports, with one CA
// for members and another for clients. Each of them can be restarted with another binary or other flags.
package tlscluster

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/certtest"
	"lockd/internal/harness/testbed/layout"
	"lockd/internal/harness/testbed/process"
)

// Cluster is a set of members that are killed at the end of the test. The test fails if one exits by itself.
type Cluster struct {
	Members []*Member
	Folder  string

	t                  testing.TB
	memberCA, clientCA *certtest.Authority
	flags              []string // of all members
}

// Member is one lockd process.
type Member struct {
	layout.Member
	process.Process
	cluster *Cluster
}

// New returns a cluster whose members are not started yet.
func New(t testing.TB, size int) *Cluster {
	c := &Cluster{t: t, Folder: t.TempDir()}
	c.memberCA, c.clientCA = certtest.NewAuthority(t, "members"), certtest.NewAuthority(t, "clients")
	places, err := layout.Cluster(c.Folder, size)
	require.NoError(t, err)
	peers := map[int]string{}
	for _, place := range places {
		m := &Member{Member: place, Process: process.Process{Log: place.Data + ".log"}, cluster: c}
		c.Members, peers[m.ID] = append(c.Members, m), m.Peer
		t.Cleanup(m.finish)
	}
	pair := c.issue(c.memberCA, "member", "member")
	c.flags = append(layout.Peers(peers),
		"--peer-cert", pair, "--peer-key", pair, "--peer-ca", c.replace("member-ca.pem", c.memberCA.PEM),
		"--client-cert", pair, "--client-key", pair, "--client-ca", c.replace("client-ca.pem", c.clientCA.PEM))
	return c
}

// replace writes a file in one step, because a process may read it at any time.
func (c *Cluster) replace(name string, content []byte) (path string) {
	path = filepath.Join(c.Folder, name)
	require.NoError(c.t, os.Rename(certtest.Write(c.t, c.Folder, name+".new", content), path))
	return path
}

func (c *Cluster) issue(ca *certtest.Authority, file, name string) (path string) {
	return c.replace(file+".pem", slices.Concat(ca.Issue(c.t, name, time.Hour)))
}

// Certificate writes or replaces a file with a client certificate for the identity cert:NAME, and with its key.
func (c *Cluster) Certificate(file, name string) (path string) {
	return c.issue(c.clientCA, file, name)
}

// CA returns the file with which clients verify the members.
func (c *Cluster) CA() string { return filepath.Join(c.Folder, "member-ca.pem") }

// TLS returns the configuration of a client with the identity cert:NAME. If name is empty, it has no certificate.
func (c *Cluster) TLS(name string) *tls.Config {
	config := c.clientCA.Config(c.t, name, c.memberCA)
	if name == "" {
		config.Certificates = nil
	}
	return config
}

// WriteRules writes or replaces the file of access rules, and returns the flag that gives it to a member.
func (c *Cluster) WriteRules(rules string) (flag string) {
	return "--access-rules=" + c.replace("rules.yaml", []byte(rules))
}

// Reload tells all members to read their files again, and does not wait.
func (c *Cluster) Reload() {
	for _, m := range c.Members {
		require.NoError(c.t, m.Signal(syscall.SIGHUP))
	}
}

// Start starts all members, and waits until they are ready.
func (c *Cluster) Start(binary string, flags ...string) {
	for _, m := range c.Members {
		m.Restart(binary, flags...)
	}
	for _, m := range c.Members {
		m.AwaitProbe("/readyz")
	}
}

// Addresses returns where the members serve gRPC and framed connections, and where they serve HTTP.
func (c *Cluster) Addresses() (endpoints, urls []string) {
	for _, m := range c.Members {
		endpoints, urls = append(endpoints, m.Client), append(urls, "https://"+m.HTTP)
	}
	return endpoints, urls
}

// Restart stops the member gracefully if it runs, and starts it. It does not wait until the member serves.
func (m *Member) Restart(binary string, flags ...string) {
	m.Terminate()
	<-m.Ended()
	command := exec.Command(binary, slices.Concat(m.Serve(), m.cluster.flags, flags)...)
	command.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "LOCKD_") })
	require.NoError(m.cluster.t, m.Start(command))
}

// Probe asks a health check such as /readyz. If that does not pass, the error has the member's explanation.
func (m *Member) Probe(path string) error {
	transport := &http.Transport{TLSClientConfig: m.cluster.TLS(""), DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Get("https://" + m.HTTP + path)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	if response.StatusCode == http.StatusOK {
		return nil
	}
	text, err := io.ReadAll(response.Body)
	return errors.Join(errors.New(string(text)), err)
}

// AwaitProbe waits until a health check passes.
func (m *Member) AwaitProbe(path string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	require.NoError(m.cluster.t, m.Await(ctx, func(context.Context) error { return m.Probe(path) }), "member %d", m.ID)
}

// Logged returns all that the member has logged, across its restarts.
func (m *Member) Logged() string {
	text, err := os.ReadFile(m.Log)
	require.NoError(m.cluster.t, err)
	return string(text)
}

func (m *Member) finish() {
	t := m.cluster.t
	m.Kill()
	if t.Failed() {
		t.Logf("the log of member %d ends with:\n%s", m.ID, m.LogTail())
	}
	require.Empty(t, m.Deaths(), "member %d", m.ID)
}
