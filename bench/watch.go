package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"lockd/bench/report"
	"lockd/bench/service"
	"lockd/bench/workload"
)

// watchedLocks is how many locks are under load, and how many watchers there are of one lock each.
const watchedLocks = 1000

// The subjects to which others are compared: this commit and the servers of --against, both without watchers.
const (
	unwatched      = "nobody"
	otherUnwatched = "other"
)

// Names of the metrics that compare a subject with one of those.
const (
	costOverUnwatched = "server CPU ÷ nobody's"
	rateOverUnwatched = "pairs/s ÷ nobody's"
	costOverOther     = "server CPU ÷ other's"
)

// Bounds for those quotients of processor time.
const (
	maxCostOfEvents   = 1.03
	maxCostOfWatchers = 1.10
)

// audience is who watches while the load runs.
type audience struct {
	name       string
	prefixes   []string // one for each watcher
	reads      bool
	seesGrants bool
}

var audiences = []audience{
	{name: unwatched},
	{name: "idle", prefixes: lockNames("idle"), reads: true},
	{name: "busy", prefixes: lockNames("busy"), reads: true, seesGrants: true},
	{name: "stalled", prefixes: []string{"", "", ""}}, // one at each member
}

// lockNames returns names of which none is a prefix of another.
func lockNames(folder string) (names []string) {
	for i := range watchedLocks {
		names = append(names, fmt.Sprintf("%s/%04d", folder, i))
	}
	return names
}

// watching measures what watchers cost the servers.
func watching(ctx context.Context, arguments []string) error {
	choices := choices{clients: 64, compares: true, targets: true}
	for _, a := range audiences {
		choices.subjects = append(choices.subjects, a.name)
	}
	o, err := parse("watch", choices, arguments)
	if err != nil {
		return err
	}
	if o.clients > watchedLocks {
		return fmt.Errorf("--clients %d: there are only %d locks for them", o.clients, watchedLocks)
	}
	return runBenchmark(ctx, o, "watch", "The cost of watchers", func(ctx context.Context, b *bench) error {
		logf("building lockd")
		lockd, err := service.Lockd(ctx, b.folder)
		if err != nil {
			return err
		}
		b.report.Subjects = []report.Subject{{Name: lockd.Name, Version: lockd.Version, Settings: lockd.Settings}}
		systems, err := b.otherServers(ctx, otherUnwatched)
		if err != nil {
			return err
		}
		return b.compareAudiences(ctx, append(b.chosenAudiences(lockd), systems...))
	})
}

// chosenAudiences returns the system under the name of each chosen audience. The unwatched one is always among them.
func (b *bench) chosenAudiences(lockd *service.System) (systems []*service.System) {
	for _, a := range audiences {
		if a.name == unwatched || b.subjects.has(a.name) {
			s := *lockd
			s.Name = a.name
			systems = append(systems, &s)
		}
	}
	return systems
}

// compareAudiences gives each system a cluster of its own, so that watchers which have just left cost no other.
func (b *bench) compareAudiences(ctx context.Context, systems []*service.System) error {
	var clusters []*service.Cluster
	for _, s := range systems {
		cluster, err := b.startOne(ctx, s, service.Timing{})
		if err != nil {
			return err
		}
		defer cluster.Stop()
		clusters = append(clusters, cluster)
	}
	w := watchWorkload(b.clients)
	b.interleave(ctx, &w, clusters, []int{b.clients}, watchedPairs)
	relate(&w, costOverOther, workload.CPU, unwatched, otherUnwatched)
	for _, s := range systems {
		relate(&w, costOverUnwatched, workload.CPU, s.Name, unwatched)
		relate(&w, rateOverUnwatched, workload.PairsPerSecond, s.Name, unwatched)
	}
	b.report.Workloads = []report.Workload{w}
	return b.complete()
}

func watchWorkload(clients int) report.Workload {
	size := strconv.Itoa(clients)
	w := report.Workload{
		Name: "watch", Case: "clients",
		About: fmt.Sprintf("The clients acquire and release %d locks in a closed loop, each its own share in turn. With "+
			"`busy` each of these locks has a watcher, and with `idle` as many watch locks that nobody uses. Each "+
			"watcher has its own gRPC connection, and the members have equal shares of them. With `stalled` each member "+
			"has a watcher of all locks that has stopped reading. The watchers run on the same machine, so they lower "+
			"the pairs a second by their own work, too.", watchedLocks),
		Metrics: []report.Metric{
			{Name: workload.CPU, Lower: true}, {Name: workload.PairsPerSecond}, {Name: workload.P99, Lower: true},
			{Name: costOverUnwatched, Lower: true}, {Name: rateOverUnwatched},
		},
		Targets: []report.Target{{Subject: unwatched, Case: size, Metric: costOverOther, Bound: maxCostOfEvents, Maximum: true}},
	}
	for _, a := range audiences[1:] {
		w.Targets = append(w.Targets,
			report.Target{Subject: a.name, Case: size, Metric: costOverUnwatched, Bound: maxCostOfWatchers, Maximum: true})
	}
	return w
}

// watchedPairs measures pairs before the audience after which the cluster's system is named, if there is one.
func watchedPairs(ctx context.Context, c *service.Cluster, clients int, duration time.Duration) (workload.Figures, error) {
	var a audience
	for _, known := range audiences {
		if known.name == c.System.Name {
			a = known
		}
	}
	w, err := connectWatchers(ctx, c.Endpoints(), a.prefixes, a.reads)
	if err != nil {
		return nil, err
	}
	figures, err := rotatingPairs(ctx, c, clients, duration)
	if err := errors.Join(err, w.close()); err != nil {
		return nil, err
	}
	if seen := w.grants.Load(); (seen > 0) != a.seesGrants {
		return nil, fmt.Errorf("%s: the watchers saw %d grants", a.name, seen)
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
