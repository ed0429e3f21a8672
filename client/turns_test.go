package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
)

func TestAWriterAsksOnlyAfterTheReadersThatCameBeforeIt(t *testing.T) {
	var all turns
	reader, writer := all.join("a", lockfsm.Shared), all.join("a", lockfsm.Exclusive)
	require.NotNil(t, writer.admitted)
	require.False(t, isClosed(writer.admitted))
	reader.sent()
	require.True(t, isClosed(writer.admitted))
}

// If the writer has lost its lock, the servers may grant the reader's lock while the writer still works.
func TestAReaderDoesNotWorkBesideAWriterOfItsProcess(t *testing.T) {
	var all turns
	reader, writer := all.join("a", lockfsm.Shared), all.join("a", lockfsm.Exclusive)
	reader.sent()
	require.Nil(t, writer.beginWork())
	over := reader.beginWork()
	require.NotNil(t, over)
	require.False(t, isClosed(over))
	writer.endWork()
	require.True(t, isClosed(over))
	require.Nil(t, reader.beginWork())
}
