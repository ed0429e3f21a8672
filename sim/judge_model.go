package sim

import (
	"slices"
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/schedule"
	"lockd/sim/draw"
)

// lockModel is a lock service written as plainly as possible, and therefore slow. It executes each committed entry, and
// compares the result with what the lock machine did. It asks the machine nothing.
type lockModel struct {
	world   *world
	index   uint64
	now     time.Duration // cluster time
	born    proposalTime  // when the present entry was proposed
	last    lockfsm.Token
	version lockfsm.Version // in force

	sessions map[lockfsm.SessionID]*modelSession
	nonces   map[uint64]lockfsm.SessionID
	holders  []*holder // in order of their tokens
	queue    []*waiter // waiters for all locks, in order of their places
	answers  map[answerKey]*storedAnswer
	grants   map[lockfsm.Token]grant // all grants ever made

	ending []lockfsm.SessionID // sessions that have ended, and are not cleared yet

	step, work    int // of the present entry
	settled       []lockfsm.Settled
	ended         []lockfsm.SessionID
	holdersBefore []*holder // before the present entry

	replica *lockfsm.Machine // the machine under test, which applies the same entries
	applied lockfsm.Applied
}

// modelSession is a live session.
type modelSession struct {
	id                lockfsm.SessionID
	nonce             uint64
	owner             string // says which client opened the session
	ttl               time.Duration
	deadline          time.Duration // cluster time
	renewed           proposalTime  // of its last renewal
	renewalProposedBy time.Duration // the latest time at which the last renewal was proposed
	acknowledged      lockfsm.Sequence
	stored            int // answers
	// Acquires up to refused found no room, the last one when the session had acknowledged up to refusedAt.
	refused, refusedAt lockfsm.Sequence
}

// holder holds a lock. Session zero: it is gone, and the lock is kept for its minimum time.
type holder struct {
	name    string
	token   lockfsm.Token
	session lockfsm.SessionID
	place   lockfsm.Place
	client  string

	granted    proposalTime
	minimum    time.Duration
	minimumEnd time.Duration // cluster time
}

// waiter waits for a lock.
type waiter struct {
	name     string
	place    lockfsm.Place
	session  lockfsm.SessionID
	sequence lockfsm.Sequence
	until    time.Duration
	client   string
	minimum  time.Duration
}

// grant is a lock that was granted, to which session, and for how long at least.
type grant struct {
	name    string
	session lockfsm.SessionID
	minimum time.Duration
}

type answerKey struct {
	session  lockfsm.SessionID
	sequence lockfsm.Sequence
}

// storedAnswer is the answer to a numbered command, kept for repetitions.
type storedAnswer struct {
	command draw.Digest // zero: an Acquire that was canceled before it arrived
	acquire bool
	name    string
	status  lockfsm.Status
	token   lockfsm.Token
	place   lockfsm.Place
}

func newLockModel(w *world) *lockModel {
	first := w.firstMachine()
	return &lockModel{
		world: w, sessions: map[lockfsm.SessionID]*modelSession{}, nonces: map[uint64]lockfsm.SessionID{},
		answers: map[answerKey]*storedAnswer{}, grants: map[lockfsm.Token]grant{}, replica: first, last: lockfsm.Token(w.epoch), version: first.Version(),
	}
}

