package clienttest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"lockd/client"
	"lockd/client/clienttest"
	"lockd/fence"
	"lockd/internal/harness/bubble"
	"lockd/sim/draw"
)

// TestTheProductUnderFaults turns the simulation on the code that package sim does not run. Impatient callers take
// locks of all shapes over framed connections, gRPC and HTTP, revoke them, and watch them.
func TestTheProductUnderFaults(t *testing.T) {
	t.Parallel()
	var succeeded sync.Map
	runs := 0
	clienttest.Simulate(t, func(t *clienttest.Run) {
		runs++
		var options []client.Option
		if t.Seed()%2 == 0 {
			options = append(options, client.WithDialOptions(grpc.WithUserAgent("test"))) // any option selects gRPC
		}
		w := &workload{t: t, succeeded: &succeeded, newest: map[string]uint64{}}
		t.Copies(3, func(ctx context.Context, c *clienttest.Copy) {
			var callers sync.WaitGroup
			defer callers.Wait()
			ttl := draw.Pick(draw.New(t.Seed(), "ttl", c.Number), 2*time.Second, 5*time.Second, client.DefaultTTL)
			locks := c.Locks(client.TTL(ttl))
			lock := func(d draw.Draws) { w.lock(ctx, d, c, locks) }
			for i, step := range []func(draw.Draws){
				lock, lock, lock, func(d draw.Draws) { w.holdByHTTP(ctx, d, c) }, func(draw.Draws) { w.watch(ctx, c) },
			} {
				callers.Go(func() {
					for d := draw.New(t.Seed(), "caller", c.Number, i); bubble.Sleep(ctx, upTo(d, time.Millisecond, 2*time.Second)); {
						step(d)
					}
				})
			}
			for bubble.Sleep(ctx, 3*time.Second) { // a grant that was left behind would block this for ever
				if locks.DoAll(ctx, slices.Concat(names, []string{"seats"}), w.enterSet) == nil {
					c.Progress()
				}
			}
		}, options...)
	}, clienttest.Seeds(4))
	for _, kind := range []string{"try", "shared", "seat", "timed", "revoke", "plain", "http", "watch"} {
		_, found := succeeded.Load(kind)
		require.True(t, found || runs < 20, "no call of kind %q has succeeded", kind) // in a few runs, faults may fail all
	}
}

var names = []string{"a", "b", "c"}

func upTo(d draw.Draws, limits ...time.Duration) time.Duration {
	return d.Between(1, draw.Pick(d, limits...))
}

type workload struct {
	t         *clienttest.Run
	succeeded *sync.Map // the kinds of calls, in all runs
	mutex     sync.Mutex
	working   []*holder
	newest    map[string]uint64
}

type holder struct {
	key    string
	token  uint64
	shared bool
	told   <-chan struct{}  // closed when it must stop
	caller *clienttest.Copy // nil unless its client promises that it works alone, even after a loss
}

func (h *holder) believes() bool {
	select {
	case <-h.told:
		return false
	default:
		return true
	}
}

// enter checks that nobody else may be working, and that tokens rise.
func (w *workload) enter(h *holder) (leave func()) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for _, other := range w.working {
		if other.key == h.key && !(other.shared && h.shared) {
			require.False(w.t, other.believes() && h.believes(), "%q is held with tokens %d and %d", h.key, other.token, h.token)
			require.False(w.t, h.caller != nil && h.caller == other.caller, "two callers of one client work under %q", h.key)
		}
	}
	if newest := w.newest[h.key]; h.believes() {
		require.True(w.t, h.token > newest || h.shared && h.token == newest, "%q has token %d after %d", h.key, h.token, newest)
		w.newest[h.key] = h.token
	}
	w.working = append(w.working, h)
	return func() {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		w.working = slices.DeleteFunc(w.working, func(other *holder) bool { return other == h })
	}
}

