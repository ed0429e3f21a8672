package trials

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"lockd/internal/harness/testbed"
)

// Node is one member.
type Node struct {
	ID           int
	Client, HTTP string // addresses
	peer         string // its address for the other members
	binary       string
	data         string
	arguments    []string
	process      testbed.Process
	trust        *tls.Config // what its certificate is checked against; nil: it has none
}

// newNode returns a member that is not started yet. Its log file is beside its data directory.
func newNode(binary string, m testbed.Layout) *Node {
	return &Node{
		ID: m.ID, Client: m.Client, HTTP: m.HTTP, peer: m.Peer, data: m.Data,
		binary: binary, arguments: m.Serve(), process: testbed.Process{Log: m.Data + ".log"},
	}
}

// setPeers tells the member who belongs to the cluster, and at which address it finds each of them.
func (n *Node) setPeers(address func(*Node) string, all []*Node) {
	peers := map[int]string{}
	for _, other := range all {
		peers[other.ID] = address(other)
	}
	n.arguments = append(n.arguments, testbed.Peers(peers)...)
}

// PeerAddress is where the member listens for the other members.
func (n *Node) PeerAddress() string { return n.peer }

// Start starts the process. It appends to the member's log file.
func (n *Node) Start() error {
	if err := n.process.Start(exec.Command(n.binary, n.arguments...)); err != nil {
		return fmt.Errorf("starting member %d: %w", n.ID, err)
	}
	return nil
}

// Running reports whether the process runs.
func (n *Node) Running() bool { return n.process.Running() }

// Ended returns a channel that is closed when the process has exited.
func (n *Node) Ended() <-chan struct{} { return n.process.Ended() }

// Deaths describes each time that the process exited by itself.
func (n *Node) Deaths() []string { return n.process.Deaths() }

// Kill sends SIGKILL, and returns when the process has exited. It does nothing to one that is not running.
func (n *Node) Kill() { n.process.Kill() }

// Terminate sends SIGTERM, and does not wait.
func (n *Node) Terminate() { n.process.Terminate() }

// Suspend sends SIGSTOP, and reports whether the process was seen to be stopped.
func (n *Node) Suspend() bool { return n.process.Suspend() }

// Resume sends SIGCONT.
func (n *Node) Resume() { n.process.Resume() }

// AwaitReady waits until the member says that it is part of a cluster which has a leader.
func (n *Node) AwaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := n.process.Await(ctx, n.notReady); err != nil {
		return fmt.Errorf("member %d: %w", n.ID, err)
	}
	return nil
}

func (n *Node) notReady(ctx context.Context) error {
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true, TLSClientConfig: n.trust}
	if n.trust != nil {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+n.HTTP+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(body)))
	}
	return nil
}

// logTail is the end of the member's log.
func (n *Node) logTail() string { return n.process.LogTail() }
