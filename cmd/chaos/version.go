package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"lockd/internal/harness/campaign"
	"lockd/internal/product/commandline"
)

// addVersion adds the command version and the flag --version. Both warn if the commit does not identify the sources,
// because a seed gives the same run only with the same sources.
func addVersion(root *cobra.Command) {
	warnIfInexact := func(command *cobra.Command, _ []string) {
		if build := campaign.ThisBuild(); !build.Exact() {
			fmt.Fprintf(command.ErrOrStderr(), "chaos: the commit is %s; for an exact one, "+
				"build or run with -buildvcs=true in a clone without changes\n", build.Commit)
		}
	}
	commandline.AddVersion(root, "v").PostRun = warnIfInexact
	root.PostRun = func(_ *cobra.Command, arguments []string) {
		if root.Flags().Changed(commandline.VersionFlag) {
			warnIfInexact(root, arguments)
		}
	}
}
