package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/tryout"
)

// lockTrial is one `chaos try`.
type lockTrial struct {
	tryout.Config
	driver, required []string
	html             string
}

func tryCommand() *cobra.Command {
	var t lockTrial
	command := &cobra.Command{
		Use: "try [flags] -- COMMAND...", Short: "Test the lock that you use today, through a small driver",
		Example: `chaos try -- python3 driver.py
chaos try --fault ./restart-redis.sh --require outage,crash -- ./driver`,
		Long: `Find out how any lock behaves under faults. COMMAND is a driver: a program of about 30 lines that uses your lock library
(docs/chaos/try.md). Three copies of it compete for a lock, and are paused and killed. No server is started.

The report answers these questions: ` + strings.Join(questionNames(), ", ") + `.
The command fails if a required answer is no, and is inconclusive if one was not tested.`,
		RunE: func(command *cobra.Command, arguments []string) error {
			t.driver = arguments
			if !command.Flags().Changed("require") {
				t.required = []string{"exclusion"}
				if len(t.Faults) > 0 {
					t.required = append(t.required, "outage")
				}
			}
			if err := t.check(); err != nil {
				return err
			}
			checkReports(t.html)
			return cancellable(messagesBeside(command.OutOrStdout(), t.html), t.run)
		},
	}
	flags := command.Flags()
	flags.DurationVar(&t.TTL, "ttl", 3*time.Second, "the lease that drivers are to ask for, at least 1s; one round takes about 15 times as long")
	flags.DurationVar(&t.Duration, "duration", 0, "go on after the first round until this time is over")
	flags.Uint64Var(&t.Seed, "seed", 1, "seed of the faults")
	flags.StringArrayVar(&t.Faults, "fault", nil, "a shell `command` that breaks the lock's servers, and returns when they work again; may be repeated")
	flags.StringSliceVar(&t.required, "require", nil, "the comma-separated `questions` whose answer must be yes (default: exclusion, and with --fault also outage)")
	addHTMLFlag(flags, &t.html, "the run")
	return command
}

func questionNames() (names []string) {
	for _, q := range tryout.Questions {
		names = append(names, q.Name)
	}
	return names
}

func (t *lockTrial) check() error {
	isBlank := func(command string) bool { return strings.TrimSpace(command) == "" }
	switch {
	case len(t.driver) == 0 || isBlank(t.driver[0]):
		return errors.New("name the command of a driver, as in: chaos try -- python3 driver.py")
	case slices.ContainsFunc(t.Faults, isBlank):
		return errors.New("--fault needs a command")
	case t.TTL < time.Second || t.TTL > time.Hour:
		return fmt.Errorf("--ttl must be from 1s to 1h, not %v", t.TTL)
	case t.Duration < 0 || t.Duration > 24*time.Hour:
		return fmt.Errorf("--duration must be from 0 to 24h, not %v", t.Duration)
	}
	for i, name := range t.required {
		if t.required[i] = strings.TrimSpace(name); !slices.Contains(questionNames(), t.required[i]) {
			return fmt.Errorf("--require: there is no question %q; choose from %s", name, strings.Join(questionNames(), ", "))
		}
	}
	if len(t.Faults) == 0 && (slices.Contains(t.required, "outage") || slices.Contains(t.required, "recovery")) {
		return errors.New("--require: outage and recovery need --fault")
	}
	return nil
}

func (t *lockTrial) run(ctx context.Context, out io.Writer) error {
	directory, err := os.MkdirTemp("", "chaos-try-")
	if err != nil {
		return harnessError{err}
	}
	defer os.RemoveAll(directory)
	t.System = &tryout.Processes{Driver: t.driver, Directory: directory}
	t.Progress = func(situation string) { meter.Set("%s", situation) }
	result, err := tryout.Run(ctx, t.Config)
	interrupted := err != nil && (ctx.Err() != nil || errors.Is(err, tryout.ErrStalls))
	if !interrupted && !slices.ContainsFunc(result.Answers, func(a tryout.Answer) bool { return a.Yes+a.No > 0 }) {
		return err
	}
	verdict.begun = true
	printAnswers(out, result)
	code := t.conclude(result.Answers, err == nil)
	written := t.writeAnswers(result)
	if interrupted {
		warn("the run is incomplete: %v", err)
	} else if err != nil {
		return err
	}
	return exitWithWorst(code, written)
}

// conclude returns the exit code for the required answers.
func (t *lockTrial) conclude(answers []tryout.Answer, complete bool) int {
	var codes []int
	var required, others []string
	if !complete {
		codes = append(codes, campaign.ExitUnknown)
	}
	for _, a := range answers {
		switch {
		case !slices.Contains(t.required, a.Name):
			if a.No > 0 {
				others = append(others, a.Name)
			}
			continue
		case a.No > 0 && a.Liveness:
			codes = append(codes, campaign.ExitStuck)
		case a.No > 0:
			codes = append(codes, campaign.ExitUnsafe)
		case a.Yes == 0:
			codes = append(codes, campaign.ExitUnknown)
		}
		required = append(required, fmt.Sprintf("%s (%s)", a.Name, a.Word()))
	}
	list := func(names []string) string { return cmp.Or(strings.Join(names, ", "), "none") }
	verdict.explain("required: %s; other questions answered with no: %s", list(required), list(others))
	return campaign.WorstExit(codes)
}
