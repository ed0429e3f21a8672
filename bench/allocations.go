package main

import (
	"context"
	"time"

	"lockd/bench/service"
	"lockd/bench/workload"
)

// allocations is the metric that shows differences between two trees of lockd which are too small for the clock.
const allocations = "server allocations per grant"

// countingAllocations adds that metric to a load. It includes the opening of sessions, and the warm-up.
func countingAllocations(run load) load {
	return func(ctx context.Context, c *service.Cluster, clients int, length time.Duration) (workload.Figures, error) {
		mallocsBefore, grantsBefore := countAllocations(ctx, c)
		figures, err := run(ctx, c, clients, length)
		if mallocs, grants := countAllocations(ctx, c); err == nil && grants > grantsBefore {
			figures[allocations] = (mallocs - mallocsBefore) / (grants - grantsBefore)
		}
		return figures, err
	}
}

// countAllocations returns the allocations of all servers, and the cluster's grants. Only lockd reports them.
func countAllocations(ctx context.Context, c *service.Cluster) (mallocs, grants float64) {
	for _, p := range c.Processes {
		metrics, _ := c.Metrics(ctx, p)
		mallocs += metrics["go_memstats_mallocs_total"]
		grants = max(grants, metrics["lockd_grants_total"])
	}
	return mallocs, grants
}
