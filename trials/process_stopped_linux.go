package trials

import (
	"os"
	"strconv"
	"strings"
)

// isStopped tells whether a process is stopped by a signal.
func isStopped(pid int) bool {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return false // it has exited
	}
	// pid (name) state …, and a name may contain anything
	_, rest, _ := strings.Cut(string(stat[strings.LastIndexByte(string(stat), ')'):]), " ")
	return strings.HasPrefix(rest, "T")
}
