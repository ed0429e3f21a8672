// Package explore visits every state that a small cluster can reach within bounds, and finds the shortest path to one
// that violates an invariant.
//
//	bounds := explore.Bounds{Nodes: 3, Depth: 100, Terms: 4, Proposals: 1, Timeouts: 4}
//	report, err := explore.Explore(bounds, time.Minute)
//
// The simulator draws at random: it runs for long, with everything that a service has, and sees one order of events of
// many. Nothing is drawn here. There are three nodes, a few terms and a command or two, and everything that can happen
// to them happens, in every order. The explorer has no model of Raft. It explores package raft itself: each action
// steps a real node and drains it. Bugs of protocols need few members and few events; what makes them hard to find is
// the order.
//
// # States and actions
//
// A state (world.go) is the members, each with its disk (member.go), the messages in flight, and a history (history.go)
// of who led which term and what was chosen. The history must not be contradicted even when all members have forgotten
// it. An action (action.go) happens to one member: a message arrives, the disk finishes a record, a timeout expires, a
// leader notices that it has heard nobody, a command or another membership is proposed, power is lost and returns.
// Another kind of action, such as a read, needs a word in that list, a case in member.step and a bound.
//
// The search (search.go) goes level by level, so that the violation it finds first takes the fewest actions. It is
// shown as a transcript like those in raft/testdata. For that the same actions are played again on nodes that know
// nothing of the search. If they do not end in the same violation, the explorer reports that it is broken itself.
//
// # Invariants
//
// The properties of Raft figure 3, and what this implementation promises beside them (judge.go), must hold in every
// state, whatever the nodes assert of themselves. Leader completeness looks ahead: a leader must have all that was
// chosen, and no member may lack any of it that could be elected by what is on the disks of a majority. In Raft that
// always holds (§5.4.3: a candidate as up to date as a majority is as up to date as one member that acknowledged the
// entry), and a bug shows an election earlier. Figure 8 of the paper is found at (c), when the entry is taken for
// chosen, and not at (d), when it is overwritten.
//
// Memberships change on the way, and each member counts votes by the last membership in its own log. So do the judges:
// the membership in a candidate's log decides whether it would be elected. What was chosen must be on the disks of a
// quorum of the voters by whom it was counted, and of both halves if their membership was joint. A change removes
// voters, the leader perhaps among them. The bug of 2015 in changes of single servers takes two leaders, each with a
// change that the other has not heard of: four nodes, three terms and twenty-six actions.
//
// # Why there are so few states
//
// Members, messages and histories are numbered (catalogue.go), so a state is a handful of numbers. What a node does is
// a pure function of its state and the input, so each transition is computed once and looked up afterwards. Two million
// states are made of eleven thousand members, as in the local model checking of Guerraoui and Yabandeh (NSDI 2011). The
// following rules make states fewer. Each says what is lost by it.
//
// Symmetry. No decision of a node compares IDs, so two states are one if they become equal when the members are
// renamed. The fingerprint of a state is the lowest of those under all renamings. Nothing is lost, and a test compares
// with a search that does not fold. (A transfer to the member with most of the log chooses by ID among equals;
// transfers are not explored. A leader that was removed chooses in the same way. Its message never arrives: it steps
// down when it has waited long enough, whichever member it chose.)
//
// Time. The clocks of different members are independent: each stands still except in actions that let its time pass. A
// heartbeat is a nanosecond, an election timeout is longer than all heartbeats together, and no timeout is randomised.
// A node compares times with these spans only, so all that its clock says is which of them have passed, and that is in
// the state. Lost are the states in between: a follower that no longer protects its leader but does not campaign yet,
// and so a restarted voter that votes again before it would campaign. Cluster time decides nothing in a node. Entries
// travel and are stored without it, and the simulator checks that it never falls.
//
// Pre-votes. The number of a pre-vote only says whether a message belongs to the present one (pre_vote.go).
//
// Loss needs no action: a message that never arrives was lost. The bound Late keeps messages from arriving ever later:
// when time passes for any member, at most Late messages and unfinished records stay in flight. With Late 0 the network
// delivers or loses each message before anything falls due, in any order. Lost are messages that arrive after a
// timeout, or another action that lets time pass, which came after their sending. Each step of Late brings back more of
// them.
//
// Silent steps. An input that changes nothing and sends nothing is skipped: without that message less can happen, not
// more.
//
// Disks finish at once when no crash is left. While one is left, each record takes an action of its own, and a crash
// takes away the records that had none. Lost is the slow disk without a crash: a record that is finished later is like
// a message that arrives later, except for the leader's own.
//
// A node drains after each input, and is back at once after a crash. A node that is down for long is one whose timeout
// does not expire and that no message reaches. Lost are several inputs before one drain.
//
// Bounds that can't be reached within the depth are not part of a state.
//
// # What is left out
//
// The lock machine: it has one member and no messages, and every order of a few of its commands is a test of its own
// (lockfsm/orders_test.go).
//
// Snapshots and their chunks, reads, and what a restarted voter asks its leader instead of waiting for its own timeout;
// learners, and so members that are added; transfers, hints of the transport (Closed, Unreachable), and more than one
// command in an Append.
//
// Everything that needs more nodes, terms or commands than the bounds allow: exhausting them proves nothing beyond.
//
// A state is known by 64 bits. Among ten million states, the odds that two of them were taken for one are one in four
// hundred thousand.
package explore
