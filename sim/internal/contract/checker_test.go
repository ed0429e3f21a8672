package contract

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client/session"
	"lockd/lockfsm"
)

// firstFinding opens a session and lets it ask for a lock. Each output passes through tamper.
func firstFinding(tamper func(*session.Output)) error {
	config := session.Config{
		Endpoints: 3, TTL: 10 * time.Second, Nonce: 7, Drift: session.DefaultDrift, Random: rand.NewPCG(1, 2),
		Resend: session.DefaultResend, Pause: session.DefaultPause, LongestPause: session.DefaultLongestPause,
	}
	s := session.New(config, 0)
	checker := New(s, config, 0)
	var out session.Output
	step := func(input session.Input) error {
		s.Step(0, input)
		s.Drain(&out)
		tamper(&out)
		return checker.Check(0, input, &out)
	}
	if err := step(session.Timeout{}); err != nil {
		return err
	}
	if err := step(session.Answer{Correlation: out.Sends[0].Correlation, Result: lockfsm.Result{Status: lockfsm.OK, Session: 5, TTL: config.TTL}}); err != nil {
		return err
	}
	return step(session.Acquire{Handle: 1, Name: "a", Wait: lockfsm.Forever})
}

func TestEachPartOfAnOutputIsCompared(t *testing.T) {
	require.NoError(t, firstFinding(func(*session.Output) {}))
	inAcquire := func(change func(*session.Send, *lockfsm.Acquire)) func(*session.Output) {
		return func(out *session.Output) {
			for i, send := range out.Sends {
				if acquire, is := send.Command.(lockfsm.Acquire); is {
					change(&out.Sends[i], &acquire)
					out.Sends[i].Command = acquire
				}
			}
		}
	}
	for finding, tamper := range map[string]func(*session.Output){
		"does not send lockfsm.Open":    func(out *session.Output) { out.Sends = nil },
		"which is not due":              func(out *session.Output) { out.Sends = append(out.Sends, out.Sends...) },
		"should tell it [ session.Chan": func(out *session.Output) { out.Events = nil },
		"does not send lockfsm.Acquire": inAcquire(func(_ *session.Send, a *lockfsm.Acquire) { a.Wait = lockfsm.NoWait }),
		"to endpoint 9":                 inAcquire(func(s *session.Send, _ *lockfsm.Acquire) { s.Endpoint = 9 }),
	} {
		require.ErrorContains(t, firstFinding(tamper), finding)
	}
}
