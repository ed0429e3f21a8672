// Package poller reads and writes many connections, each of which has little traffic.
//
// A connection with goroutines of its own costs four system calls and two context switches for each request: a read,
// another read that finds nothing, a write, and its share of the polling. In a virtual machine that is most of a
// request's cost. Here one goroutine reads for all connections. An epoll set tells which of them have data; Go polls
// the set's own descriptor, so no thread waits in it. An io_uring then reads all of them in one call, and writes to
// many connections in one call too.
//
// Where io_uring is forbidden, each read and write is a call of its own. Each connection has goroutines of its own on
// other systems than Linux, if it is not a TCP connection, and under the race detector, which can't see what the kernel
// does.
package poller
