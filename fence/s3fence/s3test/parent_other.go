//go:build !linux

package s3test

import "os/exec"

// endWithParent does nothing here: only the test's cleanup kills the process.
func endWithParent(*exec.Cmd) {}
