package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"lockd/lockfsm"
)

// Lookups that take these times never answer, or say "no such host" at once.
const hanging, noSuchHost = time.Hour, time.Duration(-1)

// namedClient reaches the members of a cluster as lock1.example:1 and so on, in virtual time.
type namedClient struct {
	*Client
	lookupTakes atomic.Int64
	reaches     atomic.Pointer[cluster] // the one that has the addresses
}

func newNamedClient(t *testing.T, c *cluster, lookupTakes time.Duration) *namedClient {
	var endpoints []string
	for _, m := range c.members {
		_, port, _ := net.SplitHostPort(m.address)
		m.advertised = "lock" + port + ".example:" + port
		endpoints = append(endpoints, m.advertised)
	}
	n := &namedClient{Client: clientOf(t, endpoints...)}
	n.lookupTakes.Store(int64(lookupTakes))
	n.reaches.Store(c)
	n.dialer.proxy = func(string) (*url.URL, error) { return nil, nil }
	n.dialer.connect = func(ctx context.Context, _, target string) (net.Conn, error) {
		return n.reaches.Load().host.Dial(ctx, target)
	}
	n.dialer.names.Lookup = func(ctx context.Context, _ string) ([]string, error) {
		return lookUpAfter(ctx, time.Duration(n.lookupTakes.Load()))
	}
	return n
}

func lookUpAfter(ctx context.Context, takes time.Duration) ([]string, error) {
	if takes == noSuchHost {
		return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
	}
	select {
	case <-time.After(takes):
		return []string{"127.0.0.1"}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func timeLimit(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// kindsOfCalls are the ways in which a client connects.
var kindsOfCalls = map[string]func(context.Context, *Client) error{
	"session": func(ctx context.Context, c *Client) error { _, err := c.NewSession(ctx, time.Minute); return err },
	"unary":   func(ctx context.Context, c *Client) error { _, err := c.Check(ctx, "film", 1); return err },
	"status":  func(ctx context.Context, c *Client) error { _, err := c.Status(ctx, c.endpoints[0]); return err },
}

func forEachKindOfCall(t *testing.T, test func(t *testing.T, call func(context.Context, *Client) error)) {
	for name, call := range kindsOfCalls {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, call) }) })
	}
}

func TestACallWaitsForASlowLookup(t *testing.T) {
	forEachKindOfCall(t, func(t *testing.T, call func(context.Context, *Client) error) {
		n := newNamedClient(t, newCluster(t, 3), 15*time.Second)
		require.NoError(t, call(timeLimit(t, 17*time.Second), n.Client))
	})
}

func TestACallThatEndsDuringALookupNamesTheHost(t *testing.T) {
	forEachKindOfCall(t, func(t *testing.T, call func(context.Context, *Client) error) {
		for _, limit := range []time.Duration{100 * time.Millisecond, 10 * time.Second} {
			n := newNamedClient(t, newCluster(t, 1), hanging)
			require.ErrorContains(t, call(timeLimit(t, limit), n.Client), "lookup lock1.example: no answer from the name servers")
		}
	})
}

func TestAHangingLookupHoldsUpNoOtherName(t *testing.T) {
	for _, kind := range []string{"session", "unary"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			c.lead(2)
			n := newNamedClient(t, c, 0)
			n.dialer.names.Lookup = func(ctx context.Context, name string) ([]string, error) {
				if strings.HasPrefix(name, "lock3") {
					return lookUpAfter(ctx, 0)
				}
				return lookUpAfter(ctx, hanging)
			}
			require.NoError(t, kindsOfCalls[kind](timeLimit(t, time.Second), n.Client), kind)
		})
	}
}

func TestAClientReachesAMemberThatItHasNeverUsedWhileLookupsHang(t *testing.T) {
	for _, kind := range []string{"session", "unary"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			n := newNamedClient(t, c, 0)
			require.NoError(t, kindsOfCalls[kind](within(t), n.Client))
			<-time.After(time.Second)
			n.lookupTakes.Store(int64(hanging))
			c.members[0].stop()
			c.lead(2)
			require.NoError(t, kindsOfCalls[kind](timeLimit(t, time.Second), n.Client), kind)
		})
	}
}

