package overview

import (
	"testing"
	"time"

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

func TestTheStatusWarnsOfAFloorThatIsOverADayAhead(t *testing.T) {
	leader := api.Inspected{Node: raft.Status{ID: 1, Role: raft.Leader}}
	follower := api.Inspected{Node: raft.Status{ID: 2}, FloorLead: 24 * time.Hour}
	require.Empty(t, Statuses{leader, follower}.Warnings())
	follower.FloorLead *= 3
	require.Regexp(t, "3.0 days ahead of the clock of member 2", Statuses{leader, follower}.Warnings())
}
