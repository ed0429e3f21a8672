package client

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
)

func TestBlanksAroundEndpointsAreIgnored(t *testing.T) {
	c, err := New([]string{" a:1", "b:2\n", "a:1", "\tunix:/run/lockd.sock"})
	require.NoError(t, err)
	defer c.Close()
	require.Equal(t, []string{"a:1", "b:2", "unix:/run/lockd.sock"}, c.Endpoints())
}

func TestAnEndpointMayBeAList(t *testing.T) {
	c, err := New([]string{"a:1\r\nb:2\n", "c:3, d:4 e:5", "unix:/run/with blank.sock"})
	require.NoError(t, err)
	defer c.Close()
	require.Equal(t, []string{"a:1", "b:2", "c:3", "d:4", "e:5", "unix:/run/with blank.sock"}, c.Endpoints())
}

func TestEmptyEndpointsAreIgnored(t *testing.T) {
	c, err := New([]string{"", "a:1", "", "b:2", " \n"})
	require.NoError(t, err)
	defer c.Close()
	require.Equal(t, []string{"a:1", "b:2"}, c.Endpoints())
	_, err = New([]string{"", ""})
	require.ErrorContains(t, err, "no endpoint is given")
}

// Without this check, each of these would fail only after the caller's whole timeout, or when the other endpoints are
// down.
func TestInvalidEndpointsAreRefusedAtOnce(t *testing.T) {
	for endpoint, advice := range map[string]string{
		"http://10.0.0.1:7402":  "write host:port alone, with the port at which the server serves gRPC (7400 by default), not HTTP (7402)",
		"https://10.0.0.1:7400": "write host:port alone",
		"10.0.0.1":              "write 10.0.0.1:7400",
		"::1":                   "write [::1]:7400",
		"10.0.0.1:7400/":        "write 10.0.0.1:7400 alone",
		"10.0.0.1:99999":        `"99999" is none from 1 to 65535`,
		"10.0.0.1:0":            `"0" is none from 1 to 65535`,
		"10.0.0.1:lokcd":        `"lokcd" is none from 1 to 65535`,
		"a:1;b:2":               "give each one as an endpoint of its own",
		"a:b:c":                 "is not host:port",
	} {
		_, err := New([]string{"other:1", endpoint})
		require.ErrorContains(t, err, advice, endpoint)
	}
}

// A dialer of the caller decides which addresses are valid.
func TestACustomDialerDecidesWhichAddressesAreValid(t *testing.T) {
	asked := make(chan string, 100)
	dial := func(_ context.Context, address string) (net.Conn, error) {
		asked <- address
		return nil, net.ErrClosed
	}
	for _, option := range []Option{WithDialer(dial), WithDialOptions(grpc.WithContextDialer(dial))} {
		c, err := New([]string{"node:first"}, option)
		require.NoError(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		_, err = c.Check(ctx, "film", 1)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, "node:first", <-asked)
	}
}
