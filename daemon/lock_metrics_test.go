package daemon

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"
)

func TestALockHistogramCountsAsPrometheusDoes(t *testing.T) {
	var own lockHistogram
	reference := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "reference", Buckets: lockSeconds[:]})
	for _, seconds := range []float64{0, 0.001, 0.002, 1, 1.5, 24 * 3600, 25 * 3600} {
		own.observe(seconds)
		reference.Observe(seconds)
	}
	var got, want dto.Metric
	require.NoError(t, own.metric(waitDesc).Write(&got))
	require.NoError(t, reference.Write(&want))
	want.Histogram.CreatedTimestamp = nil
	require.Equal(t, want.String(), got.String())
}
