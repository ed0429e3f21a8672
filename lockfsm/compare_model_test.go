package lockfsm_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
)

// comparison runs the machine, a replica that is restored from a snapshot now and then, and the reference model on one
// log.
type comparison struct {
	machine  *lockfsm.Machine
	replica  *lockfsm.Machine
	model    *lockmodel.Model
	index    uint64
	at       time.Duration
	applied  lockfsm.Applied
	frozen   *lockfsm.Snapshot
	encoding []byte // of frozen, when it was taken
	seen     []lockfsm.SessionID
	reach    map[any]int // what the logs have come to: statuses, and "kept" locks
}

func newComparison() *comparison {
	return &comparison{machine: lockfsm.New(), replica: lockfsm.New(), model: newModel(0), reach: map[any]int{}}
}

func newModel(epoch lockfsm.Epoch) *lockmodel.Model {
	return lockmodel.New(epoch, lockfsm.Oldest, lockfsm.Settings{}, nil)
}

// epochAfter returns where a recovered cluster must start: at the drawn number of the generation after the last token.
func epochAfter(last lockfsm.Token, draw uint64) lockfsm.Epoch {
	begin := uint64(0)
	for begin <= uint64(last) {
		begin += 1 << 53
	}
	return lockfsm.Epoch(begin + draw<<12>>12)
}

func (w *comparison) apply(t require.TestingT, command lockfsm.Command) {
	var expected, other lockfsm.Applied
	if command == nil {
		w.machine.Advance(w.index, w.at, &w.applied)
		w.replica.Advance(w.index, w.at, &other)
	} else {
		data := w.machine.Version().Encode(nil, command)
		require.NoError(t, w.machine.Apply(w.index, w.at, data, &w.applied))
		require.NoError(t, w.replica.Apply(w.index, w.at, data, &other))
	}
	expected = w.model.Apply(w.index, w.at, command)
	require.Equal(t, expected, nilIfEmpty(w.applied), "%d: %#v", w.index, command)
	require.Equal(t, expected, nilIfEmpty(other), "%d: %#v", w.index, command)
	w.reach[w.applied.Result.Status]++
	for _, settled := range w.applied.Settled {
		w.reach[settled.Result.Status]++
	}
	if _, opened := command.(lockfsm.Open); opened {
		w.seen = append(w.seen, w.applied.Result.Session)
	}
}

// nilIfEmpty replaces empty slices by nil, for comparisons.
func nilIfEmpty(a lockfsm.Applied) lockfsm.Applied {
	return lockfsm.Applied{
		Result:   a.Result,
		Renewals: append([]lockfsm.Renewal(nil), a.Renewals...),
		Settled:  append([]lockfsm.Settled(nil), a.Settled...),
		Ended:    append([]lockfsm.SessionID(nil), a.Ended...),
	}
}

func (w *comparison) compareViews(t *rapid.T) {
	limit := rapid.IntRange(0, 4).Draw(t, "limit")
	for _, name := range names {
		require.Equal(t, w.model.LockView(name), w.machine.Lock(name))
		if w.machine.Lock(name).Kept {
			w.reach["kept"]++
		}
		require.Equal(t, w.model.LockView(name).Token, w.machine.Current(name))
		after := lockfsm.Place(rapid.Uint64Range(0, w.index).Draw(t, "after place"))
		require.Equal(t, w.model.WaiterViews(name, after, limit), w.machine.Waiters(name, after, limit))
	}
	prefix, after := rapid.SampledFrom([]string{"", "a", "a/", "b", "zz"}).Draw(t, "prefix"), rapid.SampledFrom(append(names, "")).Draw(t, "after")
	views, more := w.machine.Locks(prefix, after, limit)
	expected, others := w.model.LockViews(prefix, after, limit)
	require.Equal(t, expected, views)
	require.Equal(t, others, more)
	w.compareSessions(t, limit)
	require.Equal(t, w.model.Counts(), w.machine.Counts())
	require.Equal(t, w.model.Last, w.machine.Last())
	require.Equal(t, w.index, w.machine.Revision())
	require.Equal(t, w.at, w.machine.Time())
}

