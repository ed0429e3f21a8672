package lockfsm

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/fieldtest"
)

func TestTheSnapshotCarriesEveryField(t *testing.T) {
	audit := fieldtest.NewAudit(t, "the snapshot", fieldtest.Exemptions{
		"lockfsm.session.held":            "Restore counts the session's locks",
		"lockfsm.session.tokens":          "Restore adds up the tokens of the session's locks",
		"lockfsm.session.waiting":         "Restore counts the session's waiters",
		"lockfsm.session.requests":        "Restore counts the session's stored requests",
		"lockfsm.session.highestSequence": "Restore finds it among the session's stored requests",
		"lockfsm.lock.waiters":            "Restore counts the lock's waiters",
	})
	sent := filledMachine()
	restored := restoreUnchecked(t, sent.Snapshot().Encode())
	compareAndEmpty(audit, &sent.sessions, &restored.sessions)
	compareAndEmpty(audit, &sent.ending, &restored.ending)
	compareAndEmpty(audit, &sent.locks, &restored.locks)
	compareAndEmpty(audit, &sent.coholders, &restored.coholders)
	compareAndEmpty(audit, &sent.queue, &restored.queue)
	compareAndEmpty(audit, &sent.requests, &restored.requests)
	compareAndEmpty(audit, &sent.minimums, &restored.minimums)
	compareAndEmpty(audit, &sent.maximums, &restored.maximums)
	compareAndEmpty(audit, &sent.revoked, &restored.revoked)
	compareAndEmpty(audit, &sent.notices, &restored.notices)
	audit.Compare(sent.primary, restored.primary)
}

func TestAllStateIsInTheSnapshotOrDerived(t *testing.T) {
	audit := fieldtest.NewAudit(t, "the snapshot", fieldtest.Exemptions{
		"lockfsm.state.indexes":         "Restore rebuilds them, and Check compares them with the primary state",
		"lockfsm.Machine.settledLocks":  "it is scratch space for one entry",
		"lockfsm.Machine.events":        "it is scratch space for one entry",
		"lockfsm.Machine.caller":        "it is scratch space for one entry",
		"lockfsm.Machine.attributed":    "it is scratch space for one entry",
		"lockfsm.Machine.admissions":    "it is scratch space for one entry",
		"lockfsm.Machine.step":          "it is scratch space for one entry",
		"lockfsm.Machine.cachedSession": "it is scratch space for one entry",
		"lockfsm.Machine.cachedLock":    "it is scratch space for one entry",
	})
	for _, outer := range []reflect.Type{reflect.TypeFor[Machine](), reflect.TypeFor[state]()} {
		for field := range outer.Fields() {
			if field.Type != reflect.TypeFor[state]() && field.Type != reflect.TypeFor[primary]() {
				audit.Lost(outer.String()+"."+field.Name, "it is outside the struct primary")
			}
		}
	}
}

// filledMachine returns a machine with one record in each tree, and all fields set. The records name the same session
// and the same lock, because they can't be read otherwise. Other invariants don't hold.
func filledMachine() *Machine {
	m := New()
	revocation, owner := new(Revocation), new(account)
	f := fieldtest.NewFiller(
		Newest, SessionID(7), sessionKey(7), revocation, owner,
		m.sessions, m.ending, m.locks, m.coholders, m.queue, m.requests, m.minimums, m.maximums, m.revoked, m.notices,
	)
	m.primary = fieldtest.Fill(f, primary{})
	inQueue := fieldtest.Fill(f, queueKey{})
	m.sessions.set(fieldtest.Fill(f, sessionKey(0)), fieldtest.Fill(f, session{}))
	*owner = fieldtest.Fill(f, account{})
	owner.usage = usage{} // Restore counts it
	m.ending.set(6, fieldtest.Fill(f, endedSession{}))
	m.locks.set(nameKey(inQueue.name), fieldtest.Fill(f, lock{}))
	coholder := fieldtest.Fill(f, lock{})
	coholder.place = inQueue.place
	m.coholders.set(inQueue, coholder)
	m.queue.set(inQueue, fieldtest.Fill(f, waiter{}))
	m.requests.set(fieldtest.Fill(f, requestKey{}), fieldtest.Fill(f, request{}))
	m.minimums.set(inQueue, fieldtest.Fill(f, minimum{}))
	*revocation = fieldtest.Fill(f, Revocation{})
	revocation.Name = inQueue.name
	m.maximums.set(inQueue, fieldtest.Fill(f, time.Duration(0)))
	m.revoked.set(inQueue, fieldtest.Fill(f, revokedGrant{}))
	m.notices.set(noticeKey{7, revocation.Number}, revocation)
	return m
}

// restoreUnchecked reads a snapshot of the newest version as Restore does, but without Check, which a filled machine
// would fail.
func restoreUnchecked(t *testing.T, data []byte) *Machine {
	r, m := newReader("snapshot", data), New()
	r.readVersion()
	m.version = r.version
	m.readHeader(r)
	m.readSessions(r)
	readTree(r, m.readLock)
	readTree(r, m.readCoholder)
	readTree(r, m.readWaiter)
	readTree(r, m.readRequest)
	readTree(r, m.readMinimum)
	readTree(r, m.readMaximum)
	readTree(r, m.readRevoked)
	readTree(r, m.readNotice)
	require.NoError(t, r.end())
	return m
}

// compareAndEmpty compares the only record of two trees. It empties them, so that the structs that contain them can be
// compared afterwards.
func compareAndEmpty[K key[K], V any](audit *fieldtest.Audit, sent, restored *tree[K, V]) {
	var lowest K
	sentKey, sentValue, _ := sent.ceiling(lowest)
	restoredKey, restoredValue, _ := restored.ceiling(lowest)
	audit.Compare(sentKey, restoredKey)
	audit.Compare(sentValue, restoredValue)
	*sent, *restored = tree[K, V]{}, tree[K, V]{}
}
