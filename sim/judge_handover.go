package sim

import (
	"slices"
	"time"

	"lockd/raft"
)

// A leader takes no commands while it hands over, nor while its disk is full. So it must give up a transfer whose
// target does not take over, and must begin one when its disk is full and that of a follower is not. Otherwise all
// sessions end under a leader that looks healthy.

// handovers is what the judge has seen of a leader's transfers. Its times are on that process's clock.
type handovers struct {
	to           raft.ID       // at the last drain
	electionTime time.Duration // at the last drain
	endsBy       time.Duration // when that transfer is given up at the latest
	lastsUntil   time.Duration // before then it is not given up
	term         raft.Term     // when it last handed over to nobody
	asked        bool          // a call for a transfer has arrived since the last drain
	wantedFor    time.Duration // since when its full disk is a reason to hand over; zero: it is none
}

// checkTransferEnds checks after each drain that a transfer is given up in time, and not before.
func (j *judge) checkTransferEnds(m *member) {
	h, status, heartbeat := &m.serving.handovers, m.Status(), j.world.knobs.heartbeat
	// A leader that has a reason of its own may end one transfer and begin the next in a single step.
	mayBeNew := status.Transfer != h.to || h.asked || m.stopping || status.Full || status.Stable < status.Last || status.Since != m.serving.since
	switch {
	case status.Transfer == 0:
		if h.to != 0 && status.Role == raft.Leader && status.Term == h.term && status.Since == m.serving.since && m.Now() < h.lastsUntil {
			j.fail(Reason, "server %d gives up handing over to server %d, %v too early", m.id, h.to, h.lastsUntil-m.Now())
		}
		h.endsBy, h.lastsUntil, h.term = 0, m.Now()+m.ElectionTimeout(), status.Term
	case mayBeNew:
		h.endsBy = max(h.endsBy, m.Now()+max(h.electionTime, status.ElectionTime)+heartbeat)
	case m.Now() > h.endsBy && m.Deadline() > m.Now():
		j.fail(TimeBound, "server %d goes on handing over to server %d, and should have given up %v ago", m.id, h.to, m.Now()-h.endsBy)
	}
	h.to, h.electionTime, h.asked = status.Transfer, status.ElectionTime, false
}

// transferFailed reports whether a member may say that the transfer which a call has asked for has led to no other
// leader: it leads on, or has waited for three election times.
func (m *member) transferFailed(c *call) bool {
	status := m.Status()
	return status.Transfer == 0 && (status.Leader == m.id || status.Leader == 0 && m.Now() >= c.at.client+3*m.ElectionTimeout())
}

// checkFullLeader checks after each drain that a leader whose disk stays full tries again and again to hand over.
func (j *judge) checkFullLeader(m *member) {
	h, status, heartbeat := &m.serving.handovers, m.Status(), j.world.knobs.heartbeat
	switch {
	case !status.Full || !m.serving.idle || status.Transfer != 0 || m.stopping || !m.hasFollowerWithRoom():
		h.wantedFor = 0
	case h.wantedFor == 0:
		h.wantedFor = m.Now()
	case m.Now() > h.wantedFor+clockInterval+2*heartbeat && m.Deadline() > m.Now() && m.inputs == 1 && m.serving.timedOut:
		j.fail(TimeBound, "the disk of server %d has been full for %v, a follower has room, and it does not hand over", m.id, m.Now()-h.wantedFor)
	}
}

// checkFullDiskNoted checks that a leader hands over in the very step in which it learns that its disk is full.
func (j *judge) checkFullDiskNoted(m *member, input any) {
	if room, is := input.(raft.Room); is && room.Full && j.world.knobs.Scrutiny && m.hasFollowerWithRoom() && m.server.Node().Status().Transfer == 0 {
		j.fail(TimeBound, "the disk of server %d is full, a follower has room, and it does not hand over", m.id)
	}
}

// hasFollowerWithRoom reports whether the member leads, and a voter that stays and answers has free space.
func (m *member) hasFollowerWithRoom() bool {
	node := m.server.Node()
	return node.Role() == raft.Leader && slices.ContainsFunc(node.Followers(), func(f raft.FollowerStatus) bool {
		return f.Active && !f.Full && has(node.Status().Membership.Members, f.ID)
	})
}
