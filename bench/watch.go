package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockd/bench/service"
	"lockd/bench/workload"
)

// watchedLocks is how many locks are under load, and how many watchers there are of one lock each.
const watchedLocks = 1000

// audience is who watches while the load runs.
type audience struct {
	prefixes   []string // one for each watcher
	reads      bool
	seesGrants bool
}

// audiences has those of the variants that are watched, by name.
var audiences = map[string]audience{
	"idle":    {prefixes: lockNames("idle"), reads: true},
	"busy":    {prefixes: lockNames("busy"), reads: true, seesGrants: true},
	"stalled": {prefixes: []string{"", "", ""}}, // one at each member
}

// lockNames returns names of which none is a prefix of another.
func lockNames(folder string) (names []string) {
	for i := range watchedLocks {
		names = append(names, fmt.Sprintf("%s/%04d", folder, i))
	}
	return names
}

func checkWatchedLocks(o *options) error {
	if o.clients > watchedLocks {
		return fmt.Errorf("--clients %d: there are only %d locks for them", o.clients, watchedLocks)
	}
	return nil
}

// watchedPairs measures pairs before the audience after which the cluster's system is named, if there is one.
func watchedPairs(ctx context.Context, c *service.Cluster, clients int, duration time.Duration) (workload.Figures, error) {
	a := audiences[c.System.Name]
	w, err := connectWatchers(ctx, c.Endpoints(), a.prefixes, a.reads)
	if err != nil {
		return nil, err
	}
	figures, err := rotatingPairs(ctx, c, clients, duration)
	if err := errors.Join(err, w.close()); err != nil {
		return nil, err
	}
	if seen := w.grants.Load(); (seen > 0) != a.seesGrants {
		return nil, fmt.Errorf("%s: the watchers saw %d grants", c.System.Name, seen)
	}
	return figures, nil
}

// rotatingPairs spreads the pairs over all busy locks.
func rotatingPairs(ctx context.Context, c *service.Cluster, clients int, duration time.Duration) (workload.Figures, error) {
	group, err := c.Connect(ctx, clients)
	if err != nil {
		return nil, err
	}
	defer group.Close()
	names := lockNames("busy")
	for i, session := range group.Sessions {
		r := new(rotatingMutex)
		for at := i; at < len(names); at += clients {
			r.mutexes = append(r.mutexes, session.Mutex(names[at]))
		}
		group.Sessions[i] = rotatingSession{session, r}
	}
	return workload.PairsOf(ctx, c, group, duration)
}

// rotatingSession has one rotatingMutex, whatever name is asked for.
type rotatingSession struct {
	service.Session
	mutex *rotatingMutex
}

func (s rotatingSession) Mutex(string) service.Mutex { return s.mutex }

// rotatingMutex takes another of its locks each time.
type rotatingMutex struct {
	mutexes []service.Mutex
	at      int
}

func (r *rotatingMutex) Lock(ctx context.Context) error {
	r.at = (r.at + 1) % len(r.mutexes)
	return r.mutexes[r.at].Lock(ctx)
}

func (r *rotatingMutex) Unlock(ctx context.Context) error { return r.mutexes[r.at].Unlock(ctx) }
