package trials

import (
	"context"
	"fmt"
	"math"
	"time"
)

// What drivers are asked to do under faults. Most of the time each holds a lock or waits for one, which costs little.
const (
	driverTTL      = 3 * time.Second
	driverHoldTime = 150 * time.Millisecond // in the mean; now and then it is longHoldTime
	driverBusyTime = 2 * time.Millisecond
	askInterval    = 100 * time.Millisecond // between two questions whether the lock is held
)

// work is worker.run for a driver. It ends when the client was served after the faults, or with an error.
func (c *driverClient) work(ctx context.Context) error {
	for w := c.worker; ; w.sleep(w.randomDuration(askInterval)) {
		healed := isClosed(w.group.healed)
		name := fmt.Sprintf("%s%d@%d", sharedPrefix, w.random.IntN(len(c.all.clients)/2+1), monotonic()/nameLifetime)
		if healed {
			name = "probe"
		}
		// No wait is too long under faults. One that outlasts them leaves the client unserved.
		a, err := c.driver.ask(ctx, lockRequest(name, driverTTL, healed || w.chance(80)), math.MaxInt64)
		if err == nil && a.Token != 0 {
			err = c.useLock(ctx, grant{name, a.Token})
		}
		if err != nil {
			return err
		}
		if healed && a.Token != 0 {
			w.group.send(groupMessage{Served: w.number})
			return nil
		}
	}
}

// useLock reads the resource, keeps the lock for a while, writes, and unlocks.
func (c *driverClient) useLock(ctx context.Context, g grant) error {
	w := c.worker
	if client, _ := c.all.tickets.lookUp(g); client != w.number {
		return c.driver.failure("named token %d for %q, which it was not granted", g.token, g.lock)
	}
	base, read := w.read(ctx, g)
	b := belief{grant: g}
	if err := c.keep(ctx, &b); err != nil {
		return err
	}
	if err := c.askHeld(ctx, useRequest(driverBusyTime), &b); err != nil {
		return err
	}
	if careless := w.group.config.Careless || w.chance(50); read && (careless || !b.lost) {
		w.write(ctx, g, base)
	}
	_, err := c.driver.ask(ctx, unlockRequest, driverTimeout)
	return err
}

// keep asks "held?" for a while. While a fault is aimed at the client, it goes on until well after the loss.
func (c *driverClient) keep(ctx context.Context, b *belief) error {
	defer c.holds.Store(false)
	w, mean := c.worker, driverHoldTime
	if w.chance(15) {
		mean = longHoldTime
	}
	for end := monotonic() + w.randomDuration(mean); monotonic() < end && !isClosed(w.group.healed); {
		if err := c.askHeld(ctx, heldRequest, b); err != nil {
			return err
		}
		c.holds.Store(!b.lost)
		if w.sleep(askInterval); !b.lost && c.aimedAt.Load() > 0 {
			end = monotonic() + driverTTL/3
		}
	}
	return nil
}

// askHeld judges an answer by what was known before the question was sent, so no delay can count against the client.
func (c *driverClient) askHeld(ctx context.Context, r driverRequest, b *belief) error {
	_, latest := c.all.tickets.lookUp(b.grant)
	a, err := c.driver.ask(ctx, r, driverTimeout)
	if err != nil {
		return err
	}
	if latest > b.token {
		c.all.lateQuestions.Add(1)
	}
	if wrong := b.judge(a, latest); wrong != "" && !b.reported {
		b.reported = true
		c.all.beliefs.add(fmt.Sprintf("client %d, with token %d for %q, %s", c.worker.number, b.token, b.lock, wrong))
	}
	return nil
}

// belief is what a client has said of a grant.
type belief struct {
	grant
	lost, reported bool
}

// judge says what is wrong with an answer, if anything. latest was the lock's highest token before the question.
func (b *belief) judge(a driverAnswer, latest uint64) string {
	b.lost = b.lost || !a.held()
	switch {
	case a.Token != 0 && a.Token != b.token:
		return fmt.Sprintf("would show token %d to the resource", a.Token)
	case a.held() && b.lost:
		return `said "held" after "not held": see docs/clients.md, ` + ruleLost
	case a.held() && latest > b.token:
		return fmt.Sprintf(`said "held" after token %d was granted: see docs/clients.md, rules 1 to 3`, latest)
	}
	return ""
}
