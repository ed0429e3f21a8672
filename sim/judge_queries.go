package sim

import (
	"fmt"
	"slices"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
)

// maxPage is the most items that a listing has.
const maxPage = 500

func pageSize(limit int) int {
	if limit <= 0 {
		return maxPage
	}
	return min(limit, maxPage)
}

// wrongQueryAnswer compares the answer to a query with the model. The answer is no older than what was committed when
// the query arrived. Its content is compared if the model has not gone on meanwhile, which is the usual case.
func (j *judge) wrongQueryAnswer(m *member, c *call, answer server.Answer) string {
	revision := revisionOf(m, answer)
	if revision < uint64(c.ownCommit) || revision < uint64(c.committed) && !c.traits.ByLease {
		return "a later entry was committed before the query"
	}
	if backup, is := answer.(server.BackedUp); is {
		return j.wrongBackup(m, backup)
	}
	if revision != j.model.Revision {
		return unless(revision <= j.model.Revision, "no such entry is committed")
	}
	j.world.hit(queryCompared)
	if should := j.model.answerTo(c.request); !lockmodel.Same(answer, should) {
		return fmt.Sprintf("it should be %+v", should)
	}
	return ""
}

func revisionOf(m *member, answer server.Answer) uint64 {
	switch a := answer.(type) {
	case server.Checked:
		return a.Revision
	case server.Shown:
		return a.Revision
	case server.Listed:
		return a.Revision
	case server.SessionsListed:
		return a.Revision
	case server.BackedUp:
		return uint64(a.Snapshot.Index)
	}
	return m.server.Machine().Revision()
}

// answerTo returns the model's answer to a query.
func (l *lockJudge) answerTo(request server.Request) server.Answer {
	switch q := request.(type) {
	case server.Check:
		current, h := l.Current(q.Name), l.holderOf(grantID{token: q.Token}) // a shared token has no one holder
		if h != nil && h.Name == q.Name && h.Seat != 0 {
			current = h.Token
		}
		valid := current != 0 && q.Token == current && (h == nil || h.Revocation == nil)
		if h != nil && h.Seat != 0 && l.Sessions[h.Session] == nil && h.MinimumEnd() <= l.Time {
			valid = false // the seat only awaits its step
		}
		return server.Checked{Valid: valid, Current: current, Last: l.Last, Revision: l.Revision}
	case server.Show:
		return server.Shown{
			Lock: l.LockView(q.Name), Waiters: l.WaiterViews(q.Name, q.After, pageSize(q.Limit)), Last: l.Last, Revision: l.Revision, Time: l.Time,
			AlsoLost: l.AlsoLost(q.Name), Holders: l.HolderViews(q.Name, q.After, pageSize(q.Limit)),
		}
	case server.List:
		locks, more := l.LockViews(q.Prefix, q.After, pageSize(q.Limit))
		return server.Listed{Locks: locks, More: more, Last: l.Last, Revision: l.Revision, Time: l.Time}
	case server.Sessions:
		sessions, more := l.SessionViews(q.After, pageSize(q.Limit))
		return server.SessionsListed{Sessions: sessions, More: more, Revision: l.Revision}
	}
	return server.Initialized{Last: l.Last}
}

// wrongBackup restores a backup, and a damaged copy of it.
func (j *judge) wrongBackup(m *member, backup server.BackedUp) string {
	data := backup.Machine.Encode()
	j.checkStateEncoding(data)
	restored, err := lockfsm.Restore(data)
	if err != nil {
		return err.Error()
	}
	if restored.Revision() > 1 {
		j.world.consensus.CheckSnapshot(m, &backup.Snapshot)
		j.checkState(m, restored)
	}
	j.checkDecoder("a backup", data, func(damaged []byte) error {
		_, err := lockfsm.Restore(damaged)
		return err
	})
	return unless(restored.Revision() <= 1 || raft.Index(restored.Revision()) == backup.Snapshot.Index, "its state is of another entry")
}

// wrongInspection checks a member's view of itself, which it may have taken before the last drain.
func (j *judge) wrongInspection(m *member, seen server.Inspected) string {
	status, machine := m.Status(), m.server.Machine()
	switch {
	case seen.Node.ID != m.id || seen.Supports != m.supports:
		return "that is another member"
	case machine.Revision() == m.serving.revision && (seen.Time != machine.Time() || seen.Counts != machine.Counts() || seen.Version != machine.Version()):
		return "its machine says otherwise"
	case m.inputs > 1 || seen.Node.Role != raft.Leader || status.Role != raft.Leader:
		return ""
	}
	var should []server.Progress
	for i, f := range m.server.Node().Followers() {
		// The drain may have told the node the time, and a follower's last answer may have become too old by that.
		f.Active = f.Active || i < len(seen.Members) && seen.Members[i].Active
		lag := uint64(status.Last - f.Match)
		if f.Match == 0 {
			lag = uint64(status.Last - status.First + 1)
		}
		should = append(should, server.Progress{
			Member: f.ID, Match: f.Match, Lag: lag, Active: f.Active, Learner: f.Learner, Slow: f.Slow, Supports: lockfsm.Version(f.Version), Full: f.Full,
		})
	}
	return unless(seen.Node.Last != status.Last || slices.Equal(seen.Members, should), fmt.Sprintf("its followers are %+v", should))
}
