// Package selfcheck keeps what a running member knows against its own next start, or against serving every client.
//
// Each check has a goroutine of its own, because it may wait for a file system, and writes its result to the member's
// [Board]. The status, the metrics and the readiness probe only read the board.
package selfcheck