// apply executes an entry, and returns the digest of the machine after it. Born is when the entry was proposed.
func (l *lockModel) apply(e *raft.Entry, born proposalTime) uint64 {
	if e.Time < l.now {
		l.world.judge.fail(Monotonic, "cluster time falls from %v to %v at entry %d", l.now, e.Time, e.Index)
	}
	l.index, l.now, l.born = uint64(e.Index), e.Time, born
	l.settled, l.ended = l.settled[:0], l.ended[:0]
	l.holdersBefore = append(l.holdersBefore[:0], l.holders...)
	l.work = 0
	if e.Kind != raft.KindCommand {
		l.step = l.stepOf(nil)
		l.endOverdueWaits()
		l.endMinimumTimes()
		l.replica.Advance(l.index, e.Time, &l.applied)
		l.compare(l.holdersBefore, answer{status: lockfsm.OK}, nil)
		return l.replica.Digest()
	}
	command, err := lockfsm.Decode(e.Data)
	if err != nil {
		l.world.judge.fail(ExactlyOnce, "entry %d is no command: %v", e.Index, err)
	}
	if written := lockfsm.Version(e.Data[0]); written > l.version {
		l.world.judge.fail(InForce, "entry %d is written in version %d, and version %d is in force", e.Index, written, l.version)
	}
	l.step = l.stepOf(command)
	l.endOverdueWaits()
	expected := l.execute(command, born)
	l.endMinimumTimes()
	if err := l.replica.Apply(l.index, e.Time, e.Data, &l.applied); err != nil {
		l.world.judge.fail(ExactlyOnce, "entry %d can't be applied: %v", e.Index, err)
	}
	l.compare(l.holdersBefore, expected, command)
	l.checkLimits()
	return l.replica.Digest()
}

// answer is the result of a command.
type answer struct {
	status  lockfsm.Status
	session lockfsm.SessionID
	token   lockfsm.Token
	place   lockfsm.Place
}

func (l *lockModel) execute(command lockfsm.Command, born proposalTime) answer {
	switch command.(type) {
	case lockfsm.Close, lockfsm.Expire: // no lock passes to a session that the same entry ends
	default:
		l.endMinimumTimes()
	}
	switch c := command.(type) {
	case lockfsm.Open:
		return l.open(c, born)
	case lockfsm.Renew:
		l.renew(c, born)
	case lockfsm.Close:
		if l.sessions[c.Session] == nil {
			return answer{status: lockfsm.UnknownSession, session: c.Session}
		}
		l.endSessions(c.Session)
		return answer{status: lockfsm.OK, session: c.Session}
	case lockfsm.Expire:
		l.expire(c, born)
	case lockfsm.Acquire:
		return l.acquire(c)
	case lockfsm.Release:
		return l.release(c)
	case lockfsm.Cancel:
		return l.cancel(c)
	case lockfsm.Withdraw:
		l.withdraw(c)
	case lockfsm.Clock:
		l.continueEnding()
	case lockfsm.Upgrade:
		l.upgrade(c)
	}
	return answer{status: lockfsm.OK}
}

func (l *lockModel) upgrade(c lockfsm.Upgrade) {
	if w := l.world; c.To > l.version {
		w.tell("committed: version %d is in force", c.To)
		if w.knobs.enabled[schedule.Upgrade] {
			w.countObserved(schedule.Upgrade)
			w.hit(versionRaised)
		}
	}
	l.version = max(l.version, c.To)
}

// endOverdueWaits ends the waits whose time is over at this entry, the most overdue first.
func (l *lockModel) endOverdueWaits() {
	for limit := l.work + l.step; l.work < limit; {
		var due *waiter
		for _, w := range l.queue {
			if w.until != lockfsm.Forever && w.until <= l.now && (due == nil || w.until < due.until) {
				due = w
			}
		}
		if due == nil {
			return
		}
		l.world.hit(waiterTimedOut)
		l.endWait(due, lockfsm.TimedOut)
	}
}

func (l *lockModel) open(c lockfsm.Open, born proposalTime) answer {
	if id, known := l.nonces[c.Nonce]; known && c.Nonce != 0 {
		return answer{status: lockfsm.OK, session: id}
	}
	id := lockfsm.SessionID(l.index)
	l.world.judge.checkOpened(id)
	l.sessions[id] = &modelSession{id: id, nonce: c.Nonce, owner: c.Owner, ttl: c.TTL, deadline: l.now + c.TTL, renewed: born}
	l.nonces[c.Nonce] = id
	return answer{status: lockfsm.OK, session: id}
}

