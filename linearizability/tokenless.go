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
	released   bool // a Release of it was called
	unanswered bool // an operation may still take effect
	ambiguous  bool // and there is another Acquire: later answers may be about either
}

type matcher struct {
	*History
	recorded *History // before any change
	unmatched
	pending map[holderKey]int // Acquires under way that will be granted; absent: none was ever called
	holders map[holderKey]*holder
	foreign map[string]int // for a lock, a Release or Check that may have succeeded, and has no grant
}

// matchGrants numbers the grants of a history without tokens in any order, and gives each Release and Check the
// number of its grant. Operations that can't be matched count as Rejected.
func matchGrants(h *History) (*History, unmatched) {
	if h.Rules.Tokens != NoTokens {
		return h, unmatched{}
	}
	m := matcher{History: h.clone(), recorded: h, pending: map[holderKey]int{}, holders: map[holderKey]*holder{}, foreign: map[string]int{}}
	for i := range m.Operations {
		m.Operations[i].Token, m.Operations[i].Tells = 0, false
	}
	for _, e := range h.events() {
		switch o := &h.Operations[e.operation]; {
		case o.Kind == Acquire:
			m.noteAcquire(e)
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

// noteAcquire handles the call or the return of an Acquire. One without an answer counts from its call.
func (m *matcher) noteAcquire(e event) {
	o := &m.recorded.Operations[e.operation]
	pending := m.pending[o.holderKey()]
	switch {
	case o.Outcome == Done && e.call:
		pending++
	case o.Outcome == Done:
		pending--
		m.matchAcquire(e.operation)
	case o.Outcome == Unknown && e.call:
		m.matchAcquire(e.operation)
	}
	m.pending[o.holderKey()] = pending
}

const lateEffect = "an earlier call without an answer may still take effect"

func (m *matcher) matchAcquire(i int) {
	o := &m.Operations[i]
	if before := m.holders[o.holderKey()]; before != nil && (before.unanswered || o.Outcome == Unknown && !before.released) {
		before.unanswered, before.ambiguous = true, true
		m.leaveOut(i, i, lateEffect)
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
	if pending, asked := m.pending[o.holderKey()]; h == nil || h.released && pending > 0 {
		if o.Outcome == Done || o.Kind == Release && o.mayHaveEffect() && (pending > 0 || !asked) {
			m.foreign[o.Lock] = i
		}
		o.Outcome = Rejected
		return
	}
	o.Token = uint64(h.acquire + 1)
	switch acquire := &m.Operations[h.acquire]; {
	case h.ambiguous:
		m.leaveOut(i, i, lateEffect)
		o.Outcome = Unknown // it may have ended the grant
	case acquire.Outcome == Unknown && o.Outcome == Done: // so the Acquire was granted by now
		acquire.Outcome, acquire.Token, acquire.Return, acquire.Returned = Done, o.Token, o.Return, o.Returned
	case acquire.Outcome == Unknown && o.Outcome == Refused: // the Acquire may come later
		o.Outcome = Rejected
	}
	h.released = h.released || o.Kind == Release
	h.unanswered = h.unanswered || o.Kind == Release && o.Outcome == Unknown
}

// leaveOut takes an operation out of the history, because of another one or itself.
func (m *matcher) leaveOut(i, cause int, why string) {
	o := &m.Operations[i]
	if m.reason == "" && o.Outcome == Done {
		m.reason = fmt.Sprintf("lock %q: without tokens it is not known which calls belong together, since %s:%s", o.Lock, why, m.recorded.describeAll(cause))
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