// lock makes one call. Faults and impatience may make any of them fail.
func (w *workload) lock(ctx context.Context, d draw.Draws, c *clienttest.Copy, locks *client.Locks) {
	ctx, cancel := context.WithTimeout(ctx, upTo(d, 50*time.Millisecond, time.Second, time.Minute))
	defer cancel()
	name, shared, caller := draw.Pick(d, names...), false, c
	work := func(ctx context.Context) error {
		require.LessOrEqual(w.t, client.Seat(ctx), 2)
		if ctx.Err() == nil {
			defer w.enter(&holder{fence.SeatKey(name, client.Seat(ctx)), client.Token(ctx), shared, ctx.Done(), caller})()
		}
		bubble.Sleep(w.t.Context(), upTo(d, time.Millisecond, 100*time.Millisecond, 2*time.Second))
		return busy(ctx, c)
	}
	var err error
	kind := draw.Pick(d, "try", "shared", "seat", "timed", "revoke", "plain", "plain")
	switch kind {
	case "try":
		err = locks.TryDo(ctx, name, work)
	case "shared":
		shared = true
		err = locks.Do(ctx, name, work, client.Shared())
	case "seat":
		name, caller = "seats", nil
		err = locks.Do(ctx, name, work, client.Seats(2))
	case "timed":
		err = locks.Do(ctx, name, work, draw.Pick(d, client.AtMost, client.AtLeast)(time.Second))
	case "revoke":
		_, err = c.Revoke(ctx, name, client.RevokeOptions{Reason: "a test"})
	case "plain":
		err = locks.Do(ctx, name, work)
	}
	if err == nil {
		w.succeeded.Store(kind, true)
	}
}

// enterSet is the work under a set of locks that begins with names.
func (w *workload) enterSet(ctx context.Context) error {
	for i, name := range names {
		defer w.enter(&holder{key: name, token: client.Tokens(ctx)[i], told: ctx.Done()})()
	}
	return nil
}

type holdAnswer struct {
	State, Ticket string
	Token         uint64 `json:",string"`
	LeaseMs       int
}

func (w *workload) holdByHTTP(ctx context.Context, d draw.Draws, c *clienttest.Copy) {
	name := draw.Pick(d, names...)
	ticket := post(d, c, "hold", `{"name": %q, "ttl": 3}`, name).Ticket
	if ticket == "" {
		return
	}
	sent := time.Now()
	if answer := post(d, c, "hold", `{"name": %q, "ttl": 3, "ticket": %q}`, name, ticket); answer.State == "HELD" {
		w.succeeded.Store("http", true)
		lease, cancel := context.WithDeadline(ctx, sent.Add(time.Duration(answer.LeaseMs)*time.Millisecond))
		leave := w.enter(&holder{key: name, token: answer.Token, told: lease.Done()})
		bubble.Sleep(lease, upTo(d, time.Millisecond, time.Second))
		leave()
		cancel()
	}
	post(d, c, "unhold", `{"ticket": %q}`, ticket)
	bubble.Sleep(ctx, 2*time.Second)
}

// post returns the zero answer if the call fails.
func post(d draw.Draws, c *clienttest.Copy, route, format string, arguments ...any) (answer holdAnswer) {
	member := draw.Pick(d, 1, 2, 3)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return clienttest.DialHTTP(ctx, c, member)
	}
	caller := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: upTo(d, 2*time.Second)}
	if response, err := caller.Post("http://member/v1/"+route, "application/json", strings.NewReader(fmt.Sprintf(format, arguments...))); err == nil {
		defer response.Body.Close()
		_ = json.NewDecoder(response.Body).Decode(&answer)
	}
	return answer
}

// watch checks that no grant is told twice, and that none ends which was not told.
func (w *workload) watch(ctx context.Context, c *clienttest.Copy) {
	held := map[string]bool{}
	for e, err := range c.Watch(ctx, "") {
		switch key := fmt.Sprint(e.Name, "@", e.Place); {
		case err != nil:
			require.Error(w.t, ctx.Err(), "the watch has ended: %v", err)
		case e.Kind == client.EventReset:
			clear(held)
		case e.Kind == client.EventEnded:
			require.True(w.t, held[key], "a grant ends that was not told: %+v", e)
			delete(held, key)
			w.succeeded.Store("watch", true)
		case e.Kind == client.EventGranted, e.Kind == client.EventPresent && e.Token != 0:
			require.False(w.t, held[key], "a grant is told twice: %+v", e)
			held[key] = true
		}
	}
}
