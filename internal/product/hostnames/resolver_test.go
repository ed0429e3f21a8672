package hostnames

import (
	"bytes"
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

const servFail, nxDomain = 2, 3

// useNameServer makes net.DefaultResolver ask a server in memory. It answers A queries with a code, and all others with
// NXDOMAIN.
func useNameServer(t *testing.T, codeForA byte) {
	before := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = before })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			const flags, question = 4, 14 // offsets, with the length that precedes a message on a stream
			message := make([]byte, 512)
			length, _ := server.Read(message)
			message[flags], message[flags+1] = 0x81, 0x80|nxDomain
			if _, kind, _ := bytes.Cut(message[question:], []byte{0}); kind[1] == 1 {
				message[flags+1] = 0x80 | codeForA
			}
			_, _ = server.Write(message[:length])
		}()
		return client, nil
	}}
}

// Of the errors for the two families, Go keeps the first if the name ends with a dot, and otherwise the last.
func TestANameLosesItsAddressesOnlyIfNoQueryHasFailed(t *testing.T) {
	for code, kept := range map[byte]bool{servFail: true, nxDomain: false} {
		useNameServer(t, code)
		for _, name := range []string{"lock.example", "lock.example."} {
			d := NewDialer(t.Context(), nil)
			d.host(name).answer.addresses = []string{oldIP}
			d.Await(t.Context(), name+":1", nil)
			require.Equal(t, kept, d.hasAddresses(name), "%s after code %d", name, code)
		}
	}
}
