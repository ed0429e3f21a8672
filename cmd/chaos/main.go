// Chaos runs the lock service in a deterministic simulator, one run for each seed, and checks every run with oracles.
//
//	chaos run --seeds 1000       runs many seeds, and prints which oracle fired in which run
//	chaos replay 17              repeats a run, and can print its timeline
//	chaos explain 17             shrinks a failing run, and says what led to the failure
//	chaos shrink 17              finds the fewest faults that still make the same oracle fire
//	chaos test ./...             runs Go tests so that each seed of package clienttest repeats exactly
//	chaos try -- COMMAND         tests any lock under faults, through a small driver
//	chaos check FILE             checks a recorded history of any lock service
//	chaos exhibit                shows how flawed lock designs break
//	chaos explore                checks every state that a few Raft nodes can reach within bounds
//	chaos profiles               lists the profiles of runs
//	chaos mutants                builds the service with known bugs, and checks that each is found
//	chaos coverage               prints the statements that simulated runs and drills never reach
//	chaos cluster                injects faults into real processes
//	chaos version                prints the version and the commit
//
// docs/chaos/commands.md lists its flags and exit codes.
package main

//go:generate go test . ../../trials -run ^TestReference -update

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockd/internal/harness/campaign"
	"lockd/internal/product/commandline"
)

func main() {
	debug.SetGCPercent(gcPercent(1))
	os.Exit(execute(os.Args[1:]))
}

// rootCommand is chaos with all its commands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "chaos",
		Short: "Simulate the lock service under faults, and check every run",
		Example: `chaos exhibit redlock     # see a lock design break, and lockd hold
chaos run --seeds 100     # simulate 100 clusters under faults
chaos replay 17 --trace   # repeat one of them, as a timeline`,
		Long: `Simulate the lock service under faults, and check every run. A seed determines one run with all its faults, so
every failure can be repeated.

` + exitCodesHelp,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetFlagErrorFunc(explainFlag)
	root.SetOut(stdout())
	root.SetErr(stderr())
	root.CompletionOptions.DisableDefaultCmd = true
	addVersion(root)
	commandline.UseHelp(root)
	commandline.AddGroup(root, "Commands for simulated runs",
		runCommand(), replayCommand(), explainCommand(), shrinkCommand(), profilesCommand(), exhibitCommand(), testCommand())
	commandline.AddGroup(root, "Commands for real systems", tryCommand(), clusterCommand(), checkCommand())
	commandline.AddGroup(root, "Commands for developers of lockd", exploreCommand(), mutantsCommand(), coverageCommand())
	commandline.RefuseUnknownHelpTopics(root, fmt.Errorf)
	addProgressAndVerdicts(root)
	return root
}

func explainFlag(_ *cobra.Command, err error) error {
	if invalid, is := errors.AsType[*pflag.InvalidValueError](err); is && invalid.GetFlag().Value.Type() == "duration" {
		if advice := commandline.InHours(invalid.GetValue()); advice != nil {
			return fmt.Errorf("--%s %s: %w", invalid.GetFlag().Name, invalid.GetValue(), advice)
		}
	}
	return err
}

// execute runs the command line and returns the exit code.
func execute(arguments []string) int {
	root := rootCommand()
	root.SetArgs(arguments)
	err := root.Execute()
	var code exit
	switch {
	case err == nil:
		return campaign.ExitPass
	case errors.As(err, &code):
		return int(code)
	}
	warn("%v", err)
	return codeOfError(err)
}
