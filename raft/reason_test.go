package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEachChangeOfLeaderHasItsReason(t *testing.T) {
	for name, c := range map[string]struct {
		cause               func(s *scenario, leader *host)
		transfer, old, next string // the reasons of the old leader during a transfer and afterwards, and of the next one
	}{
		"an operator's transfer": {
			func(s *scenario, leader *host) { require.NoError(s.t, leader.node.Transfer(s.now, 0)) },
			reasonAsked, reasonHandedOver, reasonHandedOver,
		},
		"a hanging disk": {
			func(s *scenario, leader *host) { leader.delay = time.Minute; s.load(20*ms, 10*ms) },
			reasonStalled, reasonHandedOver, reasonHandedOver,
		},
		"a removal": {
			func(s *scenario, leader *host) {
				_, err := leader.node.Reconfigure(s.now, Change{Remove: []ID{leader.id}})
				require.NoError(s.t, err)
			},
			reasonRemoved, "", reasonHandedOver,
		},
		"a partition": {isolate, "", reasonNoQuorum, reasonSilence},
		"a closed connection": {
			func(s *scenario, leader *host) {
				isolate(s, leader)
				for _, a := range s.followers() {
					s.step(a, Closed{Member: leader.id})
				}
			},
			"", reasonNoQuorum, reasonClosed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFarScenario(t, 3, 5*ms, ms)
			s.run(2 * time.Second)
			leader, transfer := s.leader(), ""
			require.Equal(t, reasonStart, leader.node.reason)
			c.cause(s, leader)
			s.drain(leader)
			for end := s.now + 2*time.Second; s.now < end; s.run(s.now + ms) {
				if to, reason := leader.node.LeaderChange(); to != 0 {
					transfer = reason
				}
			}
			require.NotEqual(t, leader.id, s.leader().id)
			require.Equal(t, c.transfer, transfer)
			require.Equal(t, c.next, s.leader().node.reason)
			if c.old != "" {
				require.Equal(t, c.old, leader.node.reason)
			}
		})
	}
}

func isolate(s *scenario, leader *host) {
	for _, a := range s.hosts {
		s.blocked[link{leader.id, a.id}], s.blocked[link{a.id, leader.id}] = true, true
	}
	s.run(s.now + 10*ms) // for the messages that are on their way
}
