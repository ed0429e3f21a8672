package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/mutation"
)

// mutantSearch is one `chaos mutants`.
type mutantSearch struct {
	mutation.Run
	selection    mutation.Selection
	correct      bool
	folder, only string
	markdown     string
	pace         string // a published table to compare with
	turn         uint64
}

func mutantsCommand() *cobra.Command {
	x := mutantSearch{Run: mutation.Run{Report: func(r mutation.Result) { fmt.Fprintln(stderr(), r) }, Progress: stderr()}}
	var g generatedSearch
	command := &cobra.Command{
		Use:   "mutants",
		Short: "Build the service with known bugs, one at a time, and check that each is found",
		Long: `Build the service with known bugs, one at a time, and check that each is found.

Each bug is a patch, which says why the bug is plausible and which oracles may find it. The command builds a chaos
binary with the patches, without changing the sources, and runs seeds with one bug enabled until a run fails.

A bug has escaped if half of the base seeds or more do not find it within --cpu, or if an oracle finds it that its
patch does not name. The exit code is then 4.

With --correct the patches are changes that are no bugs, and each must pass --seeds runs under all oracles. The exit
code is 4 if one fails.

With --generate the bugs are small mechanical changes to raft, wal, lockfsm, server, client/session, lockset and the
member encoding in wire. Each faces the same seeds of all profiles, and then the package tests. The command prints the
survivors and the share that was killed. Survivors change the exit code only with --min.`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if err := x.check(); err != nil {
				return err
			}
			if err := makeTempDirAbsolute(); err != nil {
				return err
			}
			if err := checkCorrectFlags(command.Flags(), x.correct); err != nil {
				return err
			}
			generated, err := wantsGenerated(command.Flags())
			if err != nil {
				return err
			}
			if generated {
				g.adopt(&x, command.Flags())
				return cancellable(command.OutOrStdout(), g.run)
			}
			x.Profiles = cmp.Or(g.Profiles, allProfiles)
			return x.run(command.OutOrStdout())
		},
	}
	flags := command.Flags()
	flags.StringVar(&x.folder, "dir", "mutants", "`directory` with the patches")
	flags.StringVar(&x.only, "only", "", "use only the patches with these comma-separated `names` or patterns, such as wal-* (default: all)")
	flags.StringVar(&x.selection.Part, "part", "", "use only part `I/N` of the patches, by a hash of their names; I is any number, and N consecutive ones cover all patches")
	flags.StringVar(&x.selection.Changed, "changed", "", "use only the patches that differ from this `commit`, or that change a file which does; with --part, use both selections")
	flags.BoolVar(&x.correct, "correct", false, "use the patches in the subdirectory correct, which are no bugs and must pass")
	flags.Uint64Var(&x.Seeds, "seeds", 200, "number of seeds for each patch of --correct")
	flags.Uint64Var(&x.From, "from", 1, "the first base seed; the others follow a billion apart")
	flags.IntVar(&x.BaseSeeds, "bases", 1, "number of base seeds for each mutant; the table has their median")
	flags.DurationVar(&x.CPULimit, "cpu", time.Minute, "maximum CPU time for each mutant and base seed")
	flags.DurationVar(&x.TimeLimit, "time-limit", 0, "start no more searches after this much wall-clock time, and list the remaining mutants; 0 means no limit")
	flags.Uint64Var(&x.turn, "turn", 0, "index of the first mutant, modulo their count; vary it so that --time-limit does not always skip the same ones")
	addJobsFlag(flags, &x.Jobs, "number of mutants to search for in parallel")
	flags.BoolVar(&x.Shrink, "shrink", false, "also shrink the schedule that found each mutant")
	flags.StringVar(&x.markdown, "markdown", "", "write the table to this `file`; with --only, --part or --changed, other rows are kept")
	flags.StringVar(&x.pace, "pace", "", "compare with the table in this `file`, and fail if a mutant takes 200 times as many seeds, or if more searches are slow than chance explains")
	g.addFlags(flags)
	return command
}

func (x *mutantSearch) check() error {
	switch {
	case x.BaseSeeds < 1 || x.Jobs < 1 || x.Seeds < 1 || x.CPULimit <= 0:
		return fmt.Errorf("--bases, --seeds and --jobs must be at least 1, and --cpu must be positive")
	case x.TimeLimit < 0:
		return fmt.Errorf("--time-limit %v is negative", x.TimeLimit)
	case x.TimeLimit > 0 && x.markdown != "":
		return errors.New("--markdown can't be combined with --time-limit, which may leave mutants out")
	case x.pace != "" && x.BaseSeeds != 1:
		return fmt.Errorf("--pace needs --bases 1, not %d", x.BaseSeeds)
	}
	return nil
}

// checkCorrectFlags refuses the flags that need --correct, and those that make no sense with it.
func checkCorrectFlags(flags *pflag.FlagSet, correct bool) error {
	if !correct && flags.Changed("seeds") {
		return errors.New("--seeds needs --correct")
	}
	for _, name := range slices.Concat(generatingFlags, []string{"bases", "cpu", "shrink", "markdown", "pace"}) {
		if correct && flags.Changed(name) {
			return fmt.Errorf("--correct can't be combined with --%s", name)
		}
	}
	return nil
}

