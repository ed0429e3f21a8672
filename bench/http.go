package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/bench/service"
	"lockd/bench/workload"
)

// route is a way in which HTTP clients reach the cluster.
type route struct {
	name     string
	batches  bool // /v2/hold, and not /v1/hold
	follower bool
}

// routes are measured beside the Go client.
var routes = []route{
	{name: "v2-leader", batches: true},
	{name: "v2-follower", batches: true, follower: true},
	{name: "v1-leader"},
	{name: "v1-follower", follower: true},
}

func routeNames() (all names) {
	for _, r := range routes {
		all = append(all, r.name)
	}
	return all
}

// measureRoutes is a method whose subjects are the ways to reach one cluster. So each system has a table of its own.
func measureRoutes(ctx context.Context, b *bench, m *measurement) error {
	clusters, err := b.startAll(ctx, m.systems)
	if err != nil {
		return err
	}
	defer stop(clusters)
	subjects := make([][]*service.Cluster, len(clusters))
	for i, c := range clusters {
		if subjects[i], err = b.chosenRoutes(ctx, c); err != nil {
			return err
		}
	}
	const otherTable = "http-other"
	m.addTable().Baseline = otherTable
	if b.against != "" {
		w := m.addTable()
		w.Name, w.About, w.Targets = otherTable, "The same with the servers of `--against`.", nil
	}
	for round := range b.rounds {
		for i, routes := range inTurn(subjects, round) {
			b.round(ctx, m.tables[i], routes, m.sizes, workload.PairsWithLeaderCPU, round)
		}
	}
	return nil
}

// chosenRoutes returns the cluster as each chosen subject uses it.
func (b *bench) chosenRoutes(ctx context.Context, c *service.Cluster) ([]*service.Cluster, error) {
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
		case tooOld(c, err):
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
