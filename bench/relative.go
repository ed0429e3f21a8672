package main

import "lockd/bench/report"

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
