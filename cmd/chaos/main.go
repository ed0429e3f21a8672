// Chaos runs the lock service in simulated worlds, one for each seed, and judges every run.
//
//	chaos run --seeds 1000       runs worlds, and says which judge fired in which
//	chaos replay --seed 17       the same run again, as a timeline
//	chaos shrink --seed 17       the fewest faults that still make the same judge fire, as a file that replay takes
//	chaos check FILE             judges a recorded history, of any lock service
//	chaos exhibit                shows how designs break that do not work
//	chaos explore                every state that a few nodes can reach within bounds
//	chaos profiles               which sorts of worlds there are
//	chaos mutants                puts known bugs into the service, and shows that they are found
//	chaos cluster                injects faults into real processes
//	chaos version                prints the version and the commit
//
// It exits with 0 when everything passed, 1 when safety was violated, 2 when there was no progress after the
// faults had stopped, 3 when one seed gave two different runs, 4 when nothing can be concluded, 64 when it was called
// wrongly, and 70 when it failed itself. docs/chaos-commands.md is its manual.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/exitcode"
	"lockd/internal/product/plaintext"
)

func main() {
	debug.SetGCPercent(gcPercent(1))
	os.Exit(execute(os.Args[1:]))
}

// rootCommand is chaos with all its commands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "chaos",
		Short:         "Simulate the lock service under faults, and check every run",
		Long:          "Simulate the lock service under faults, and check every run.\n\n" + exitCodesHelp,
		Version:       version(campaign.ThisBuild()),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetOut(plaintext.EscapingText(os.Stdout))
	root.SetErr(stderr())
	root.SetVersionTemplate("{{.Version}}\n")
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(
		runCommand(), replayCommand(), shrinkCommand(), profilesCommand(), mutantsCommand(), checkCommand(),
		exhibitCommand(), exploreCommand(), clusterCommand(), versionCommand(),
	)
	return root
}

// execute runs the command line and returns the exit code.
func execute(arguments []string) int {
	root := rootCommand()
	root.SetArgs(arguments)
	err := root.Execute()
	var code exit
	switch {
	case err == nil:
		return exitcode.Pass
	case errors.As(err, &code):
		return int(code)
	}
	warn("%v", err)
	var broken harnessError
	if errors.As(err, &broken) {
		return exitcode.Harness
	}
	return exitcode.Usage
}

// warn prints a message that does not end the command.
func warn(format string, arguments ...any) {
	fmt.Fprintf(stderr(), "chaos: "+format+"\n", arguments...)
}

// stderr is standard error for messages, which may quote files that anybody wrote.
func stderr() io.Writer { return plaintext.EscapingText(os.Stderr) }
