package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"lockd/bench/report"
	"lockd/bench/service"
	"lockd/bench/workload"
)

// The subjects. Only one has access rules.
const (
	unruled      = "open"
	unruledAgain = "open-again"
	ruled        = "rules"
	ignoring     = "open-jwt" // its clients send JWTs all the same
	otherUnruled = "other"    // the servers of --against
)

// Names of the metrics that compare a subject with the cluster without rules.
const (
	costOverUnruled = "server CPU ÷ open's"
	rateOverUnruled = "pairs/s ÷ open's"
)

// maxCostOfRules is the fraction by which access rules may make a grant more expensive, or slower.
const maxCostOfRules = 0.05

// accessRules measures what access rules, quotas and JWTs cost a grant.
func accessRules(ctx context.Context, arguments []string) error {
	choices := choices{subjects: []string{unruled, unruledAgain, ruled, ignoring}, clients: 256, compares: true, targets: true}
	for _, client := range accessClients {
		choices.workloads = append(choices.workloads, client.workload)
	}
	o, err := parse("access", choices, arguments)
	if err != nil {
		return err
	}
	return runBenchmark(ctx, o, "access", "The cost of access rules", func(ctx context.Context, b *bench) error {
		logf("building lockd")
		lockd, err := service.Lockd(ctx, b.folder)
		if err != nil {
			return err
		}
		systems, err := b.withAndWithoutRules(lockd)
		if err != nil {
			return err
		}
		for _, s := range systems {
			b.report.Subjects = append(b.report.Subjects, report.Subject{Name: s.Name, Version: s.Version, Settings: s.Settings})
		}
		others, err := b.otherServers(ctx, otherUnruled)
		if err != nil {
			return err
		}
		return b.compareAccess(ctx, append(systems, others...))
	})
}

// withAndWithoutRules returns the system for each chosen subject. The first one without rules is always among them.
func (b *bench) withAndWithoutRules(lockd *service.System) (systems []*service.System, err error) {
	rules, credentials, err := writeTeams(b.folder, max(2, b.clients), b.limit)
	if err != nil {
		return nil, err
	}
	add := func(name string, s service.System, settings string) {
		if s.Name, s.Settings = name, settings; name == unruled || b.subjects.has(name) {
			systems = append(systems, &s)
		}
	}
	add(unruled, *lockd, "defaults, without access rules")
	add(unruledAgain, *lockd, "a second cluster without rules, so its difference from `open` is noise")
	add(ruled, *lockd.WithCredentials(credentials).WithRules(rules), fmt.Sprintf("%d rules and as many quotas, one for "+
		"each team. The JWTs are like those of Kubernetes service accounts (RS256, more than 1,000 bytes)", teams))
	add(ignoring, *lockd.WithCredentials(credentials),
		"no rules, but the clients send their JWTs. The servers ignore them, so this is the cost of carrying them")
	return systems, nil
}

func (b *bench) compareAccess(ctx context.Context, systems []*service.System) error {
	var clusters []*service.Cluster
	for _, s := range systems {
		cluster, err := b.startOne(ctx, s, service.Timing{})
		if err != nil {
			return err
		}
		defer cluster.Stop()
		clusters = append(clusters, cluster)
	}
	for _, client := range accessClients {
		if !b.workloads.has(client.workload) {
			continue
		}
		if err := b.measureAccess(ctx, client, clusters); err != nil {
			return err
		}
	}
	return b.complete()
}

func (b *bench) measureAccess(ctx context.Context, client accessClient, all []*service.Cluster) error {
	clusters, err := b.serving(ctx, client, all)
	if err != nil {
		return err
	}
	start, err := client.prepare(ctx, b.folder)
	if errors.Is(err, errNotInstalled) {
		b.note("SKIPPED: %s: %v", client.workload, err)
		return nil
	} else if err != nil {
		return fmt.Errorf("preparing %s: %w", client.workload, err)
	}
	w := client.newWorkload(b.clients)
	for _, count := range client.sizes(b.clients) {
		err = errors.Join(err, b.alternate(ctx, &w, start, count, clusters)) // the rounds before a failure are reported
	}
	for _, c := range clusters {
		relate(&w, costOverUnruled, workload.CPU, c.System.Name, unruled)
		relate(&w, rateOverUnruled, workload.PairsPerSecond, c.System.Name, unruled)
	}
	b.report.Workloads = append(b.report.Workloads, w)
	return err
}

// serving returns the clusters that can serve a client. Those of an old binary may lack its route.
func (b *bench) serving(ctx context.Context, client accessClient, all []*service.Cluster) (clusters []*service.Cluster, _ error) {
	for _, c := range all {
		// A cluster that serves the route has its newest version in force, and so records owners and counts quotas.
		switch err := accessRoute.await(ctx, c); {
		case err != nil && !(errors.Is(err, errNoRoute) && c.System.Name == otherUnruled):
			return nil, fmt.Errorf("%s: %w", c.System.Name, err)
		case err != nil && client.overHTTP:
			b.note("SKIPPED: %s, %s: %v", c.System.Name, client.workload, err)
		default:
			clusters = append(clusters, c)
		}
	}
	return clusters, nil
}

func (a accessClient) newWorkload(clients int) report.Workload {
	w := report.Workload{
		Name: a.workload, Case: "callers",
		About: fmt.Sprintf("%s Each caller acquires and releases its own lock in a closed loop, without TLS. "+
			"Within each round, the clusters take turns of %v.", a.about, workload.Turn),
		Metrics: []report.Metric{
			{Name: workload.CPU, Lower: true}, {Name: workload.PairsPerSecond},
			{Name: costOverUnruled, Lower: true}, {Name: rateOverUnruled},
		},
	}
	for _, count := range a.sizes(clients) {
		size := strconv.Itoa(count)
		w.Targets = append(w.Targets,
			report.Target{Subject: ruled, Case: size, Metric: costOverUnruled, Bound: 1 + maxCostOfRules, Maximum: true},
			report.Target{Subject: ruled, Case: size, Metric: rateOverUnruled, Bound: 1 - maxCostOfRules})
	}
	return w
}

// alternate measures all rounds with a number of callers.
func (b *bench) alternate(ctx context.Context, w *report.Workload, start starter, count int, clusters []*service.Cluster) error {
	var contenders []workload.Contender
	for _, c := range clusters {
		takeTurn, stop, err := start(ctx, c, count)
		if err != nil {
			return err
		}
		defer stop()
		contenders = append(contenders, workload.Contender{Cluster: c, TakeTurn: takeTurn})
	}
	return b.takeTurns(ctx, w, count, contenders)
}
