package transport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/product/hostnames"
	"lockd/internal/product/socket"
)

// A relay may dial a member before the goroutine of that member's link has run.
func TestALinkCanBeDialledBeforeItsFirstAttempt(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()

	l := newLink(&Peers{dialling: t.Context(), names: hostnames.NewDialer(t.Context(), socket.NetworkOf(nil).Dial)}, 2, listener.Addr().String())
	connection, _, err := l.dial(t.Context())
	require.NoError(t, err)
	require.NoError(t, connection.Close())
}
