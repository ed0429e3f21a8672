package main

import "lockd/bench/report"

// quotient is a metric of each subject, divided by that of the baseline.
type quotient struct {
	name     string
	metric   report.Metric
	baseline string
	subjects names // empty: all
	hidden   bool  // it has no column
}

func over(metric report.Metric, baseline string) quotient {
	return quotient{name: metric.Name + " ÷ " + baseline + "'s", metric: metric, baseline: baseline}
}

func rateOver(baseline string) quotient { return over(pairRate, baseline) }

// costOver is a quotient of the servers' processor time, with a name that leaves the unit out.
func costOver(baseline string) quotient {
	return quotient{name: "server CPU ÷ " + baseline + "'s", metric: serverCPU, baseline: baseline}
}

func (q quotient) of(subjects ...string) quotient {
	q.subjects = subjects
	return q
}

func (q quotient) withoutColumn() quotient {
	q.hidden = true
	return q
}

func (q quotient) addTo(w *report.Workload) {
	for _, p := range w.Points {
		if q.subjects.has(p.Subject) {
			relate(w, q.name, q.metric.Name, p.Subject, q.baseline)
		}
	}
}

// relate gives each point of a subject the figure quotient: its own metric, divided by that of the reference in the
// same round and case. A slow moment of the machine affects both, so this is steadier than a quotient of medians.
func relate(w *report.Workload, quotient, metric, subject, reference string) {
	for _, ours := range w.Points {
		for _, theirs := range w.Points {
			comparable := ours.Case == theirs.Case && ours.Round == theirs.Round && theirs.Values[metric] > 0
			if ours.Subject == subject && theirs.Subject == reference && comparable {
				ours.Values[quotient] = ours.Values[metric] / theirs.Values[metric]
			}
		}
	}
}
