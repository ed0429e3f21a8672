package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Remarks returns conclusions from a workload's figures, a sentence each: whether promises are kept, what the servers
// could do without the clients' load, and what other conditions cost.
func (r *Report) Remarks(w *Workload) (remarks []string) {
	for _, finding := range w.Findings() {
		remarks = append(remarks, finding.String())
	}
	for _, target := range w.Targets {
		verdict, _ := w.Verdict(target)
		remarks = append(remarks, verdict)
	}
	for _, m := range w.Metrics {
		if m.Serves != "" && len(w.Points) > 0 {
			remarks = append(remarks, r.served(w, m))
		}
	}
	if at := slices.IndexFunc(r.Workloads, func(other Workload) bool { return other.Name == w.Baseline }); at >= 0 {
		remarks = append(remarks, w.compareWith(&r.Workloads[at])...)
	}
	return remarks
}

// served estimates the rate at which the first subject's servers would use all processors of the machine, if the
// clients ran elsewhere. It divides the processors' time by the servers' time for an operation. Small cases are left
// out, because too few clients send requests.
func (r *Report) served(w *Workload, processor Metric) string {
	subject, cases := w.subjects()[0], w.cases()
	cases = cases[max(0, len(cases)-tail):]
	rates := make([]string, len(cases))
	for i, c := range cases {
		rates[i] = format(float64(r.Machine.Cores)*1e6/w.Spread(subject, c, processor.Name).Median) + " with " + label(c)
	}
	return fmt.Sprintf("without the clients' load, %s's servers could do, on this machine's %d cores, in %s: %s %s",
		subject, r.Machine.Cores, processor.Serves, strings.Join(rates, ", "), w.Case)
}

// compareWith compares each subject with itself in another workload.
func (w *Workload) compareWith(other *Workload) (remarks []string) {
	metric := w.Metrics[0]
	for _, subject := range w.subjects() {
		var ratios []string
		for _, c := range w.cases() {
			if r := ratio(metric, w.values(subject, c, metric.Name), other.values(subject, c, metric.Name)); !math.IsNaN(r) {
				ratios = append(ratios, fmt.Sprintf("×%s with %s", format(r), label(c)))
			}
		}
		if len(ratios) > 0 {
			remarks = append(remarks, fmt.Sprintf("%s, compared with %s: %s %s", subject, other.Name, strings.Join(ratios, ", "), w.Case))
		}
	}
	return remarks
}
