package trials

import (
	"context"
	"net/http"
	"time"

	"lockd/internal/harness/testbed"
)

func (n *Node) metrics(ctx context.Context) (map[string]float64, error) {
	return testbed.ScrapeMetrics(ctx, http.DefaultClient, n.HTTP)
}

// cpuTime returns the CPU time that the member's process has used, or 0 on a system where it has no such metric.
func (n *Node) cpuTime(ctx context.Context) (time.Duration, error) {
	values, err := n.metrics(ctx)
	return time.Duration(values["process_cpu_seconds_total"] * float64(time.Second)), err
}
