package report

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATargetBoundsTheMedian(t *testing.T) {
	w := Workload{Case: "clients"}
	for round, value := range []float64{1, 3, 9} {
		w.Add("Python", "64", round, map[string]float64{"cost": value})
	}
	for _, test := range []struct {
		bound           float64
		maximum, missed bool
		sentence        string
	}{
		{3, true, false, "at most 3: met"},
		{2.5, true, true, "at most 2.5: MISSED"},
		{3, false, false, "at least 3: met"},
		{4, false, true, "at least 4: MISSED"},
	} {
		w.Targets = []Target{{Subject: "Python", Case: "64", Metric: "cost", Bound: test.bound, Maximum: test.maximum}}
		sentence, missed := w.Verdict(w.Targets[0])
		require.Equal(t, "Python (clients: 64), cost: 3.00; the target is "+test.sentence, sentence)
		require.Equal(t, test.missed, missed, sentence)
		require.Equal(t, []string{sentence}, new(Report).Remarks(&w))
	}
}

func TestATargetWithoutAFigureIsNotJudged(t *testing.T) {
	w := Workload{Case: "clients"}
	sentence, missed := w.Verdict(Target{Subject: "Python", Case: "64", Metric: "cost", Bound: 1})
	require.Equal(t, "Python (clients: 64), cost: not measured", sentence)
	require.False(t, missed)
}
