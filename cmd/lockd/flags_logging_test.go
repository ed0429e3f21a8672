package main

import (
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestANodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	reading, writing, err := os.Pipe()
	require.NoError(t, err)
	defer writing.Close()
	require.NoError(t, reading.Close())
	addresses := freeAddresses(t, 2)
	p := prepare(t, "serve", "--id", "1", "--data", t.TempDir(), "--peers", "1="+addresses[0], "--listen", addresses[1], "--http-listen", "none")
	p.command.Stderr, p.command.Env = writing, append(p.command.Env, "LOCKD_UNKNOWN=causes a warning")
	p.run()
	got := lockd(nil, "acquire", "x", "--endpoints", addresses[1])
	require.Zero(t, got.code, got.errors)
	p.Send(syscall.SIGTERM)
	require.Zero(t, p.wait().code)
}

func TestANodeExitsWithItsCodeWhileItsLogIsNotRead(t *testing.T) {
	t.Parallel()
	unread, log := io.Pipe()
	defer unread.Close()
	require.Equal(t, exitUsage, run([]string{"serve"}, nil, io.Discard, log))
}