func (l *lockModel) renew(c lockfsm.Renew, born proposalTime) {
	for _, id := range c.Sessions {
		s := l.sessions[id]
		if s == nil {
			l.world.hit(renewalTooLate)
		} else {
			s.deadline = l.now + s.ttl
			s.renewalProposedBy = max(s.renewalProposedBy, born.drained)
			if born.at > s.renewed.at {
				s.renewed = born
			}
		}
	}
}

// expire ends the sessions whose deadline is still the one that the leader saw pass. In true time that must not be
// before their TTL is over by the fastest clock allowed.
func (l *lockModel) expire(c lockfsm.Expire, born proposalTime) {
	var over []lockfsm.SessionID
	for _, due := range c.Sessions {
		s := l.sessions[due.Session]
		if s == nil || s.deadline != due.Deadline || s.deadline > l.now {
			l.world.hit(expiryOvertaken)
			continue
		}
		if slices.ContainsFunc(l.holders, func(h *holder) bool { return h.session == s.id }) {
			l.world.hit(holderExpired)
		}
		over = append(over, s.id)
		if l.world.now < earliestExpiry(s.renewed.at, s.ttl, l.world.judge.clusterAhead-s.renewed.ahead, l.world.knobs.drift) {
			l.world.judge.fail(EarlyExpiry, "session %d, of %v, expires %v after its last renewal was proposed", s.id, s.ttl, l.world.now-s.renewed.at)
		}
		l.world.judge.checkExpired(s.id)
	}
	l.endSessions(over...)
}

// endSessions ends sessions, and takes the first step of clearing them.
func (l *lockModel) endSessions(sessions ...lockfsm.SessionID) {
	for _, id := range sessions {
		delete(l.nonces, l.sessions[id].nonce)
		delete(l.sessions, id)
	}
	l.ended, l.ending = append(l.ended, sessions...), append(l.ending, sessions...)
	l.clearSessions(sessions)
}

func (l *lockModel) endWait(w *waiter, why lockfsm.Status) {
	l.queue = slices.DeleteFunc(l.queue, func(other *waiter) bool { return other == w })
	l.work++
	l.settle(w, why, 0)
}

func (l *lockModel) settle(w *waiter, status lockfsm.Status, token lockfsm.Token) {
	l.settled = append(l.settled, lockfsm.Settled{Place: w.place, Result: lockfsm.Result{Status: status, Token: token, Session: w.session}})
	key := answerKey{w.session, w.sequence}
	if a := l.answers[key]; a != nil && w.sequence != 0 {
		a.status, a.token = status, token
		if s := l.sessions[w.session]; s != nil && w.sequence <= s.acknowledged {
			delete(l.answers, key)
			s.stored--
		}
	}
}

// giveBack takes a lock from its holder. If its minimum time is not over, the lock is kept.
func (l *lockModel) giveBack(h *holder) {
	if h.minimumEnd > l.now {
		l.world.hit(lockKept)
		h.session = 0
		l.work++
		return
	}
	l.handOver(h)
}

// endMinimumTimes passes on the kept locks whose minimum time is over at this entry, the most overdue first.
func (l *lockModel) endMinimumTimes() {
	for limit := l.work + l.step; l.work < limit; {
		var due *holder
		for _, h := range l.holders {
			if h.session == 0 && h.minimumEnd <= l.now && (due == nil || h.minimumEnd < due.minimumEnd || h.minimumEnd == due.minimumEnd && h.place < due.place) {
				due = h
			}
		}
		if due == nil {
			return
		}
		if l.world.now < earliestExpiry(due.granted.at, due.minimum, l.world.judge.clusterAhead-due.granted.ahead, l.world.knobs.drift) {
			l.world.judge.fail(MinimumTime, "lock %s, which token %d holds for at least %v, is passed on %v after the grant was proposed",
				due.name, due.token, due.minimum, l.world.now-due.granted.at)
		}
		l.handOver(due)
	}
}

