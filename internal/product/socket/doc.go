// Package socket makes TCP connections cheaper to read and write for a process that answers within a millisecond and
// then waits.
//
// Go announces every system call to its scheduler, in case the call takes long. In a process that was idle this wakes
// Go's monitor thread, which then looks every 20 µs whether the call is over, until the process is idle again. A server
// that handles one request at a time spends more on this than on the request. A socket that Go polls never blocks, so
// there is nothing to monitor: here the calls are made without announcing them.
//
// That brings 1.3 times as many pairs of an acquire and a release with one client and with 64, and 1.2 times with 256:
// bench's `locks --workloads own`, with these calls and with Go's, interleaved on two cores.
package socket
