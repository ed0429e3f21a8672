package trials

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"lockd/internal/harness/freeport"
)

// Cluster is a set of lockd processes, each with a data directory and a log file of its own.
type Cluster struct {
	Nodes  []*Node
	folder string
}

// Node is one member.
type Node struct {
	managedProcess
	ID           int
	Client, HTTP string // addresses
	peer         string // its address for the other members
	binary       string
	data         string
	arguments    []string
	log          string
	trust        *tls.Config // what its certificate is checked against; nil: it has none
}

// Build compiles cmd/lockd into a folder, and returns the binary's path. It must be called inside of the module. The
// disks of its members can be stalled.
func Build(ctx context.Context, folder string) (string, error) {
	return build(ctx, filepath.Join(folder, "lockd"), "stall")
}

// BuildOldest does the same for a lockd that supports only the oldest version: what a cluster runs before it is
// upgraded.
func BuildOldest(ctx context.Context, folder string) (string, error) {
	return build(ctx, filepath.Join(folder, "lockd-oldest"), "stall,oldest")
}

func build(ctx context.Context, binary, tags string) (string, error) {
	build := exec.CommandContext(ctx, "go", "build", "-tags", tags, "-o", binary, "lockd/cmd/lockd")
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building lockd/cmd/lockd, which needs a clone of lockd as the working directory: %w\n%s", err, output)
	}
	return binary, nil
}

// Start starts a cluster of size members with their data below folder, and waits until it serves.
func Start(ctx context.Context, binary, folder string, size int) (*Cluster, error) {
	c, err := newCluster(binary, folder, size)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		n.setPeers(func(other *Node) string { return other.peer }, c.Nodes)
	}
	return c, c.start(ctx)
}

// newCluster finds addresses for a cluster that is not started yet. Its members do not know of each other before
// setPeers.
func newCluster(binary, folder string, size int) (*Cluster, error) {
	addresses, err := FreeAddresses(3 * size)
	if err != nil {
		return nil, err
	}
	c := &Cluster{folder: folder}
	for i := range size {
		c.Nodes = append(c.Nodes, newNode(binary, folder, i+1, addresses[3*i:3*i+3]))
	}
	return c, nil
}

// newNode is a member that is not started yet, with its data and its log below folder, and three addresses.
func newNode(binary, folder string, id int, addresses []string) *Node {
	n := &Node{
		ID: id, Client: addresses[0], peer: addresses[1], HTTP: addresses[2], binary: binary,
		log: filepath.Join(folder, fmt.Sprintf("node-%d.log", id)), data: filepath.Join(folder, fmt.Sprintf("node-%d", id)),
	}
	n.arguments = []string{
		"serve", "--id", strconv.Itoa(n.ID), "--data", n.data,
		"--listen", n.Client, "--peer-listen", n.peer, "--http-listen", n.HTTP,
	}
	return n
}

// setPeers tells the member who belongs to the cluster, and at which address it finds each of them.
func (n *Node) setPeers(address func(*Node) string, all []*Node) {
	peers := make([]string, len(all))
	for i, other := range all {
		peers[i] = fmt.Sprintf("%d=%s", other.ID, address(other))
	}
	n.arguments = append(n.arguments, "--peers", strings.Join(peers, ","))
}

// wildcardAddress is an address of no particular interface. A member that has it in its own list does not tell others
// where it listens.
func wildcardAddress(address string) string {
	_, port, _ := net.SplitHostPort(address) // it was listened on
	return net.JoinHostPort("0.0.0.0", port)
}

// start starts all members, and waits until they serve.
func (c *Cluster) start(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			c.Stop()
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := n.AwaitReady(ctx); err != nil {
			c.Stop()
			return err
		}
	}
	return nil
}

// hideAddresses restarts the members so that they advertise an address which leads nowhere. Otherwise a client that is
// cut off by its proxies would follow the leader past them.
func (c *Cluster) hideAddresses(ctx context.Context) error {
	c.Stop()
	for _, n := range c.Nodes {
		n.arguments = append(n.arguments, "--advertise", "127.0.0.1:1")
	}
	return c.start(ctx)
}

// Endpoints are the members' addresses for clients.
func (c *Cluster) Endpoints() []string {
	endpoints := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		endpoints[i] = n.Client
	}
	return endpoints
}

// peers are the members' addresses for each other.
func (c *Cluster) peers() []string {
	peers := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		peers[i] = n.peer
	}
	return peers
}

// Stop kills every member that still runs.
func (c *Cluster) Stop() {
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// Running tells how many members run.
func (c *Cluster) Running() int {
	running := 0
	for _, n := range c.Nodes {
		if n.Running() {
			running++
		}
	}
	return running
}

// Node is the member of that number.
func (c *Cluster) Node(id int) *Node { return c.Nodes[id-1] }

// FreeAddresses finds loopback ports on which no process listens at the moment.
func FreeAddresses(count int) ([]string, error) { return freeport.Addresses(count) }

// PeerAddress is where the member listens for the other members.
func (n *Node) PeerAddress() string { return n.peer }

// Start starts the process. It appends to the member's log file.
func (n *Node) Start() error {
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // the process has its own
	process := exec.Command(n.binary, n.arguments...)
	process.Stdout, process.Stderr = log, log
	if err := n.launch(process, n.logTail); err != nil {
		return fmt.Errorf("starting member %d: %w", n.ID, err)
	}
	return nil
}

// AwaitReady waits until the member says that it is part of a cluster which has a leader.
func (n *Node) AwaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		why := n.notReady(ctx)
		if why == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("member %d is not ready: %w; the end of its log: %s", n.ID, why, n.logTail())
		case <-n.Ended():
			return fmt.Errorf("member %d exited: %s", n.ID, n.logTail())
		case <-time.After(10 * time.Millisecond):
		}
	}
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
func (n *Node) logTail() string { return logTail(n.log) }