// handOver ends a grant, and grants the lock to the next waiter.
func (l *lockModel) handOver(h *holder) {
	l.world.judge.checkTicketGrantEnded(h.token)
	l.holders = slices.DeleteFunc(l.holders, func(other *holder) bool { return other == h })
	l.work++
	w := l.nextWaiter(h.name)
	if w == nil {
		return
	}
	l.world.hit(waiterServed)
	if w.client != h.client && !l.world.healed { // the probe lock passes between all clients anyway
		l.world.hit(lockPassed)
	}
	l.settle(w, lockfsm.OK, l.grant(w))
}

func (l *lockModel) grant(w *waiter) lockfsm.Token {
	l.last++
	l.world.judge.checkOldLeasesOver(l.last)
	l.holders = append(l.holders, &holder{
		name: w.name, token: l.last, session: w.session, place: w.place, client: w.client,
		granted: l.born, minimum: w.minimum, minimumEnd: l.now + w.minimum,
	})
	l.grants[l.last] = grant{name: w.name, session: w.session, minimum: w.minimum}
	l.world.judge.checkTicketGrant(w, l.last)
	l.world.strayAtGrant(w.name, w.session, l.last)
	return l.last
}

func (l *lockModel) holder(name string) *holder {
	for _, h := range l.holders {
		if h.name == name {
			return h
		}
	}
	return nil
}

// clientOf returns the client of a session.
func (l *lockModel) clientOf(session lockfsm.SessionID) string {
	if s := l.sessions[session]; s != nil {
		return s.owner
	}
	return ""
}

// findAnswer returns the answer to a command that was executed before, or that is refused. It is false for a command to
// execute.
func (l *lockModel) findAnswer(r lockfsm.Request, command draw.Digest, acquire bool, name string) (answer, bool) {
	s := l.sessions[r.Session]
	if s == nil {
		return answer{status: lockfsm.UnknownSession, session: r.Session}, true
	}
	if r.Acknowledged > s.acknowledged {
		s.acknowledged = r.Acknowledged
		for key, a := range l.answers {
			if key.session == s.id && key.sequence <= s.acknowledged && a.status != lockfsm.Waiting {
				delete(l.answers, key)
				s.stored--
			}
		}
	}
	a := l.answers[answerKey{r.Session, r.Sequence}]
	switch {
	case r.Sequence == 0:
		return answer{}, false
	case a != nil && a.command == 0 && acquire:
		a.command, a.name = command, name
	case a != nil && a.command != command:
		return answer{status: lockfsm.SequenceReused, session: r.Session}, true
	case a == nil && r.Sequence <= s.acknowledged:
		return answer{status: lockfsm.SequenceForgotten, session: r.Session}, true
	case a == nil && acquire && l.lacksRoom(s, r):
		return answer{status: lockfsm.TooManyRequests, session: r.Session}, true
	case a == nil:
		return answer{}, false
	}
	l.world.hit(answerRemembered)
	return answer{a.status, r.Session, a.token, a.place}, true
}

// lacksRoom reports whether a new Acquire finds its session full, or is a copy of one that did. Only the hoarder fills
// a session, and its runs begin in a version that remembers such refusals.
func (l *lockModel) lacksRoom(s *modelSession, r lockfsm.Request) bool {
	if s.stored == lockfsm.MaxRequests {
		s.refused, s.refusedAt = max(s.refused, r.Sequence), s.acknowledged
		return true
	}
	late := r.Sequence <= s.refused && r.Acknowledged <= s.refusedAt
	if late {
		l.world.hit(refusedCopyRefused)
	}
	return late
}

func (l *lockModel) storeAnswer(r lockfsm.Request, a storedAnswer) answer {
	if s := l.sessions[r.Session]; s != nil && r.Sequence != 0 && s.stored < lockfsm.MaxRequests {
		s.stored++
		l.answers[answerKey{r.Session, r.Sequence}] = &a
	}
	return answer{a.status, r.Session, a.token, a.place}
}

