package supervise

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// adoptOrphans makes the children of processes that exit before them ours, so that they can be found and waited for.
func adoptOrphans() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("become the reaper of orphans: %w", err)
	}
	return nil
}

// leaderAttributes let the kernel kill the command when its watchdog is killed.
func leaderAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// hasOrphans is false: a process that loses its parent becomes our child.
func (*processTree) hasOrphans() bool { return false }

// ownsGroup says whether the group's number is still the tree's. The system gives it to no other group for as long as a
// process is in the group, even one that has exited, and a child of ours stays there until we reap it.
func (t *processTree) ownsGroup() bool {
	for t.ended {
		if changed, exists := t.reapOne(-t.leader); !changed {
			return exists
		}
	}
	return true
}

// children are our own and adopted ones. The kernel may leave one out while others exit: asking again at each ending
// finds all.
func children() (processes []int) {
	lists, err := filepath.Glob("/proc/self/task/*/children")
	if err != nil {
		panic("supervise: the pattern is well-formed: " + err.Error())
	}
	for _, list := range lists {
		text, err := os.ReadFile(list)
		if err != nil {
			continue // the thread has exited
		}
		for field := range strings.FieldsSeq(string(text)) {
			if process, err := strconv.Atoi(field); err == nil {
				processes = append(processes, process)
			}
		}
	}
	return processes
}

// ownProgram is the file that this process runs, even if another version of it has been installed meanwhile.
func ownProgram() string {
	const running = "/proc/self/exe"
	if _, err := os.Stat(running); err != nil {
		return os.Args[0]
	}
	return running
}

// setWatchdogName gives a watchdog its name in the list of processes, in place of that of ownProgram.
func setWatchdogName() { _ = os.WriteFile("/proc/self/comm", []byte(WatchdogName), 0) }
