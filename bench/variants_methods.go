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

// interleaved loads one cluster after the other in each round, while all of them run.
func interleaved(run load) method {
	return func(ctx context.Context, b *bench, m *measurement) error {
		clusters, err := b.startAll(ctx, m.systems)
		if err != nil {
			return err
		}
		defer stop(clusters)
		b.interleave(ctx, m.addTable(), clusters, m.sizes, run)
		return nil
	}
}

// alone measures a new cluster of each system in each round, while no other runs.
func alone(caseName string, run func(context.Context, *service.Cluster) (workload.Figures, error)) method {
	return func(ctx context.Context, b *bench, m *measurement) error {
		w := m.addTable()
		for round := range b.rounds {
			for _, s := range inTurn(m.systems, round) {
				b.measureNewCluster(ctx, w, s, service.Timing{}, caseName, round, run)
			}
		}
		return nil
	}
}

// starter connects a number of callers to a cluster.
type starter func(ctx context.Context, c *service.Cluster, count int) (_ workload.TurnTaker, stop func(), _ error)

// aboutShortTurns ends the description of a workload that is measured with shortTurns.
var aboutShortTurns = fmt.Sprintf("Within each round, the clusters take turns of %v.", workload.Turn)

// shortTurns measures with workload.Alternate, which resolves differences of a few per cent.
func shortTurns(start starter) method {
	return func(ctx context.Context, b *bench, m *measurement) error {
		clusters, err := b.startAll(ctx, m.systems)
		if err != nil {
			return err
		}
		defer stop(clusters)
		w := m.addTable()
		for _, count := range m.sizes {
			err = errors.Join(err, b.alternate(ctx, w, start, count, clusters))
		}
		return err
	}
}

// alternate connects a number of callers to each cluster, and measures all rounds.
func (b *bench) alternate(
	ctx context.Context, w *report.Workload, start starter, count int, clusters []*service.Cluster,
) error {
	var contenders []workload.Contender
	for _, c := range clusters {
		takeTurn, stop, err := start(ctx, c, count)
		switch {
		case tooOld(c, err):
			b.note("SKIPPED: %s, %s: %v", c.System.Name, w.Name, err)
		case err != nil:
			return fmt.Errorf("%s: %w", c.System.Name, err)
		default:
			defer stop()
			contenders = append(contenders, workload.Contender{Cluster: c, TakeTurn: takeTurn})
		}
	}
	return b.takeTurns(ctx, w, count, contenders)
}

func (b *bench) takeTurns(ctx context.Context, w *report.Workload, clients int, contenders []workload.Contender) error {
	if _, err := workload.Alternate(ctx, contenders, time.Second); err != nil { // to warm up
		return err
	}
	for round := range b.rounds {
		figures, err := workload.Alternate(ctx, contenders, b.duration)
		if err != nil {
			return err
		}
		for i, c := range contenders {
			b.measure(ctx, w, c.Cluster.System.Name, strconv.Itoa(clients), round, func() (workload.Figures, error) {
				return figures[i], nil
			})
		}
	}
	return nil
}

// tooOld reports whether an error says that the servers of --against lack a route. Those of this tree must have it.
func tooOld(c *service.Cluster, err error) bool {
	return errors.Is(err, errNoRoute) && c.System.Name == otherLockd
}

// startAll starts a cluster of each system, or none.
func (b *bench) startAll(ctx context.Context, systems []*service.System) (clusters []*service.Cluster, _ error) {
	for _, s := range systems {
		c, err := b.startOne(ctx, s, service.Timing{})
		if err != nil {
			stop(clusters)
			return nil, err
		}
		clusters = append(clusters, c)
	}
	return clusters, nil
}

// opener opens sessions at a cluster.
type opener func(ctx context.Context, c *service.Cluster, count int) (*service.SessionGroup, error)

func goSessions(ctx context.Context, c *service.Cluster, count int) (*service.SessionGroup, error) {
	return c.Connect(ctx, count)
}

// sessionsOn returns a starter of callers in this process. The function lock turns the name that a caller would use
// into the one that it gets.
func sessionsOn(open opener, lock func(caller int, name string) string) starter {
	return func(ctx context.Context, c *service.Cluster, count int) (workload.TurnTaker, func(), error) {
		group, err := open(ctx, c, count)
		if err != nil {
			return nil, nil, err
		}
		for i, session := range group.Sessions {
			group.Sessions[i] = renamingSession{session, func(name string) string { return lock(i, name) }}
		}
		return workload.TurnsOf(group), group.Close, nil
	}
}

func ownLock(_ int, name string) string { return name }

func oneLock(int, string) string { return "one" }

type renamingSession struct {
	service.Session
	rename func(string) string
}

func (s renamingSession) Mutex(name string) service.Mutex { return s.Session.Mutex(s.rename(name)) }
