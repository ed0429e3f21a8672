package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/bench/growth"
	"lockd/bench/report"
	"lockd/bench/service"
	"lockd/bench/workload"
)

// The subjects for the servers of --against. Their difference is noise.
const otherLockd, otherLockdAgain = "other", "other again"

// changeLoad is a load that clusters get in short turns.
type changeLoad struct {
	name, about string
	adapt       func(service.Session) service.Session
}

var changeLoads = []changeLoad{
	{"own", "Each client acquires and releases its own lock.", func(s service.Session) service.Session { return s }},
	{"queue", "All clients acquire and release one lock.", func(s service.Session) service.Session { return oneLock{s} }},
}

// oneLock is a session in which all names mean the same lock.
type oneLock struct{ service.Session }

func (s oneLock) Mutex(string) service.Mutex { return s.Session.Mutex("one") }

// change compares what exclusive locks cost the servers of this tree and of another. All get this tree's client.
func change(ctx context.Context, arguments []string) error {
	o, err := parse("change", choices{
		subjects: []string{"lockd", otherLockdAgain}, workloads: []string{"own", "queue", "heap"},
		duration: time.Second, clients: 64, compares: true,
	}, arguments)
	if err != nil {
		return err
	}
	if o.against == "" {
		return errors.New("change: name the binary or source tree of the earlier commit with --against")
	}
	return runBenchmark(ctx, o, "change", "The cost of a change", func(ctx context.Context, b *bench) error {
		systems, err := b.findWithOthers(ctx, services[:1])
		if err != nil {
			return err
		}
		systems = slices.DeleteFunc(systems, func(s *service.System) bool {
			return s.Name != otherLockd && !b.subjects.has(s.Name)
		})
		for _, load := range changeLoads {
			if b.workloads.has(load.name) {
				err = errors.Join(err, b.compareSpeed(ctx, systems, load))
			}
		}
		if b.workloads.has("heap") {
			b.compareHeaps(ctx, systems)
		}
		return errors.Join(err, b.complete())
	})
}

func (b *bench) compareSpeed(ctx context.Context, systems []*service.System, load changeLoad) error {
	var contenders []workload.Contender
	for _, s := range systems {
		cluster, err := b.startOne(ctx, s, service.Timing{})
		if err != nil {
			return err
		}
		defer cluster.Stop()
		group, err := cluster.Connect(ctx, b.clients)
		if err != nil {
			return err
		}
		defer group.Close()
		for i, session := range group.Sessions {
			group.Sessions[i] = load.adapt(session)
		}
		contenders = append(contenders, workload.Contender{Cluster: cluster, TakeTurn: workload.TurnsOf(group)})
	}
	w := report.Workload{
		Name: load.name, Case: "clients",
		About:   fmt.Sprintf("%s Within each round, the clusters take turns of %v.", load.about, workload.Turn),
		Metrics: []report.Metric{{Name: workload.CPU, Lower: true}, {Name: workload.PairsPerSecond}},
	}
	err := b.takeTurns(ctx, &w, b.clients, contenders)
	b.reportBesideOther(w, systems)
	return err
}

func (b *bench) compareHeaps(ctx context.Context, systems []*service.System) {
	w := report.Workload{
		Name: "heap", Case: "of",
		About: fmt.Sprintf("By how much the live heap grows with %d held locks, and then with %d waiters. This includes "+
			"their sessions, log entries, events and open calls.", growth.HeapLocks, growth.HeapWaiters),
		Metrics: []report.Metric{{Name: growth.HeapOfLock, Lower: true}, {Name: growth.HeapOfWaiter, Lower: true}},
	}
	for round := range b.rounds {
		for _, s := range inTurn(systems, round) {
			b.measureNewCluster(ctx, &w, s, service.Timing{}, "the average member", round, growth.Heap)
		}
	}
	b.reportBesideOther(w, systems)
}

// reportBesideOther adds a workload to the report, with each figure also divided by that of the other tree.
func (b *bench) reportBesideOther(w report.Workload, systems []*service.System) {
	for _, metric := range w.Metrics {
		quotient := report.Metric{Name: metric.Name + " ÷ other's", Lower: metric.Lower}
		w.Metrics = append(w.Metrics, quotient)
		for _, s := range systems {
			relate(&w, quotient.Name, metric.Name, s.Name, otherLockd)
		}
	}
	b.report.Workloads = append(b.report.Workloads, w)
}