func TestAfterNoSuchHostAClientUsesTheLastAddressesOnlyForItsOwnCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, other := newCluster(t, 2), newCluster(t, 1)
		n := newNamedClient(t, c, 0)
		held := open(t, n.Client).Mutex("film")
		require.NoError(t, held.Lock(within(t)))
		synctest.Wait()
		n.lookupTakes.Store(int64(noSuchHost))
		c.members[0].stop()
		c.lead(1)
		<-time.After(5 * time.Minute)
		require.True(t, held.Held())

		n.reaches.Store(other)
		c.members[1].stop()
		for kind, call := range kindsOfCalls {
			require.Error(t, call(timeLimit(t, time.Second), n.Client), kind)
		}
		require.Zero(t, count[lockfsm.Command](other))
	})
}

func TestAnotherClusterAtARememberedAddressGetsNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, other := newCluster(t, 1), newCluster(t, 1)
		n := newNamedClient(t, c, 0)
		held := open(t, n.Client).Mutex("film")
		require.NoError(t, held.Lock(within(t)))

		n.lookupTakes.Store(int64(20 * time.Second))
		n.reaches.Store(other)
		c.members[0].stop()
		for kind, call := range kindsOfCalls {
			require.Error(t, call(timeLimit(t, time.Second), n.Client), kind)
		}
		require.ErrorContains(t, kindsOfCalls["unary"](timeLimit(t, time.Second), n.Client), errOtherCluster.Error())
		require.Zero(t, count[lockfsm.Command](other))
		require.True(t, held.Held())

		require.NoError(t, kindsOfCalls["unary"](timeLimit(t, time.Minute), n.Client), "a fresh answer needs no confirmation")
	})
}

func TestAClientWithACredentialUsesARememberedAddressOnlyIfTLSVerifiesTheName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "credential")
	require.NoError(t, os.WriteFile(path, []byte("secret"), 0o600))
	for option, verifies := range map[*Option]bool{
		new(WithTLS(&tls.Config{})):                         true,
		new(WithTLS(&tls.Config{ServerName: "lockd"})):      false,
		new(WithTLS(&tls.Config{InsecureSkipVerify: true})): false,
		new(WithDialOptions(grpc.WithUserAgent("test"))):    false,
	} {
		synctest.Test(t, func(t *testing.T) {
			c, err := New([]string{"lock1.example:1"}, WithCredentialFile(path), *option)
			require.NoError(t, err)
			defer c.Close()
			var reached atomic.Bool
			c.dialer = namedDialer(nil, "127.0.0.1")
			c.dialer.connect = func(context.Context, string, string) (net.Conn, error) {
				reached.Store(true)
				return nil, net.ErrClosed
			}
			c.updateMembers(newCluster(t, 1).inspect(0))
			rememberThenSlowDown(t, c.dialer, c.endpoints[0], hanging)
			require.Error(t, kindsOfCalls["unary"](timeLimit(t, time.Second), c))
			require.Equal(t, verifies, reached.Load())
		})
	}
}

// rememberThenSlowDown looks up an address. Later lookups take long.
func rememberThenSlowDown(t *testing.T, d *dialer, address string, takes time.Duration) {
	d.names.Await(t.Context(), address, nil)
	d.names.Lookup = func(ctx context.Context, _ string) ([]string, error) { return lookUpAfter(ctx, takes) }
}

func TestAStatusCallWaitsForALookupIfItCantConfirmTheLastAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNamedClient(t, newCluster(t, 1), 0)
		rememberThenSlowDown(t, n.dialer, n.endpoints[0], 2*time.Second)
		require.NoError(t, kindsOfCalls["status"](within(t), n.Client))
	})
}

