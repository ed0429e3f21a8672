package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

func TestAListMayEndWithAComma(t *testing.T) {
	list := strings.Join(sharedCluster(t), ",") + ","
	for _, got := range []outcome{lockd(nil, "list", "--endpoints", list), lockd([]string{"LOCKD_ENDPOINTS=" + list + " \n"}, "list")} {
		require.Zero(t, got.code, got.errors)
	}
	require.Equal(t, exitUsage, lockd(nil, "list", "--endpoints", ",").code)

	var members memberAddresses
	require.NoError(t, members.Set("1,2,"))
	require.Equal(t, []raft.ID{1, 2}, members.ids)
}
