package mutation

import "math"

// Regression compares one search for each mutant with the published medians. The number of seeds that a search takes is
// memoryless: one search that takes long says little, and the limit for it is wide. All of them together do show
// whether the worlds find bugs later than they did.
type Regression struct {
	Searches int // for mutants that are published with a number of seeds
	Late     int // took more seeds than three times their median, or were in vain
}

// lateChance is how often a search takes more than three times the median of five searches that were just as good. For
// memoryless times that median is the sum of the first three of the gaps between five of them, and the chance is 5/8 ·
// 4/7 · 3/6. Whole numbers of seeds make it smaller.
const lateChance = 5.0 / 28

// maxMedians: a search that takes more than this many times the published median is in vain. By the same reckoning
// chance does that seven times in a million searches. The limit is in seeds, because processors differ in speed.
const maxMedians = 200

// maxSeeds is after how many seeds the search for a mutant is in vain. If none are published, the processor time alone
// is the limit.
func (t Table) maxSeeds(name string) uint64 {
	if row := t[name]; row.seeds > 0 {
		return maxMedians * row.seeds
	}
	return 1_000_000
}

// Compare counts the late searches. Mutants that could not be run are left out: they are errors of their own.
func Compare(published Table, results []Result) (g Regression) {
	for _, r := range results {
		row, is := published[r.Mutant.Name]
		if !is || row.seeds == 0 || r.Err != nil {
			continue
		}
		g.Searches++
		if d := r.Median(); !r.Caught() || d.Seeds > 3*row.seeds {
			g.Late++
		}
	}
	return g
}

// MaxLate is how many searches may be late: chance makes more of them late at most once in ten thousand runs. It sums
// the binomial distribution, since a run may have only a few mutants.
func (g Regression) MaxLate() int {
	logChance := float64(g.Searches) * math.Log(1-lateChance) // that exactly `late` searches are late
	for late, more := 0, 1.0; ; late++ {
		if more -= math.Exp(logChance); more <= 1e-4 {
			return late
		}
		logChance += math.Log(float64(g.Searches-late) / float64(late+1) * lateChance / (1 - lateChance))
	}
}
