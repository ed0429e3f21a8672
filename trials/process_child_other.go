//go:build !linux

package trials

import "syscall"

// childAttributes are the defaults: here a child outlives a trial that is killed.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
