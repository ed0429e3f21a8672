package daemon

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wal"
	"lockd/wire"
)

// Config configures a node. Fields that are zero get their defaults, where they have one.
type Config struct {
	// Member is this node's number in the cluster. It must not be zero.
	Member raft.ID
	// Members are the founding members of the cluster, this one included, and the addresses (host:port) at which they
	// listen for each other. The list must be the same at all founding members. Members that were added later, and
	// their addresses, are found in the log. This node's own address is told to the other members, which dial it if
	// they can't reach the node elsewhere. An address that stands for all interfaces is not told.
	Members map[raft.ID]string
	// Join makes a fresh data directory join an existing cluster instead of founding one. The node waits until the
	// members of that cluster have added it, by its number and its incarnation.
	Join bool
	// Above is a token of an earlier cluster whose marks resources still have. The new cluster's tokens are higher than
	// all that the earlier one can grant. It must be the same at all founding members, and may stay set afterwards. A
	// node neither starts in nor joins a cluster that did not begin above it: see ErrNotAbove. Zero: there is none.
	Above lockfsm.Token

	// Directory holds the node's data, and is created if it does not exist. Files, when not nil, is used instead.
	Directory string
	Files     wal.FS

	// The addresses to listen on, as host:port. PeerAddress is by default this member's entry in Members. ClientAddress
	// is for gRPC and framed connections. Without HTTPAddress there is no HTTP.
	PeerAddress, ClientAddress, HTTPAddress string
	// PeerListener, when not nil, is used instead of PeerAddress. It is for programs that have to know the port before
	// the node runs.
	PeerListener net.Listener
	// The addresses that others are told instead of those that the node listens on. They are needed if the latter stand
	// for all interfaces, or if there is a proxy in front of them.
	AdvertiseClient, AdvertiseHTTP string

	// PeerTLS serves both directions between members, and is mutual if it asks for client certificates. Nil:
	// connections are not encrypted. The probes answer without a client certificate even if HTTPTLS requires one
	// (tls.RequireAndVerifyClientCert).
	PeerTLS, ClientTLS, HTTPTLS *tls.Config
	// PeerDialTLS, when not nil, returns the configuration for each connection to another member, in place of PeerTLS.
	// With it, and with GetConfigForClient in the other configurations, certificates and authorities can be renewed
	// while the node runs.
	PeerDialTLS func() *tls.Config
	// PublicMetrics makes /metrics, too, answer clients without a certificate.
	PublicMetrics bool
	// HTTPHosts are further names under which HTTP is served, if it listens on a loopback address without TLS.
	// Addresses, names without a dot, and the hosts of HTTPAddress and AdvertiseHTTP need no entry.
	HTTPHosts []string

	// ElectionTimeout is how long a leader may be silent, and Heartbeat how often it sends a message, at most a third
	// of the timeout. Both must be the same at all members. The defaults are 300 ms and 50 ms, and the default timeout
	// grows up to 3 s if the members measure slow disks or links. If either field is set, the timeout does not change.
	ElectionTimeout, Heartbeat time.Duration

	// ScrubInterval is the time in which all data at rest on the disk is read once, to find what has rotted: an hour by
	// default. It takes longer if there is so much data that the pauses between two pieces of 64 KiB do not fit.
	ScrubInterval time.Duration

	Limits Limits
	// Logger is slog.Default by default. The node never waits for it while it serves: another goroutine writes the
	// lines, and drops them if the handler fails or lags too far. SIGPIPE is caught during these writes.
	Logger *slog.Logger
	// Metrics, when not nil, are served together with the node's own.
	Metrics prometheus.Collector

	// Compute, when not nil, is called before the node computes for long outside of its loop, and done when that is
	// over. A program that limits its processors may want to allow more of them meanwhile.
	Compute func() (done func())

	// maxElectionTimeout bounds how far the election timeout may grow. Zero: the timeout is fixed.
	maxElectionTimeout time.Duration
}

// Limits bound the load that a node accepts. Fields that are zero get their defaults.
type Limits struct {
	Calls         int   // in flight at this node, including those that wait for a lock: 100,000
	StreamCalls   int   // in flight on one Connect stream: 20,000
	SnapshotBytes int   // of log between two snapshots, approximately: 8 MiB
	SegmentBytes  int64 // of one file of the log: wal.DefaultSegmentSize
	// StateBytes is how large the state may grow on this member; the process needs up to eight times as much memory.
	// The leader refuses new sessions and locks beyond the smallest value of any voter. The memory for the
	// connections of the whole process follows from it, too. Zero: no limit.
	StateBytes int64
}

// withDefaults fills in the defaults.
func (c Config) withDefaults() Config {
	setDefault(&c.PeerAddress, c.Members[c.Member])
	if c.ElectionTimeout == 0 && c.Heartbeat == 0 {
		c.maxElectionTimeout = 3 * time.Second
	}
	setDefault(&c.ElectionTimeout, 300*time.Millisecond)
	setDefault(&c.Heartbeat, min(50*time.Millisecond, c.ElectionTimeout/3))
	setDefault(&c.ScrubInterval, time.Hour)
	setDefault(&c.Limits.Calls, 100_000)
	setDefault(&c.Limits.StreamCalls, 20_000)
	setDefault(&c.Limits.SnapshotBytes, 8<<20)
	setDefault(&c.Limits.SegmentBytes, wal.DefaultSegmentSize)
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Compute == nil {
		c.Compute = func() func() { return func() {} }
	}
	return c
}

