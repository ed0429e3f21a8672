package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"lockd/linearizability"
)

// searchSteps is far more than histories of this size need.
const searchSteps = 1_000_000

// rightResult follows from what was seen to happen, and from what the service promises. The files play no part in it.
func rightResult(seen handover, promises header) linearizability.Result {
	switch {
	case seen == withinLease:
		return linearizability.Fail
	case seen == afterLease && !promises.AllRenewals:
		return linearizability.Undecided
	}
	return linearizability.Pass
}

// judge prints the verdict on the files of one history, and returns an error if that is not the right one.
func judge(name string, paths []string, seen handover, promises header) error {
	var files []*linearizability.File
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		files = append(files, &linearizability.File{Name: filepath.Base(path), Content: bytes.NewReader(content)})
	}
	history, err := linearizability.Load(0, files...)
	if err != nil {
		return err
	}
	verdict := linearizability.Judge(history, searchSteps)
	fmt.Printf("%s: %v: %d operations, %d grants; the waiter got the lock %s\n",
		name, verdict.Result, len(history.Operations), history.Grants(), seen)
	message := verdict.Open
	if verdict.Violation != nil {
		message = verdict.Violation.Message
	}
	if message != "" {
		fmt.Println("    " + strings.ReplaceAll(message, "\n", "\n    "))
	}
	if right := rightResult(seen, promises); verdict.Result != right {
		return fmt.Errorf("the verdict is %v, but %v is right", verdict.Result, right)
	}
	return nil
}
