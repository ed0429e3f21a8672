package main

import (
	"bytes"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence/sqlfence"
)

// TestALostAnswerToACommit loses the connection at the COMMIT, before and after the server has received it. The holder
// can't tell the two apart, and finds out as the documentation says.
func TestALostAnswerToACommit(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		if d.server == nil {
			t.Skip("there is no connection")
		}
		for body, arrives := range map[string]bool{"": false, "written": true} {
			d.fill(t, d.open(t, ""))
			guard := sqlfence.Guard{DB: d.openAt(t, cutAtCommit(t, d.server.Address(t), arrives), ""), Dialect: d.dialect}
			require.ErrorIs(t, write(t.Context(), guard, 34, "written"), sqlfence.ErrUnknownOutcome)

			guard.DB = d.open(t, "")
			found, err := read(t.Context(), guard, 34)
			require.NoError(t, err)
			require.Equal(t, body, found)
		}
	})
}

// cutAtCommit returns the address of a proxy that closes a connection when the client commits. If the COMMIT arrives,
// the server has carried it out by then.
func cutAtCommit(t *testing.T, server string, arrives bool) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client, server, arrives)
		}
	}()
	return listener.Addr().String()
}

// forward passes on one request and one answer at a time, as both protocols have them here.
func forward(client net.Conn, address string, arrives bool) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	committing := make(chan struct{})
	go func() {
		defer client.Close()
		for buffer := make([]byte, 1<<16); ; {
			n, err := server.Read(buffer)
			select {
			case <-committing:
				return // the answer to the COMMIT
			default:
			}
			if _, writeErr := client.Write(buffer[:n]); err != nil || writeErr != nil {
				return
			}
		}
	}()
	for buffer := make([]byte, 1<<16); ; {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		if bytes.Contains(bytes.ToLower(buffer[:n]), []byte("commit")) {
			close(committing)
			if !arrives {
				return
			}
		}
		if _, err := server.Write(buffer[:n]); err != nil {
			return
		}
	}
}
