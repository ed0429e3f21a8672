package memory

import (
	"fmt"
	"math"
	"os"
	"syscall"
)

// resourceLimit returns how much memory the limits on data and on address space leave to the process.
func resourceLimit() uint64 {
	var data, space syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &data) != nil || syscall.Getrlimit(syscall.RLIMIT_AS, &space) != nil {
		return math.MaxUint64
	}
	// Go's runtime reserves much address space at its start that it never uses.
	var pages uint64
	if sizes, err := os.ReadFile("/proc/self/statm"); err == nil {
		_, _ = fmt.Sscan(string(sizes), &pages)
	}
	return min(data.Cur, space.Cur-min(space.Cur-1, pages*uint64(os.Getpagesize())))
}