func setDefault[T comparable](value *T, otherwise T) {
	var zero T
	if *value == zero {
		*value = otherwise
	}
}

// validate finds settings that can't work, before anything is opened.
func (c *Config) validate() error {
	switch {
	case c.Member == 0:
		return errors.New("the member's number is missing: zero is no member")
	case len(c.Members) == 0:
		return errors.New("the list of members is empty")
	case len(c.Members) > wal.MaxMembers:
		return fmt.Errorf("%d members are too many: the most is %d", len(c.Members), wal.MaxMembers)
	case c.Members[0] != "":
		return errors.New("zero is no member")
	case c.Directory == "" && c.Files == nil:
		return errors.New("the data directory is missing")
	case c.ElectionTimeout < 0 || c.Heartbeat < 0 || 3*c.Heartbeat > c.ElectionTimeout:
		return fmt.Errorf("a heartbeat of %v is more than a third of the election timeout of %v", c.Heartbeat, c.ElectionTimeout)
	case c.ScrubInterval < 0:
		return fmt.Errorf("a scrub interval of %v is negative", c.ScrubInterval)
	case c.Limits.Calls < 0 || c.Limits.StreamCalls < 0 || c.Limits.SnapshotBytes < 0 || c.Limits.SegmentBytes < 0 || c.Limits.StateBytes < 0:
		return errors.New("a limit is negative")
	}
	if _, listed := c.Members[c.Member]; !listed {
		return fmt.Errorf("member %d is not in its own list of members, which are %s", c.Member, joinIDs(c.ids()))
	}
	if _, err := lockfsm.NextEpoch(c.Above, 0); err != nil {
		return fmt.Errorf("above %d: %w", c.Above, err)
	}
	return errors.Join(c.validateMembers(), c.validateAddresses())
}

func (c *Config) validateMembers() error {
	at := map[string]raft.ID{}
	for _, id := range c.ids() {
		address := c.Members[id]
		if err := validateAddress(fmt.Sprintf("member %d", id), address); err != nil {
			return err
		}
		if other, taken := at[address]; taken {
			return fmt.Errorf("members %d and %d have the same address %s", other, id, address)
		}
		at[address] = id
	}
	return nil
}

func (c *Config) validateAddresses() error {
	var errs []error
	for _, a := range []struct{ name, address string }{
		{"peer-address", c.PeerAddress}, {"client-address", c.ClientAddress}, {"http-address", c.HTTPAddress},
		{"advertise-client", c.AdvertiseClient}, {"advertise-http", c.AdvertiseHTTP},
	} {
		if a.address != "" {
			errs = append(errs, validateAddress(a.name, a.address))
		}
	}
	if c.ClientAddress == "" {
		errs = append(errs, errors.New("client-address is missing"))
	}
	return errors.Join(errs...)
}

func validateAddress(name, address string) error {
	if len(address) > wire.MaxAddress {
		return fmt.Errorf("%s: an address of %d bytes is too long", name, len(address))
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%s: %q is not an address of the form host:port: %w", name, address, err)
	}
	if _, err := net.LookupPort("tcp", port); err != nil || port == "" {
		return fmt.Errorf("%s: %q has no port: %q is none", name, address, port)
	}
	return nil
}

func (c *Config) ids() []raft.ID { return slices.Sorted(maps.Keys(c.Members)) }

// ParseMembers reads a list of members and their peer addresses, such as "1=10.0.0.1:7401,2=10.0.0.2:7401".
func ParseMembers(list string) (map[raft.ID]string, error) {
	members := map[raft.ID]string{}
	for item := range strings.SplitSeq(strings.TrimSuffix(strings.TrimSpace(list), ","), ",") {
		number, address, found := strings.Cut(item, "=")
		number, address = strings.TrimSpace(number), strings.TrimSpace(address)
		id, err := strconv.ParseUint(number, 10, 64)
		if !found || err != nil || id == 0 {
			return nil, fmt.Errorf("%q is not a member of the form number=host:port", item)
		}
		if other, taken := members[raft.ID(id)]; taken {
			return nil, fmt.Errorf("two members have the number %d: %s and %s", id, other, address)
		}
		members[raft.ID(id)] = address
	}
	return members, nil
}

// raft is the configuration of consensus. Its bounds are not for users to set: each is far above what a lock service
// has in flight, and far below what would do harm.
func (c *Config) raft(incarnation uint64) raft.Config {
	config := raft.DefaultConfig(c.Member, incarnation, randomNonzero())
	config.ElectionTimeout, config.Heartbeat = c.ElectionTimeout, c.Heartbeat
	config.MaxElectionTimeout, config.MeasureInterval = c.maxElectionTimeout, time.Second
	config.Budget = c.Limits.StateBytes
	return config
}

// clockInterval is how often an idle leader writes the time into the log. It is at most the shortest TTL, so that dead
// sessions end even if the leader changes again and again.
const clockInterval = min(time.Second, lockfsm.MinTTL)

// renewalDelay is how long a leader collects renewals. With it, thousands of idle clients cause at most four entries a
// second, each of which costs a sync on every disk. Short sessions wait for less: see server.Config.
const renewalDelay = 250 * time.Millisecond
