package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"lockd/internal/harness/campaign"
	"lockd/internal/product/release"
)

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version, the commit and the version of Go",
		Args:  cobra.NoArgs,
		Run: func(command *cobra.Command, _ []string) {
			fmt.Fprintln(command.OutOrStdout(), version(campaign.ThisBuild()))
		},
	}
}

// version names the release and the build. If the build's sources are not known, it says how to get an exact commit.
func version(build campaign.Build) string {
	text := "chaos " + release.Version + ", " + build.String()
	if build.Exact() {
		return text
	}
	return text + "\nFor an exact commit, build or run with -buildvcs=true in a clone without changes."
}