func (l *lockModel) acquire(c lockfsm.Acquire) answer {
	command := draw.NewDigest().Text(c.Name).Bytes(c.Value).Word(uint64(c.Wait)).Word(uint64(c.AtLeast)).Word(1)
	if known, is := l.findAnswer(c.Request, command, true, c.Name); is {
		return known
	}
	l.takeFromEnded(c.Name)
	w := &waiter{name: c.Name, place: lockfsm.Place(l.index), session: c.Session, sequence: c.Sequence, until: lockfsm.Forever, client: l.clientOf(c.Session), minimum: c.AtLeast}
	if c.Wait != lockfsm.Forever {
		w.until = l.now + c.Wait
	}
	a := storedAnswer{command: command, acquire: true, name: c.Name, place: w.place}
	switch {
	case l.holder(c.Name) == nil:
		a.status, a.token = lockfsm.OK, l.grant(w)
	case c.Wait == lockfsm.NoWait:
		a.status, a.place = lockfsm.Busy, 0
	default:
		a.status = lockfsm.Waiting
		l.queue = append(l.queue, w)
	}
	return l.storeAnswer(c.Request, a)
}

func (l *lockModel) release(c lockfsm.Release) answer {
	command := draw.NewDigest().Text(c.Name).Word(uint64(c.Token)).Word(2)
	if c.Session != 0 {
		if known, is := l.findAnswer(c.Request, command, false, c.Name); is {
			return known
		}
	}
	l.takeFromEnded(c.Name)
	a := storedAnswer{command: command, name: c.Name, status: lockfsm.StaleToken}
	at := slices.IndexFunc(l.holders, func(h *holder) bool { return h.token == c.Token })
	switch {
	case at >= 0 && l.holders[at].name == c.Name && c.Session == 0:
		a.status = lockfsm.OK
		l.world.judge.releasedElsewhere[c.Token] = uint64(l.index)
		l.handOver(l.holders[at])
	case at >= 0 && l.holders[at].name == c.Name && l.holders[at].session != 0:
		a.status = lockfsm.OK
		if c.Session != l.holders[at].session {
			l.world.judge.releasedElsewhere[c.Token] = uint64(l.index)
		}
		l.giveBack(l.holders[at])
	case at >= 0 && l.holders[at].name == c.Name: // a kept lock was given back already
	case at >= 0:
		a.status = lockfsm.WrongName
	case c.Token > l.last:
		a.status = lockfsm.FutureToken
	default:
		l.world.hit(staleReleaseRefused)
	}
	return l.storeAnswer(c.Request, a)
}

func (l *lockModel) cancel(c lockfsm.Cancel) answer {
	command := draw.NewDigest().Word(uint64(c.Target)).Word(3)
	if known, is := l.findAnswer(c.Request, command, false, ""); is {
		return known
	}
	a := storedAnswer{command: command, status: lockfsm.OK}
	key := answerKey{c.Session, c.Target}
	target, s := l.answers[key], l.sessions[c.Session]
	switch {
	case target != nil && !target.acquire:
		a.status = lockfsm.WrongName
	case target != nil:
		l.undoAcquire(target.place, false)
	case c.Target <= s.acknowledged:
		a.status = lockfsm.SequenceForgotten
	case s.stored == lockfsm.MaxRequests:
		s.refused, s.refusedAt = max(s.refused, c.Target), s.acknowledged
	default:
		l.world.hit(cancelFirst)
		s.stored++
		l.answers[key] = &storedAnswer{acquire: true, status: lockfsm.Canceled}
	}
	return l.storeAnswer(c.Request, a)
}

// undoAcquire ends the wait or the grant that the Acquire at a place led to. If the lock is kept, only a Withdraw ends
// that.
func (l *lockModel) undoAcquire(place lockfsm.Place, withdrawn bool) {
	for _, w := range l.queue {
		if w.place == place {
			l.endWait(w, lockfsm.Canceled)
			return
		}
	}
	for _, h := range l.holders {
		if h.place == place && (withdrawn || h.session != 0) {
			l.world.hit(grantTakenBack)
			l.handOver(h)
			return
		}
	}
}

func (l *lockModel) withdraw(c lockfsm.Withdraw) { l.undoAcquire(c.Place, true) }