const allProfiles = "default,swarm,leases,beyond-clocks,beyond-disks,recovered,catch-up,slow,disks,far,versions,members,hold," +
	"reinstalled,limits,rollbacks,delayed,bulk,retuned,orchestrated,quiet,crowded,long,repair,revocations,access,shapes,raft,calm"

func (x *mutantSearch) patches() ([]mutation.Mutant, error) {
	read := mutation.ReadAll
	if x.correct {
		read = mutation.ReadCorrect
	}
	mutants, err := read(x.folder, x.only)
	if err != nil {
		return nil, err
	}
	return x.selection.Pick(context.Background(), mutants)
}

func (x *mutantSearch) run(out io.Writer) error {
	mutants, err := x.patches()
	if err != nil {
		return err
	}
	if len(mutants) == 0 {
		verdict.explain("no patch is selected")
		return nil
	}
	if x.pace != "" {
		if x.Published, err = mutation.ReadTable(x.pace); err != nil {
			return err
		}
	}
	mutants = inTurn(mutants, x.turn)
	x.Report = countingSearches(x.Report, len(mutants))
	results, err := x.Search(mutants)
	if err != nil {
		return harnessError{err}
	}
	for _, left := range mutants[len(results):] {
		fmt.Fprintf(out, "NOT SEARCHED within %v: %s\n", x.TimeLimit, left.Name)
	}
	if x.correct {
		return concludeCorrect(out, results)
	}
	printMutants(out, results)
	printStatistics(out, mutation.Summarize(results), x.BaseSeeds)
	if x.markdown != "" {
		if err := mutation.Publish(x.markdown, results, x.only != "" || x.selection != mutation.Selection{}); err != nil {
			return harnessError{err}
		}
	}
	if err := concludeMutants(out, results); err != nil || x.pace == "" {
		return err
	}
	return concludeRegression(out, mutation.Compare(x.Published, results))
}

// inTurn begins with another mutant in each turn, and ends with those before it.
func inTurn(mutants []mutation.Mutant, turn uint64) []mutation.Mutant {
	if len(mutants) == 0 {
		return nil
	}
	first := turn % uint64(len(mutants))
	return slices.Concat(mutants[first:], mutants[:first])
}

func printMutants(out io.Writer, results []mutation.Result) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "mutant\tpackage\tcaught by\tseeds\tCPU s\tfaults")
	for _, r := range results {
		if r.Err != nil {
			fmt.Fprintf(table, "%s\t%s\tFAILED\t\t\t\n", r.Mutant.Name, r.Mutant.Package())
			continue
		}
		median := r.Median()
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%.2f\t%s\n", r.Mutant.Name, r.Mutant.Package(), r.CaughtBy(), median.Seeds, median.CPU, r.FaultsLeft())
	}
	table.Flush()
}

// printStatistics leaves out medians if there was one base seed, and schedules if none was shrunk.
func printStatistics(out io.Writer, s mutation.Statistics, baseSeeds int) {
	if baseSeeds > 1 && s.Searches > 0 {
		fmt.Fprintf(out, "%d of %d searches took more than three times the median of their mutant, or were in vain\n", s.Late, s.Searches)
	}
	if len(s.FaultsLeft) > 0 {
		fmt.Fprintf(out, "%d of %d schedules were shrunk to a tenth of their faults, or to three; the median has %.1f %% left\n",
			s.WellShrunk, len(s.FaultsLeft), 100*s.FaultsLeft[len(s.FaultsLeft)/2])
	}
}

// concludeMutants fails if a mutant escaped. One that could not be run is worse: nothing is known of it.
func concludeMutants(out io.Writer, results []mutation.Result) error {
	escaped, failed := 0, 0
	for _, r := range results {
		switch {
		case r.Err != nil:
			failed++
		case !r.Caught():
			escaped++
		}
	}
	verdict.explain("%d of %s caught", len(results)-escaped-failed, counted(len(results), "searched mutant"))
	if escaped > 0 {
		fmt.Fprintf(out, "%d of %d mutants were not caught\n", escaped, len(results))
	}
	if failed > 0 {
		return harnessError{fmt.Errorf("%d of %d mutants could not be run", failed, len(results))}
	}
	if escaped > 0 {
		return exit(campaign.ExitUnknown)
	}
	return nil
}

// concludeCorrect fails if an oracle has convicted a correct change.
func concludeCorrect(out io.Writer, results []mutation.Result) error {
	convicted, failed := 0, 0
	for _, r := range results {
		fmt.Fprintln(out, r)
		switch {
		case r.Err != nil:
			failed++
		case r.Caught():
			convicted++
		}
	}
	verdict.explain("%d of %s passed", len(results)-convicted-failed, counted(len(results), "correct change"))
	if failed > 0 {
		return harnessError{fmt.Errorf("%d of %d changes could not be run", failed, len(results))}
	}
	if convicted > 0 {
		return exit(campaign.ExitUnknown)
	}
	return nil
}

// concludeRegression fails if more searches were late than chance explains.
func concludeRegression(out io.Writer, g mutation.Regression) error {
	fmt.Fprintf(out, "%d of %d searches took more than three times the published median of their mutant; by chance up to %d do\n", g.Late, g.Searches, g.MaxLate())
	if g.Late > g.MaxLate() {
		fmt.Fprintln(out, "the runs find less than when the table was published")
		verdict.explain("the mutants were caught, but later than in the published table")
		return exit(campaign.ExitUnknown)
	}
	return nil
}
