package mutation

import "slices"

// Statistics say of all searches together how far detection is a matter of luck, and how well schedules shrink.
type Statistics struct {
	Searches   int
	Late       int       // took longer than three times the median of their mutant, or were in vain
	FaultsLeft []float64 // of each schedule that was shrunk, the share of its faults that is left; sorted
	WellShrunk int       // schedules of which a tenth of the faults is left at most, or fewFaults where that is more
}

// fewFaults are as good as none, however many there were before.
const fewFaults = 3

// Summarize counts over all mutants that were caught.
func Summarize(results []Result) (s Statistics) {
	for _, r := range results {
		if !r.Caught() {
			continue
		}
		for _, d := range r.Detections {
			s.Searches++
			if !d.Caught || d.CPU > 3*r.Median().CPU {
				s.Late++
			}
		}
		if r.shrunk != nil && r.shrunk.Before > 0 {
			s.FaultsLeft = append(s.FaultsLeft, float64(r.shrunk.After)/float64(r.shrunk.Before))
			if r.shrunk.After <= max(fewFaults, r.shrunk.Before/10) {
				s.WellShrunk++
			}
		}
	}
	slices.Sort(s.FaultsLeft)
	return s
}
