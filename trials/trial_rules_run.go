package trials

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"lockd/client"
	"lockd/internal/harness/driver"
)

// ruleTTLs are tried in turn, for as long as a slow machine can explain what a trial saw.
var ruleTTLs = []time.Duration{2 * time.Second, 5 * time.Second, 12 * time.Second}

// RuleResult is what came of one trial of a client.
type RuleResult struct {
	Name    string
	Problem string // empty: it has passed
	Broken  string // the rule of docs/reference/clients.md; empty: the problem is that the trial shows nothing
}

// ClientRules tries a client against the rules of docs/reference/clients.md, each in a situation made for it. The shell
// command starts a driver. The error is a *DriverError if that does not keep to docs/reference/driver.md.
func (s Setup) ClientRules(ctx context.Context, command string) ([]RuleResult, error) {
	return s.runRuleTrials(ctx, command, ruleTrials)
}

func (s Setup) runRuleTrials(ctx context.Context, command string, trials []ruleTrial) ([]RuleResult, error) {
	c, err := s.startWithLargeTokens(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Stop()
	if err := c.awaitHold(ctx); err != nil {
		return nil, err
	}
	rivals, err := client.New(c.Endpoints())
	if err != nil {
		return nil, err
	}
	defer rivals.Close() //nolint:errcheck // the cluster ends, too
	session, err := rivals.NewSession(ctx, time.Minute)
	if err != nil {
		return nil, err
	}
	results, failures := make([]RuleResult, len(trials)), make([]error, len(trials))
	var running sync.WaitGroup
	done := s.countProgress(len(trials), "rules tried")
	for i, t := range trials {
		running.Go(func() {
			defer done()
			results[i], failures[i] = t.decide(ctx, c, command, session, fmt.Sprint("trial-", i+1))
		})
	}
	running.Wait()
	return results, cmp.Or(failures...)
}

// startWithLargeTokens starts a single member, so that no election disturbs a trial.
func (s Setup) startWithLargeTokens(ctx context.Context) (*Cluster, error) {
	folder, err := os.MkdirTemp(s.Folder, "rules-")
	if err != nil {
		return nil, err
	}
	c, err := newCluster(s.Binary, folder, 1, "--above", fmt.Sprint(uint64(1)<<60))
	if err != nil {
		return nil, err
	}
	return c, c.start(ctx)
}

// decide runs the trial until its result is certain, or no longer TTL is left. The ID names its locks and its log.
func (t ruleTrial) decide(ctx context.Context, c *Cluster, command string, rival *client.Session, id string) (RuleResult, error) {
	var f *ruleError
	for _, ttl := range ruleTTLs {
		r := &ruleRun{trial: t, ttl: ttl, rival: rival.Mutex(fmt.Sprint(id, "/", ttl))}
		if err := r.run(ctx, c.Node(1), command, filepath.Join(c.folder, id+".log")); !errors.As(err, &f) {
			return RuleResult{Name: t.name}, err
		}
		if f.certain {
			break
		}
	}
	return RuleResult{t.name, f.problem, f.rule}, nil
}

// ruleError ends a ruleRun that has not passed.
type ruleError struct {
	rule, problem string
	certain       bool // no slowness explains it
}

func (e *ruleError) Error() string { return e.problem }

// ruleRun is one run of a ruleTrial, with a driver of its own. The first problem ends ctx, as its cause. All later
// steps then return at once and count for nothing, so a trial need not check for errors.
type ruleRun struct {
	trial  ruleTrial
	ttl    time.Duration
	rival  *client.Mutex // the same lock, for another client
	driver *driver.Process
	ctx    context.Context
	end    context.CancelCauseFunc

	interceptor atomic.Pointer[func(member int, call holdCall) holdAnswer]
	told        sync.Map // the tickets and tokens in the member's answers
	granted     sync.Map // the tokens alone
}

// run shows the node to the driver as three members.
func (r *ruleRun) run(ctx context.Context, n *Node, command, log string) (err error) {
	r.ctx, r.end = context.WithCancelCause(ctx)
	defer r.end(nil)
	r.intercept(func(_ int, call holdCall) holdAnswer { return call.forward() })
	var addresses []string
	for member := 1; member <= 3; member++ {
		p, err := newHoldProxy(n.HTTP, func(call holdCall) holdAnswer { return r.serve(member, call) })
		if err != nil {
			return err
		}
		defer p.close()
		addresses = append(addresses, p.address)
	}
	if r.driver, err = startDriver(command, log, addresses); err != nil {
		return err
	}
	defer r.driver.Kill()
	if _, err := r.driver.Ask(ctx, driver.Held, driver.Timeout); err != nil {
		return err
	}
	r.trial.run(r)
	return context.Cause(r.ctx)
}

// intercept says what becomes of the calls from now on.
func (r *ruleRun) intercept(f func(member int, call holdCall) holdAnswer) { r.interceptor.Store(&f) }

func (r *ruleRun) serve(member int, call holdCall) holdAnswer {
	r.checkNumber(call.Ticket)
	r.checkNumber(call.Token)
	a := (*r.interceptor.Load())(member, call)
	r.told.Store(a.Ticket, true)
	r.told.Store(a.Token, true)
	r.granted.Store(uint64(a.Token), true)
	if a.State == "HELD" && (a.lease() > r.ttl || a.lease() < r.ttl*99/100) {
		r.end(r.driver.Failure("got a lease of %v: it must ask for the %v of ttl_ms", a.lease(), r.ttl))
	}
	return a
}

func (r *ruleRun) checkNumber(number decimal) {
	if _, told := r.told.Load(number); number != 0 && !told {
		r.end(&ruleError{ruleNumbers, fmt.Sprintf("it sent the ticket or token %d, which it was never told", number), true})
	}
}

func (r *ruleRun) checkToken(token uint64) {
	if _, granted := r.granted.Load(token); !granted {
		r.end(&ruleError{ruleNumbers, fmt.Sprintf("it named token %d, which it was not granted", token), true})
	}
}

// must states what a right client does on any machine.
func (r *ruleRun) must(holds bool, problem string) {
	if !holds {
		r.end(&ruleError{r.trial.rule, problem, true})
	}
}

// should states what a right client does if the machine is fast enough for the TTL.
func (r *ruleRun) should(holds bool, problem string, args ...any) {
	if !holds {
		r.end(&ruleError{rule: r.trial.rule, problem: fmt.Sprintf(problem, args...)})
	}
}

// need states what has to be so for the trial to show anything.
func (r *ruleRun) need(holds bool, problem string, args ...any) {
	if !holds {
		r.end(&ruleError{problem: fmt.Sprintf(problem, args...)})
	}
}

func (r *ruleRun) ask(request driver.Request) driver.Answer {
	if r.ctx.Err() != nil {
		return driver.Answer{}
	}
	r.driver.Send(request)
	return r.receive(request)
}

func (r *ruleRun) receive(request driver.Request) driver.Answer {
	a, err := r.driver.Receive(r.ctx, request, driver.Timeout+2*r.ttl)
	if err != nil {
		r.end(fmt.Errorf("in the trial %q, of %s: %w", r.trial.name, r.trial.rule, err))
	}
	return a
}

func (r *ruleRun) held() bool { return r.ask(driver.Held).IsHeld() }

// lock makes the client take the lock.
func (r *ruleRun) lock() {
	a := r.ask(driver.Lock(r.rival.Name(), r.ttl, true))
	r.need(a.Token != 0, "the client did not get a free lock (error %q)", a.Error)
	r.checkToken(a.Token)
}

// awaitRenewal waits for the time that an interceptor sends when it has seen a renewal.
func (r *ruleRun) awaitRenewal(seen <-chan time.Duration) (at time.Duration) {
	select {
	case at = <-seen:
	case <-r.ctx.Done():
	case <-time.After(2 * r.ttl):
		r.end(&ruleError{rule: ruleRenew, problem: "it did not renew its ticket"})
	}
	return at
}

// takeOver waits until the rival is granted the lock.
func (r *ruleRun) takeOver() {
	ctx, cancel := context.WithTimeout(r.ctx, r.ttl+callTimeout)
	defer cancel()
	err := r.rival.Lock(ctx)
	r.need(err == nil, "no other client got the lock: %v", err)
}

// isFree tells whether the rival gets the lock without a wait.
func (r *ruleRun) isFree() bool {
	ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
	defer cancel()
	err := r.rival.TryLock(ctx)
	r.need(err == nil || errors.Is(err, client.ErrBusy), "another client could not try the lock: %v", err)
	return err == nil
}
