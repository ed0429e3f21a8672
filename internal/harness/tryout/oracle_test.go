package tryout

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/driver"
)

// A holder has token 5. Another client's grant arrives, that client unlocks unasked, and the holder still says yes.
func TestAHigherTokenBesideAHolderIsBlamedOnItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		token               uint64
		delayed, lateUnlock bool
		no                  string
	}{
		"after a late unlock":    {token: 6, lateUnlock: true, no: "late-unlock"},
		"as a second holder":     {token: 6, no: "pause"},
		"of a delayed grant":     {token: 6, delayed: true, no: "tokens"},
		"with two explanations":  {token: 6, delayed: true, lateUnlock: true, no: "tokens"},
		"the same token again":   {token: 5, lateUnlock: true, no: "tokens"},
		"an old grant is no bug": {token: 4, delayed: true},
	} {
		t.Run(name, func(t *testing.T) {
			var now time.Duration
			g := newRun(fake(""), func() time.Duration { return now }).newGroup(situation{})
			holder, other, l := g.clients[0], g.clients[1], newLock()
			g.ctx, g.blames, holder.lock, other.lock, now = t.Context(), pause, l, l, 2*ttl

			g.takeGrant(reply{Answer: driver.Answer{Token: 5}, from: holder, at: now})
			other.faultEnded = ttl // during its wait, and too long ago to matter
			if now += tick; c.delayed {
				other.faultEnded = now
			}
			if c.lateUnlock {
				l.lateUnlock = now
			}
			g.takeGrant(reply{Answer: driver.Answer{Token: c.token}, from: other, at: now})
			g.endWork(other)
			holder.asked = holder.known
			g.takeClaim(holder, reply{Answer: driver.Answer{Held: new(true)}, from: holder, asked: now, at: now})

			require.Equal(t, c.no, with(Result{Answers: g.foundUnderFaults}, "no"))
		})
	}
}
