package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockd/bench/report"
	"lockd/bench/service"
	"lockd/bench/workload"
)

// goClient is the subject to which the other clients are compared.
const goClient = "Go"

// Names of the metrics that compare a client with the Go client.
const (
	costOverGo = "server CPU ÷ Go's"
	rateOverGo = "pairs/s ÷ Go's"
)

// maxCostOverGo bounds the servers' processor time for a pair over /v2/hold at the leader.
const maxCostOverGo = 3

// route is a way in which HTTP clients reach the cluster.
type route struct {
	name     string
	batches  bool // /v2/hold, and not /v1/hold
	follower bool
}

// routes are measured beside the Go client. The first one has the target.
var routes = []route{
	{name: "v2-leader", batches: true},
	{name: "v2-follower", batches: true, follower: true},
	{name: "v1-leader"},
	{name: "v1-follower", follower: true},
}

// overHTTP measures what a pair over HTTP costs the servers.
func overHTTP(ctx context.Context, arguments []string) error {
	choices := choices{
		subjects: []string{goClient}, duration: 5 * time.Second, clients: 256, compares: true, targets: true,
	}
	for _, r := range routes {
		choices.subjects = append(choices.subjects, r.name)
	}
	o, err := parse("http", choices, arguments)
	if err != nil {
		return err
	}
	return runBenchmark(ctx, o, "http", "The cost of HTTP", func(ctx context.Context, b *bench) error {
		logf("building lockd")
		lockd, err := service.Lockd(ctx, b.folder)
		if err != nil {
			return err
		}
		b.report.Subjects = []report.Subject{{Name: lockd.Name, Version: lockd.Version, Settings: lockd.Settings}}
		others, err := b.otherServers(ctx, "other")
		if err != nil {
			return err
		}
		return b.compareRoutes(ctx, append([]*service.System{lockd}, others...))
	})
}

// compareRoutes fills a workload for each system: this commit, and perhaps that of --against.
func (b *bench) compareRoutes(ctx context.Context, systems []*service.System) error {
	subjects := make([][]*service.Cluster, len(systems))
	for i, s := range systems {
		cluster, err := b.startOne(ctx, s, service.Timing{})
		if err != nil {
			return err
		}
		defer cluster.Stop()
		if subjects[i], err = b.chosenRoutes(ctx, cluster, i > 0); err != nil {
			return err
		}
	}
	workloads := httpWorkloads(b.clients)[:len(systems)]
	for round := range b.rounds {
		for i, clusters := range inTurn(subjects, round) {
			b.round(ctx, &workloads[i], clusters, []int{b.clients}, workload.PairsWithLeaderCPU, round)
		}
	}
	for i := range workloads {
		for _, r := range routes {
			relate(&workloads[i], costOverGo, workload.CPU, r.name, goClient)
			relate(&workloads[i], rateOverGo, workload.PairsPerSecond, r.name, goClient)
		}
	}
	b.report.Workloads = workloads
	return b.complete()
}

// httpWorkloads returns the workload for this commit, and that for the servers of --against.
func httpWorkloads(clients int) []report.Workload {
	metrics := []report.Metric{ // the table's last column compares the first, and so shows costOverGo
		{Name: workload.CPU, Lower: true}, {Name: workload.LeaderCPU, Lower: true},
		{Name: workload.PairsPerSecond}, {Name: rateOverGo},
	}
	return []report.Workload{{
		Name: "http", Case: "clients", Metrics: metrics, Baseline: "http-other",
		About: "Each client acquires and releases its own lock in a closed loop, over its own connection to a cluster " +
			"of three members. The HTTP clients use `net/http`, and send all calls to the leader or to one follower. " +
			"With `/v2/hold` a pair takes two calls, because the release asks for the next ticket, and with " +
			"`/v1/hold` it takes three. Each call carries one lock. Every answer must have the expected " +
			"state, and the tokens of a lock must rise.",
		Targets: []report.Target{{
			Subject: routes[0].name, Case: strconv.Itoa(clients),
			Metric: costOverGo, Bound: maxCostOverGo, Maximum: true,
		}},
	}, {
		Name: "http-other", Case: "clients", Metrics: metrics, About: "The same with the servers of `--against`.",
	}}
}

// chosenRoutes returns the cluster as each chosen subject uses it. Only an old cluster may lack a route.
func (b *bench) chosenRoutes(ctx context.Context, c *service.Cluster, mayBeOld bool) ([]*service.Cluster, error) {
	var subjects []*service.Cluster
	if b.subjects.has(goClient) {
		subjects = append(subjects, renamed(c, goClient))
	}
	for _, r := range routes {
		if !b.subjects.has(r.name) {
			continue
		}
		subject := renamed(c, r.name)
		subject.System.Open = r.open
		switch err := r.await(ctx, c); {
		case errors.Is(err, errNoRoute) && mayBeOld:
			b.note("SKIPPED: %s, %s: %v", c.System.Name, r.name, err)
		case err != nil:
			return nil, fmt.Errorf("%s, %s: %w", c.System.Name, r.name, err)
		default:
			subjects = append(subjects, subject)
		}
	}
	return subjects, nil
}

// renamed returns the same processes with their own copy of the System, under another name.
func renamed(c *service.Cluster, name string) *service.Cluster {
	cluster, system := *c, *c.System
	cluster.System, system.Name = &system, name
	return &cluster
}

// await waits until the route grants a lock. A new cluster refuses it until it knows the versions of all members.
func (r route) await(ctx context.Context, c *service.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		err := r.try(ctx, c)
		if !errors.Is(err, errNotEnabled) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (r route) try(ctx context.Context, c *service.Cluster) error {
	group, err := r.open(ctx, c, 1)
	if err != nil {
		return err
	}
	defer group.Close()
	mutex := group.Sessions[0].Mutex("is-anybody-there")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	return mutex.Unlock(ctx)
}

// open returns HTTP clients, each of which makes its own connection with its first call.
func (r route) open(ctx context.Context, c *service.Cluster, clients int) (*service.SessionGroup, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	member := slices.Index(c.Processes, leader)
	if r.follower {
		member = (member + 1) % len(c.Processes)
	}
	sessions := make([]service.Session, clients)
	for i := range sessions {
		sessions[i] = newHTTPClient("http://"+c.HTTPEndpoints()[member], r.batches, c.Credential(i).Text)
	}
	return service.NewSessionGroup(sessions, func() {}), nil
}
