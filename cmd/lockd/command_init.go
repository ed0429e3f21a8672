package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockd/client"
)

type initialized struct {
	LastToken number `json:"last_token"` // all later tokens are higher
}

func newInit() *cobra.Command {
	command := &cobra.Command{
		Use: "init", Short: "Bootstrap a cluster whose members wait with --await-init", Args: takes(),
		Example: "lockd init --config lockd-cluster/admin/lockd.yaml",
		Long: `Bootstrap a cluster whose initial members were started with --await-init, and wait until it has a leader. All
initial members must be running, with empty data directories. The command keeps trying for --timeout. If it times out
while all members are running, they may still finish the bootstrap afterwards.

If the cluster exists already, the command succeeds and changes nothing. It does not recover a cluster that has lost
its majority: see lockd recover.`,
	}
	above, printer, servers := addAboveFlag(command.Flags()), newPrinter(command), newServerFlags(command)
	command.RunE = func(*cobra.Command, []string) error {
		return servers.ask(func(ctx context.Context, reached *client.Client) error {
			last, err := reached.Init(ctx, uint64(*above))
			if err != nil {
				return err
			}
			if last < uint64(*above) {
				warn(command, fmt.Sprintf("--above had no effect, because the cluster existed already; its last token is %d", last))
			}
			return printer.print(initialized{number(last)}, func(table io.Writer) { row(table, "the cluster is formed") })
		})
	}
	return command
}
