// Package bare runs Raft nodes by themselves: without a lock service, encodings or files. Such a run costs little, so
// it can be dense. Limits are tiny, logs and snapshots are damaged and members come and go all the time, and states
// that take a whole cluster hours to reach come about in milliseconds.
//
// Each node is drained after each input. The oracles of packages consensus and conduct watch, except that of a stable
// leader, and caller.go checks what a node returns to its caller.
//
// Clocks count whole ticks, of which a heartbeat interval has a few. So it often happens that two times are equal, and
// both sides of a bound are tried.
package bare
