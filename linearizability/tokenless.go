package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// A history without tokens is given some in two steps. matchGrants finds out which operations belong to one grant, and
// withTokens puts the grants of each lock in order.

// unmatched counts the grants that are not judged, because it is not known which operations belong to them.
type unmatched struct {
	grants int
	reason string // about the first
}

// holderKey is a lock and one of its users: a session, or a client that has none.
type holderKey struct {
	lock    string
	session uint64
	client  clientKey
}

// holder is what the operations of a holderKey have shown so far.
type holder struct {
	acquire    int  // the last Acquire that was or may have been granted
	unanswered bool // an operation may still take effect
	ambiguous  bool // and an Acquire has followed it: either may be what later answers are about
}

type matcher struct {
	*History
	unmatched
	holders map[holderKey]*holder
	foreign map[string]int // for a lock, an accepted Release or Check of a caller that has not acquired it
}

// matchGrants numbers the grants of a history without tokens in any order, and gives each Release and Check the
// number of its grant. Operations that can't be matched count as Rejected.
func matchGrants(h *History) (*History, unmatched) {
	if h.Rules.Tokens != NoTokens {
		return h, unmatched{}
	}
	m := matcher{History: h.clone(), holders: map[holderKey]*holder{}, foreign: map[string]int{}}
	for i := range m.Operations {
		m.Operations[i].Token, m.Operations[i].Tells = 0, false
	}
	for _, e := range h.events() {
		switch o := &h.Operations[e.operation]; {
		case o.Kind == Acquire && (o.Outcome == Done && !e.call || o.Outcome == Unknown && e.call):
			m.matchAcquire(e.operation)
		case (o.Kind == Release || o.Kind == Check) && o.Outcome != Rejected && e.call:
			m.matchUse(e.operation)
		}
	}
	for i, o := range m.Operations {
		if use, is := m.foreign[o.Lock]; is && o.Kind != Read && o.Kind != Write {
			m.leaveOut(i, use, "its caller has not acquired the lock")
		}
	}
	return m.History, m.unmatched
}

func (o *Operation) holderKey() holderKey {
	if o.Session != 0 {
		return holderKey{o.Lock, o.Session, clientKey{file: o.file()}}
	}
	return holderKey{o.Lock, 0, o.clientKey()}
}

func (m *matcher) matchAcquire(i int) {
	o := &m.Operations[i]
	if before := m.holders[o.holderKey()]; before != nil && before.unanswered {
		before.ambiguous = true
		m.leaveOut(i, i, "an earlier call without an answer may still take effect")
		return
	}
	h := &holder{acquire: i, unanswered: o.Outcome == Unknown}
	m.holders[o.holderKey()] = h
	m.holders[holderKey{o.Lock, 0, o.clientKey()}] = h // for a Release that does not name the session
	if o.Outcome == Done {
		o.Token = uint64(i + 1)
	}
}

// matchUse matches a Release or a Check.
func (m *matcher) matchUse(i int) {
	o := &m.Operations[i]
	h := m.holders[o.holderKey()]
	if h == nil {
		if o.Outcome == Done {
			m.foreign[o.Lock] = i
		}
		o.Outcome = Rejected
		return
	}
	o.Token = uint64(h.acquire + 1)
	switch acquire := &m.Operations[h.acquire]; {
	case h.ambiguous:
		o.Outcome = Unknown
	case acquire.Outcome == Unknown && o.Outcome == Done: // so the Acquire was granted by now
		acquire.Outcome, acquire.Token, acquire.Return, acquire.Returned = Done, o.Token, o.Return, o.Returned
	case acquire.Outcome == Unknown && o.Outcome == Refused: // the Acquire may come later
		o.Outcome = Rejected
	}
	h.unanswered = h.unanswered || o.Kind == Release && o.Outcome == Unknown
}

// leaveOut takes an operation out of the history, because of another one or itself.
func (m *matcher) leaveOut(i, cause int, why string) {
	o := &m.Operations[i]
	if m.reason == "" && o.Outcome == Done {
		m.reason = fmt.Sprintf("lock %q: without tokens it is not known which calls belong together, since %s:%s", o.Lock, why, m.describeAll(cause))
	}
	if o.Kind == Acquire && o.Outcome == Done {
		m.grants++
	}
	o.Outcome = Rejected
}

// withTokens replaces the numbers of matchGrants by tokens that rise in a possible order of the grants, if any.
//
// Grant A can come before B if and only if A's earliest end lies before B's latest beginning. The grants are sorted by
// the sum of these two positions. Let A be sorted before B, and end(A) ≥ begin(B). With end(A) + begin(A) ≤ end(B) +
// begin(B) it follows that end(B) ≥ begin(A). So if the sorted order is impossible for a pair, the other order is too.
func (h *History) withTokens() *History {
	if h.Rules.Tokens != NoTokens {
		return h
	}
	tokens := map[uint64]uint64{}
	for _, lock := range splitByLock(h) {
		sums := newChain(&lock).positionSums()
		slices.SortStableFunc(lock.grants, func(a, b grant) int { return cmp.Compare(sums[a.token], sums[b.token]) })
		for k, t := range lock.grants {
			tokens[t.token] = uint64(k + 1)
		}
	}
	numbered := h.clone()
	for i := range numbered.Operations {
		numbered.Operations[i].Token = tokens[h.Operations[i].Token]
	}
	return numbered
}

// positionSums returns for each token the sum of its grant's latest beginning and earliest end.
func (c *chain) positionSums() map[uint64]uint64 {
	sums := make(map[uint64]uint64, len(c.grants))
	for k, t := range c.grants {
		begin, end := c.bounds[2*k], c.bounds[2*k+1]
		sums[t.token] = min(begin.before, end.before) + min(max(begin.after, end.after), Never/2)
	}
	return sums
}
