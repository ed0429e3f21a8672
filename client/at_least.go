package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire/lockdv1"
)

// AtLeast keeps the lock taken for at least the duration atLeast after it is granted, even if it is unlocked or lost
// earlier or its holder's machine dies. Use it to run a job that is scheduled on several machines on only one of them,
// however short the job is. atLeast must be longer than the clock skew between the machines, and shorter than the job's
// interval. Combine it with TryDo or TryLock: Do and Lock would wait until the minimum time is over, and then run the
// job again.
//
// The duration needs a unit: AtLeast(30) is 30 nanoseconds. The client logs a warning if it is less than a millisecond
// (see WithLogger).
//
// Unlock still returns immediately. Until the minimum time is over, the lock keeps its token but has no holder: TryLock
// reports it as busy and Lock waits, in this process as well as in others. Client.Release ends the minimum time early.
//
// If the session is lost before the client learns of the grant, TryDo and TryLock return an error that matches
// ErrUnknownOutcome. The lock may then stay taken although nobody has done the work.
//
// All members of the cluster must support this option. Otherwise the error matches errors.ErrUnsupported and names the
// members whose binaries are too old.
func AtLeast(atLeast time.Duration) MutexOption {
	return func(m *Mutex) { m.atLeast = atLeast }
}

// mayBeKept reports whether the servers may keep the lock for its minimum time although acquiring it has failed. If it
// was asked for again, it would be found busy, as if another holder did the work.
func (m *Mutex) mayBeKept(err error) bool { return m.atLeast > 0 && errors.Is(err, ErrUnknownOutcome) }

// explainMinimum is the error of a lock whose minimum time the servers refuse. A server of an earlier version does not
// know the request, and calls it invalid.
func (m *Mutex) explainMinimum(ctx context.Context, err error) error {
	refusal, is := errors.AsType[*RefusedError](err)
	if !is || m.atLeast == 0 || refusal.Status != lockfsm.Unsupported && refusal.Reason != server.Invalid {
		return err
	}
	detail := "a minimum time needs newer binaries on all members"
	if outdated := m.session.client.outdatedMembers(ctx); len(outdated) > 0 {
		detail = "a minimum time needs a newer binary on " + strings.Join(outdated, ", ")
	}
	return &RefusedError{Operation: refusal.Operation, Subject: refusal.Subject, Status: lockfsm.Unsupported, Detail: detail}
}

// statusTimeout limits the search for members that are too old.
const statusTimeout = time.Second

// outdatedMembers returns the members that do not support minimum times, as far as the servers know. That includes
// those that are down and have not told the leader their version.
func (c *Client) outdatedMembers(ctx context.Context) (outdated []string) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	versions := map[uint64]lockfsm.Version{}
	var mutex sync.Mutex
	var asked sync.WaitGroup
	for _, l := range c.allLinks() {
		if l.kind == throughRelay {
			continue
		}
		asked.Go(func() {
			answer, _, _, _ := invoking(&lockdv1.StatusRequest{})(ctx, l)
			seen, answered := answer.(server.Inspected)
			if !answered {
				return // the leader knows the version of that member
			}
			mutex.Lock()
			defer mutex.Unlock()
			versions[uint64(seen.Node.ID)] = seen.Supports
			for _, member := range seen.Members {
				id := uint64(member.Member)
				versions[id] = max(versions[id], member.Supports)
			}
		})
	}
	asked.Wait()
	for _, id := range slices.Sorted(maps.Keys(versions)) {
		if !versions[id].Supports(lockfsm.Acquire{AtLeast: 1}) {
			outdated = append(outdated, fmt.Sprintf("member %d", id))
		}
	}
	return outdated
}
