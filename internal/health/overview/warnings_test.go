package overview

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/api"
	"lockd/raft"
)

func TestTheStatusWarnsBeforeGrabsAreRefused(t *testing.T) {
	leader := api.Inspected{Node: raft.Status{ID: 1, Role: raft.Leader}}
	leader.Counts.Sessions = 202_499
	require.Empty(t, Statuses{leader}.Warnings())
	leader.Counts.Sessions++
	require.Regexp(t, "202500 sessions: it refuses grabs from 225000 on", Statuses{leader}.Warnings())
}
