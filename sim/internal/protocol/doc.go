// Package protocol is an executable specification of one Raft node. For each input it says which role, term and commit
// index the node must have afterwards, and which messages, records and reads it must put out.
//
// Raft repairs most mistakes by repeating itself, so a wrong field in a reply or a window that does not shrink rarely
// breaks a guarantee within one run. Here such a mistake shows in the step in which it is made. The price is that a
// change of the protocol has to be made twice, and that a mistake in the design is in both places. The oracles of
// packages consensus and conduct, which know only what must be achieved, watch the same runs and are there for that.
//
// The specification has no log of its own, and reads the node's. It also takes the node's word for when its election
// timer expires and for what it has measured, which package conduct checks.
//
// The driver must drain the node after each input, and call Checker.Check with both.
package protocol
