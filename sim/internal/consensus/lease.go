package consensus

import (
	"cmp"
	"time"

	"lockd/raft"
	"lockd/sim/internal/probe"
)

// checkNoOtherLease checks a new leader: no earlier leader may still answer reads by lease. The last vote of an
// election may also arrive when a later term already has a leader with a lease. That is harmless: the majority that
// elected the later leader commits nothing in the old term.
func (j *Judge) checkNoOtherLease(m Member, term raft.Term) {
	for _, other := range j.members {
		if other != m && other.Node() != nil && other.Node().Role() == raft.Leader && other.Node().Term() < term && other.Node().Leased(other.Now()) {
			j.fail(Leasing, "server %d is elected in term %d, and server %d may still answer by its lease of term %d",
				m.ID(), term, other.ID(), other.Node().Term())
		}
	}
}

// leasePromise is for how long a member's process has promised to elect nobody, by its own clock. A broken promise
// leads to a stale read only under rare timing, so it is checked by itself.
type leasePromise struct {
	sent     time.Duration // identifies the last Lease that the member received
	received time.Duration // when its first copy arrived
	until    time.Duration
	// inherited is the end of what an earlier process has promised. It stops binding when a confirmed leader says that
	// it relies on no lease.
	inherited time.Duration
	// The first and the last ReadIndex of this process. An answer to an earlier process may be older than the promise.
	firstAsk, lastAsk uint64
}

func (p *leasePromise) noteQuestion(ask uint64) {
	p.firstAsk, p.lastAsk = cmp.Or(p.firstAsk, ask), max(p.lastAsk, ask)
}

func (p *leasePromise) asked(ask uint64) bool { return p.firstAsk <= ask && ask <= p.lastAsk }

func (p *leasePromise) end() time.Duration { return max(p.until, p.inherited) }

func (p *leasePromise) noteRequest(lease *raft.Lease, now time.Duration) {
	if lease.Sent != p.sent {
		p.sent, p.received = lease.Sent, now
	}
}

// checkLeasePromised checks a promise as it leaves. A restarted member keeps still for its configured election timeout,
// or for as long as a record says, so a longer promise needs such a record.
func (j *Judge) checkLeasePromised(m Member, reply *raft.LeaseReply) {
	j.env.CountChecked(probe.LeasePromises)
	v := j.view(m)
	if reply.Length > max(m.ElectionTimeout(), v.recordedLease) {
		j.fail(Leasing, "server %d promises a lease of %v, and has recorded none that long", m.ID(), reply.Length)
	}
	if p := &v.stickiness.promise; reply.Sent == p.sent {
		p.until = max(p.until, p.received+reply.Length)
	}
}

// inheritPromise binds a new process by what is left of the promise of the previous one. That is checked if
// Config.InheritsPromises is set, unless the disk may have lost the length.
func (j *Judge) inheritPromise(m Member) {
	v := j.view(m)
	if left := v.promiseEnds - j.env.Now(); left > 0 && j.config.InheritsPromises && !m.Damaged() {
		v.stickiness.promise.inherited = m.Now() + left
		if left > m.ElectionTimeout() && m.ElectionTimeout() < j.config.ElectionTimeout {
			j.observer.Reached(PromiseOutlastsTimeout)
		}
	}
}

// PromiseEnds returns the true time at which the lease ends that a member's previous process has promised.
func (j *Judge) PromiseEnds(m Member) time.Duration { return j.view(m).promiseEnds }
