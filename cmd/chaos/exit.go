package main

import (
	"fmt"

	"lockd/internal/harness/exitcode"
)

const exitCodesHelp = `Exit codes:
   0  pass
   1  safety was violated
   2  no progress after the faults had stopped, or a world does not end
   3  one seed gave two different runs
   4  nothing can be concluded, or the command was cancelled
  64  a flag or an argument is wrong
  70  the simulator itself failed, or a report can't be written
If several apply, the first of 1, 3, 2, 70, 4 counts.`

// exit is an error that ends the program with a code. The command has printed all there is to say.
type exit int

func (e exit) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// harnessError is a failure of chaos itself, and not of what it tests.
type harnessError struct{ error }

func (h harnessError) Unwrap() error { return h.error }

// exitWith ends the program with a code; there is no error if it is that of a pass.
func exitWith(code int) error {
	if code == exitcode.Pass {
		return nil
	}
	return exit(code)
}

// exitWithWorst ends the program with the code that matters most.
func exitWithWorst(codes ...int) error { return exitWith(exitcode.Worst(codes)) }
