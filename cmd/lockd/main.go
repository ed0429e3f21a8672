package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/grpclog"

	"lockd/cmd/lockd/internal/access"
	"lockd/cmd/lockd/internal/exit"
	"lockd/cmd/lockd/internal/member"
	"lockd/cmd/lockd/internal/output"
	"lockd/cmd/lockd/internal/serve"
	"lockd/cmd/lockd/internal/settings"
	"lockd/cmd/lockd/internal/setup"
	"lockd/cmd/lockd/internal/status"
	"lockd/cmd/lockd/internal/supervise"
	"lockd/cmd/lockd/internal/syntax"
	"lockd/internal/commandline"
	"lockd/internal/sys/secret"
)

func main() {
	if supervise.RunWatchdog(os.Args) {
		return
	}
	// gRPC logs straight to stderr, which could block a member, and it logs each client that hangs up.
	if os.Getenv("GRPC_GO_LOG_SEVERITY_LEVEL") == "" {
		grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	}
	os.Exit(run(os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}

// run is the whole program, except that it returns the exit code.
func run(arguments, environment []string, out, errors io.Writer) int {
	root := newRoot(environment)
	root.SetArgs(arguments)
	root.SetOut(out)
	root.SetErr(errors)
	own := serve.Invocation{Arguments: arguments, Environment: environment, NewRoot: newRoot}
	root.SetContext(serve.WithInvocation(context.Background(), own))
	err := root.Execute()
	code := exit.Code(err)
	if _, quiet := err.(exit.Quiet); err != nil && !quiet {
		command, _, _ := root.Find(arguments) // the root, if the arguments name no command
		err = withoutSecrets(cmp.Or(missingDashes(command, arguments), err), command, arguments)
		output.Say(command, exit.Sentence(err))
	}
	return code
}

// withoutSecrets replaces a usage error that quotes an argument in which there is a secret. The parsers of flags and
// arguments quote what they refuse, and also parts of it, so nothing of that error is kept.
func withoutSecrets(err error, command *cobra.Command, arguments []string) error {
	var accepted []string // package settings has checked these; the digest of --confirm only looks like a secret
	command.Flags().Visit(func(flag *pflag.Flag) { accepted = append(accepted, flag.Value.String()) })
	for i, argument := range arguments {
		_, value, _ := strings.Cut(argument, "=") // of --flag=value, or of ID=HOST:PORT
		for _, text := range []string{argument, value} {
			quoted := strings.Trim(strconv.Quote(text), `"`)
			isShown := strings.Contains(err.Error(), text) || strings.Contains(err.Error(), quoted)
			if isShown && exit.Code(err) == exit.Usage && !slices.Contains(accepted, text) && secret.In(text) {
				return secret.Check(fmt.Sprint("argument ", i+1), text)
			}
		}
	}
	return err
}

func newRoot(environment []string) *cobra.Command {
	root := &cobra.Command{
		Use:   "lockd",
		Short: "A lock service whose grants carry fencing tokens",
		Example: `lockd dev                           # starts a cluster on this machine
lockd lock app/demo -- echo hello   # in a second terminal`,
		Long: `A lock service whose grants carry fencing tokens. Each token is higher than all earlier ones, so a resource that
compares tokens can refuse a client that has lost its lock.

Each setting is a flag (--peer-listen), an environment variable (LOCKD_PEER_LISTEN), and a key (peer-listen) in the YAML
file that --config names. A flag overrides a variable, and a variable overrides the file.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          syntax.RefuseUnknownCommand,
		PersistentPreRunE: func(command *cobra.Command, _ []string) error {
			return cmp.Or(settings.Apply(command, environment), skipNeedlessHook(command, environment))
		},
	}
	commandline.AddVersion(root, "V").Args = syntax.Takes()
	commandline.UseHelp(root)
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(syntax.ExplainFlag)
	root.PersistentFlags().String(settings.Config, "", "read settings from this YAML `file`")
	commandline.AddGroup(root, "Commands for users", serve.NewDev(), newLock(environment),
		newAcquire(), newRelease(), newRenew(), newCheck(), newShow(), newList(), newHistory(), newWatch(), newSessions(),
		newTop(), newUI())
	commandline.AddGroup(root, "Commands for operators",
		newRevoke(), serve.NewCommand(), newInit(), status.NewCommand(), status.NewTransferLeader(), member.NewCommand(),
		newSnapshot(), newRecover(), access.NewCommand())
	commandline.AddGroup(root, "Commands for installation", setup.NewCommand(), setup.NewCert())
	root.AddCommand(newExitCodes())
	commandline.RefuseUnknownHelpTopics(root, exit.UsageError)
	return root
}

// newExitCodes is a topic of lockd help: a command that can't be run.
func newExitCodes() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "What the exit codes mean", Long: exit.Help}
}