func (w *comparison) compareSessions(t *rapid.T, limit int) {
	from := lockfsm.SessionID(rapid.Uint64Range(0, w.index).Draw(t, "after session"))
	views, more := w.machine.Sessions(from, limit)
	expected, others := w.model.SessionViews(from, limit)
	require.Equal(t, expected, views)
	require.Equal(t, others, more)
	for _, view := range expected {
		alone, found := w.machine.Session(view.Session)
		require.True(t, found)
		require.Equal(t, view, alone)
	}
	horizon := w.at + 4*time.Second
	due := w.model.Due(horizon)
	require.Equal(t, append([]lockfsm.Expiry(nil), due[:min(limit, len(due))]...), append([]lockfsm.Expiry(nil), w.machine.Due(nil, horizon, limit)...))
	require.Len(t, w.machine.Due(nil, horizon, 1000), len(due))
	next, found := w.machine.NextExpiry()
	if all := w.model.Due(1 << 60); len(all) > 0 {
		require.Equal(t, all[0].Deadline, next)
	} else {
		require.False(t, found)
	}
	w.compareNextEnd(t)
}

func (w *comparison) compareNextEnd(t *rapid.T) {
	earliest, exists := w.model.NextEnd()
	next, found := w.machine.NextEnd()
	require.Equal(t, exists, found)
	if exists {
		require.Equal(t, earliest, next)
	}
}

var names = []string{"a", "a/b", "a/c", "b"}

func drawRequest(t *rapid.T, session lockfsm.SessionID) lockfsm.Request {
	return lockfsm.Request{
		Session:      session,
		Sequence:     lockfsm.Sequence(rapid.Uint64Range(0, 12).Draw(t, "sequence")),
		Acknowledged: lockfsm.Sequence(max(0, rapid.IntRange(-20, 8).Draw(t, "acknowledged"))),
	}
}

func (w *comparison) draw(t *rapid.T) lockfsm.Command {
	name := rapid.SampledFrom(names).Draw(t, "name")
	session := rapid.SampledFrom(append([]lockfsm.SessionID{0, 1}, w.seen[max(0, len(w.seen)-6):]...)).Draw(t, "session")
	switch rapid.IntRange(0, 15).Draw(t, "command") {
	case 0:
		return nil
	case 1:
		return rapid.SampledFrom([]lockfsm.Command{lockfsm.Clock{}, lockfsm.Clock{}, lockfsm.Upgrade{To: lockfsm.Oldest}, lockfsm.Upgrade{To: lockfsm.Newest}}).Draw(t, "nothing to anybody")
	case 2, 3:
		ttl := time.Duration(rapid.IntRange(1, 4).Draw(t, "TTL")) * time.Second
		return lockfsm.Open{Nonce: rapid.Uint64Range(0, 6).Draw(t, "nonce"), TTL: ttl, Owner: rapid.SampledFrom([]string{"", "x"}).Draw(t, "owner")}
	case 4:
		return lockfsm.Renew{Sessions: rapid.SliceOfN(rapid.SampledFrom(append([]lockfsm.SessionID{7}, w.seen...)), 1, 4).Draw(t, "renew")}
	case 5:
		if rapid.IntRange(0, 3).Draw(t, "close") == 0 {
			return lockfsm.Close{Session: session}
		}
		return w.drawExpire(t)
	case 6, 7, 8, 9, 10:
		wait := rapid.SampledFrom([]time.Duration{lockfsm.NoWait, lockfsm.Forever, lockfsm.Forever, 1, time.Second, 3 * time.Second}).Draw(t, "wait")
		acquire := lockfsm.Acquire{Request: drawRequest(t, session), Name: name, Value: rapid.SampledFrom([][]byte{nil, []byte("v")}).Draw(t, "value"), Wait: wait}
		if w.machine.Version().Supports(lockfsm.Acquire{AtLeast: 1}) {
			acquire.AtLeast = rapid.SampledFrom([]time.Duration{0, 0, 0, 1, time.Second, 3 * time.Second}).Draw(t, "minimum")
		}
		return acquire
	case 11, 12:
		token := lockfsm.Token(rapid.Uint64Range(0, uint64(w.machine.Last())+2).Draw(t, "token"))
		if rapid.Bool().Draw(t, "right") {
			token = w.machine.Current(name)
		}
		return lockfsm.Release{Request: drawRequest(t, session), Name: name, Token: token}
	case 13, 14:
		return lockfsm.Cancel{Request: drawRequest(t, session), Target: lockfsm.Sequence(rapid.Uint64Range(0, 12).Draw(t, "target"))}
	}
	return w.drawWithdraw(t, name)
}