func TestAProxyWithAPasswordIsNeverReachedAtARememberedAddress(t *testing.T) {
	for user, want := range map[*url.Userinfo]string{nil: "127.0.0.9:3128", url.UserPassword("ann", "secret"): "127.0.0.1:3128"} {
		synctest.Test(t, func(t *testing.T) {
			proxy := &url.URL{Host: "proxy.example:3128", User: user}
			d := namedDialer(proxy, "127.0.0.9")
			defer d.close()
			d.connect = func(_ context.Context, _, target string) (net.Conn, error) { return nil, errors.New(target) }
			rememberThenSlowDown(t, d, proxy.Host, 2*time.Second)
			_, err := d.dialThrough(t.Context(), proxy, "lock1.example:1", func(context.Context, connector) error { return nil })
			require.EqualError(t, err, want)
		})
	}
}

func TestAHolderKnowsTheNewAddressOfAFollowerWhenLookupsAndTheLeaderFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		n := newNamedClient(t, c, 0)
		var moved atomic.Bool
		n.dialer.names.Lookup = func(ctx context.Context, name string) ([]string, error) {
			if name == "lock2.example" && !moved.Load() {
				return []string{"127.0.0.9"}, nil
			}
			return lookUpAfter(ctx, time.Duration(n.lookupTakes.Load()))
		}
		held := open(t, n.Client).Mutex("film")
		require.NoError(t, held.Lock(within(t)))
		synctest.Wait()
		moved.Store(true)
		<-time.After(refreshInterval + time.Second)

		n.lookupTakes.Store(int64(hanging))
		c.members[0].stop()
		c.lead(1)
		<-time.After(5 * time.Minute)
		require.True(t, held.Held())
	})
}

func TestTheNamesOfMembersAreRefreshedOnlyWhileTheClientIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		n := newNamedClient(t, c, 0)
		var lookups atomic.Int32
		n.dialer.names.Lookup = func(ctx context.Context, name string) ([]string, error) {
			if name == "member.example" {
				lookups.Add(1)
				return nil, &net.DNSError{IsNotFound: true}
			}
			return lookUpAfter(ctx, 0)
		}
		require.NoError(t, kindsOfCalls["unary"](within(t), n.Client))
		<-time.After(time.Second)
		seen := c.inspect(0)
		seen.Node.Membership.Members[0].Address = "member.example:2"
		n.updateMembers(seen)
		<-time.After(2 * refreshInterval)
		require.EqualValues(t, 3, lookups.Load())

		c.members[0].stop()
		<-time.After(2 * refreshInterval)
		require.EqualValues(t, 3, lookups.Load())
	})
}

// delayed is a connection through a proxy that takes long to reach the server.
type delayed struct {
	net.Conn
	until time.Time
}

func (d delayed) Read(data []byte) (int, error) {
	n, err := d.Conn.Read(data)
	<-time.After(time.Until(d.until))
	if err == nil {
		_, err = d.Write(nil) // fails if the client has given up meanwhile
	}
	return n, err
}

func TestASlowHandshakeGetsMoreTime(t *testing.T) {
	for _, kind := range []string{"session", "unary"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			slow := c.client(WithDialer(func(ctx context.Context, address string) (net.Conn, error) {
				connection, err := c.host.Dial(ctx, address)
				return delayed{connection, time.Now().Add(minSetup + 2*time.Second)}, err
			}))
			require.NoError(t, kindsOfCalls[kind](timeLimit(t, time.Minute), slow), kind)
			require.NoError(t, slow.Close())
			<-time.After(maxSetup) // the last reads return
		})
	}
}

func TestASilentProxyDoesNotKeepAClientFromItsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		_, err := c.host.Listen("127.0.0.1:3128")
		require.NoError(t, err)
		n := newNamedClient(t, c, 5*time.Second)
		n.dialer.proxy = func(string) (*url.URL, error) { return &url.URL{Host: "127.0.0.1:3128"}, nil }
		require.NoError(t, kindsOfCalls["session"](timeLimit(t, 30*time.Second), n.Client))
	})
}
