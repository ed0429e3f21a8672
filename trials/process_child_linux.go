package trials

import "syscall"

// childAttributes make the kernel kill a child, also a stopped one, when this process exits in any way. The kernel goes
// by the thread that started the child, so no goroutine of a trial may end while it is locked to its thread.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
