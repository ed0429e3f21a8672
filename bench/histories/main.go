// Histories records the clients of real lock services, with and without faults, and judges what they have written. It
// fails unless each verdict is the right one for what has happened. README.md has the results.
//
//	go run ./histories [--only etcd,redis] [--out DIRECTORY]
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"lockd/bench/internal/servers"
)

func main() {
	run := runTargets
	if os.Getenv(clientVariable) != "" {
		run = runClient
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "histories:", err)
		os.Exit(1)
	}
}

func runTargets(ctx context.Context) error {
	only := flag.String("only", targetNames(), "the `services` to record")
	out := flag.String("out", "", "keep the histories in this `directory`, as SERVICE-SCENARIO/client-N.jsonl")
	flag.Parse()
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: choose services with --only", flag.Arg(0))
	}
	var chosen []target
	for name := range strings.SplitSeq(*only, ",") {
		t, err := findTarget(name)
		if err != nil {
			return err
		}
		chosen = append(chosen, t)
	}
	var errs []error
	for _, t := range chosen {
		err := runTarget(ctx, t, *out)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if missing, ok := errors.AsType[servers.NotInstalledError](err); ok {
			fmt.Fprintf(os.Stderr, "SKIPPED %s: %v\n", t.name, missing)
		} else {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// runTarget records and judges all scenarios on one set of servers.
func runTarget(ctx context.Context, t target, out string) error {
	scratch, err := os.MkdirTemp("", "histories")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	running, err := t.start(ctx, scratch)
	if err != nil {
		return err
	}
	defer running.Stop()
	fmt.Printf("== %s: %s\n", t.name, running.Version)
	var wrong []error
	for _, s := range scenarios(t) {
		name := t.name + "-" + s.name
		files, err := s.record(ctx, t, running, filepath.Join(cmp.Or(out, scratch), name))
		if err != nil { // a lock may still be held, which would spoil the next scenario
			return errors.Join(append(wrong, fmt.Errorf("%s: %w", name, err))...)
		}
		if err := judge(name, files, s.handover, t.header); err != nil {
			wrong = append(wrong, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(wrong...)
}
