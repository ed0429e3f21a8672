package main

import (
	"io"
	"runtime/debug"

	"github.com/spf13/cobra"

	"lockd/internal/product/release"
)

type version struct {
	Release  string `json:"release"`
	Version  string `json:"version"` // of the module, as the Go toolchain has stamped it
	Revision string `json:"revision,omitempty"`
	Go       string `json:"go"`
}

func newVersion() *cobra.Command {
	command := &cobra.Command{Use: "version", Short: "Print the version", Args: takes()}
	printer := newPrinter(command)
	command.RunE = func(*cobra.Command, []string) error {
		v := builtVersion()
		return printer.print(v, v.text)
	}
	return command
}

func (v version) text(out io.Writer) {
	row(out, "lockd", v.Release, dash(v.Revision), v.Go, v.Version)
}

func builtVersion() version {
	built, known := debug.ReadBuildInfo()
	if !known {
		return version{Release: release.Version, Version: "unknown"}
	}
	v := version{Release: release.Version, Version: built.Main.Version, Go: built.GoVersion}
	for _, setting := range built.Settings {
		if setting.Key == "vcs.revision" {
			v.Revision = setting.Value
		}
	}
	return v
}