func (w *comparison) drawExpire(t *rapid.T) lockfsm.Command {
	due := w.machine.Due(nil, w.at+time.Second, 3)
	if len(due) == 0 {
		return lockfsm.Expire{}
	}
	switch rapid.IntRange(0, 3).Draw(t, "expire") {
	case 0:
		due = append(due, due[0])
	case 1:
		due[0].Deadline -= time.Second
	}
	return lockfsm.Expire{Sessions: due}
}

func (w *comparison) drawWithdraw(t *rapid.T, name string) lockfsm.Command {
	place := lockfsm.Place(rapid.Uint64Range(1, w.index).Draw(t, "place"))
	for _, view := range w.machine.Waiters(name, 0, rapid.IntRange(0, 2).Draw(t, "waiter")) {
		place = view.Place
	}
	return lockfsm.Withdraw{Name: name, Place: place}
}

// restore replaces one of the two replicas by one that is restored from a snapshot.
func (w *comparison) restore(t *rapid.T) {
	data := w.machine.Snapshot().Encode()
	require.Equal(t, data, w.replica.Snapshot().Encode(), "equal states have equal bytes")
	restored, err := lockfsm.Restore(data)
	require.NoError(t, err)
	require.Equal(t, data, restored.Snapshot().Encode())
	w.replica = restored
	if rapid.Bool().Draw(t, "swap") {
		w.machine, w.replica = w.replica, w.machine
	}
}

// freeze checks that the last snapshot has not changed, and takes a new one.
func (w *comparison) freeze(t *rapid.T) {
	if w.frozen != nil {
		require.Equal(t, w.encoding, w.frozen.Encode(), "a snapshot never changes")
	}
	w.frozen = w.machine.Snapshot()
	w.encoding = w.frozen.Encode()
}

// recover replaces the cluster by a recovered one, which has no sessions and locks, and whose tokens and indexes lie
// above all earlier ones.
func (w *comparison) recover(t *rapid.T) {
	draw := rapid.Uint64().Draw(t, "draw")
	epoch, err := lockfsm.NextEpoch(w.machine.Last(), draw)
	require.NoError(t, err)
	w.model = newModel(epochAfter(w.model.Last, draw))
	w.machine, w.replica = lockfsm.NewIn(epoch), lockfsm.NewIn(epoch)
	w.index, w.at = uint64(epoch), 0
	w.compareViews(t)
}

func (w *comparison) step(t *rapid.T) {
	w.index += rapid.Uint64Range(1, 2).Draw(t, "index")
	w.at += rapid.SampledFrom([]time.Duration{0, 0, 0, 0, 1, 100 * time.Millisecond, time.Second, 2 * time.Second}).Draw(t, "time")
	w.apply(t, w.draw(t))
	require.NoError(t, w.machine.Check())
	require.Equal(t, w.machine.Digest(), w.replica.Digest())
	switch rapid.IntRange(0, 9).Draw(t, "then") {
	case 0:
		w.restore(t)
	case 1:
		w.freeze(t)
	case 2, 3:
		w.compareViews(t)
	case 4:
		if rapid.IntRange(0, 19).Draw(t, "recovery") == 0 {
			w.recover(t)
		}
	}
}

// For any log the machine agrees with the reference model on every answer, every settled Acquire and every query. So do
// a replica that was restored on the way and the machine of a recovered cluster.
func TestMachineMatchesModel(t *testing.T) {
	reach := map[any]int{}
	rapid.Check(t, func(t *rapid.T) {
		w := newComparison()
		w.reach = reach
		for range rapid.IntRange(1, 500).Draw(t, "entries") {
			w.step(t)
		}
		w.compareViews(t)
	})
	for _, status := range []lockfsm.Status{
		lockfsm.OK, lockfsm.Waiting, lockfsm.Busy, lockfsm.TimedOut, lockfsm.Canceled,
		lockfsm.UnknownSession, lockfsm.StaleToken, lockfsm.FutureToken, lockfsm.ZeroToken, lockfsm.WrongName,
		lockfsm.SequenceReused, lockfsm.SequenceForgotten,
	} {
		require.NotZero(t, reach[status], "no log ever came to status %d", status)
	}
	require.NotZero(t, reach["kept"], "no lock was ever kept")
}
