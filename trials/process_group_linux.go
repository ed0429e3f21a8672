package trials

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// groupRuns tells whether any process of a process group still runs. A process that has exited, and only waits to be
// reaped by its parent, does not.
func groupRuns(group int) bool {
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // it exited meanwhile
		}
		// pid (name) state ppid pgrp …, and a name may contain anything
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if fields[2] == strconv.Itoa(group) && fields[0] != "Z" && fields[0] != "X" {
			return true
		}
	}
	return false
}
