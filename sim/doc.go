// Package sim runs the lock service in a deterministic simulation, and checks every run.
//
// A run is a function of its seed. A few servers form a cluster; they crash, pause and lose their network. A few
// clients acquire locks, write to a shared resource while they hold them, and are paused or killed while they do.
// Everything that the product decides is the product's own code:
//
//	server.Server      the Raft node, the lock machine and the calls in flight
//	wal over sim/disk  the log, and its recovery after a crash
//	client/session     each client
//	wire               the encoding of every message
//
// The simulation supplies the rest: true time, message delays and losses, crashes, and what the clients want.
//
// # How a run goes
//
// One agenda holds all future events by true time. Events of the same instant are handled in an
// order drawn from the seed. Each server and client reads a monotonic clock of its own that starts at any
// value, runs fast or slow, and may jump, alternate between rates, or stop. A server handles a drawn number of inputs
// before it is drained. Its disk works in parallel: a record is durable when an event says so, and a
// crash may fall between any two disk operations.
//
// Faults come for Config.Duration. Then a drawn majority heals while the other servers stay broken
// (nemesis_heal.go). From then on every client must be served, and each of its workers must be granted one more lock.
//
// # Where to look
//
// The simulation has layers, and the lower ones know no lock types:
//
//	internal/environment  true time and events, clocks, the network, disks, accidents and partitions
//	internal/consensus    the oracles for consensus and durability
//	internal/conduct      the oracles for Raft's time bounds, reasons and status
//	internal/bare         Raft nodes by themselves, under dense faults: the profile "raft"
//	internal/drill        drives a log on a spare disk through errors and damage
//	internal/cluster      Raft members: their processes, their logs, and the faults of both
//	internal/rafttrace    records what a member does, when a run is replayed for people
//
// This package is the lock service on top of them, and internal/oracle has its oracles:
//
//	world…     the run itself: events in order, the verdict, the trace
//	member…    the lock service on a member: versions, messages and calls
//	client…    a client: its session, its workers, the history of its calls; clients without a library or with bugs
//	operator…  queries, impossible requests and revocations
//	watcher…   follows the events of locks, and asks for their histories
//	knobs…     what a seed draws once for a run: tuning, load, enabled faults; one function for each profile
//	nemesis…   plans the attacks, and ends them
//	fault_…    what each kind of attack does, and whom it hits
//	trace…     records calls, beliefs and grants (internal/harness/trace)
//
// # Faults
//
// Package schedule lists the faults. Attacks come at instants of their own. Accidents befall things that happen
// anyway, such as a message or an election. Each fault draws from a stream named by its kind, its place and its
// number, so removing one fault changes no other draw. A run enables only some kinds of faults (swarm testing): that
// finds more than any single good configuration. The faults of a run can be recorded as a schedule, and a run that
// follows the schedule has the same hash.
//
// The faults stay within what the protocol promises to survive. Durable data is destroyed on a minority of the servers
// at most. The error of a clock is measured, and relaxes two checks by exactly that much (internal/oracle). The
// profiles whose names begin with "beyond" exceed the promises. There the service must refuse to serve rather than
// answer wrongly. Only reads by lease, which rest on clocks alone, may be stale there, and the oracles must notice.
//
// # Profiles
//
// Some profiles change more than rates and chances. In "recovered" another cluster ran first and lost all its servers
// but one; this run continues from what that server's disk tells (world_recovered.go). In "reinstalled" another cluster
// ran first and was wiped, while its clients keep their sessions (world_reinstalled.go). In "versions" the members run
// binaries of different versions, which are replaced during the run, also by older ones (fault_upgrade.go). In "far"
// the members are in different regions and their disks are slow without being broken (knobs_distance.go): nothing is
// wrong there, so a leader that does as well as any other member must keep its post (internal/consensus).
// In "limits" a client fills the state (client_hoarder.go), and in "rollbacks" a disk is replaced by an old copy
// (fault_rollback.go). "Delayed" is "recovered" with grants held back for the old leases. In "bulk" one session gives
// back more locks than its request window has numbers (client_bulk.go). In "retuned" members restart with other
// election timeouts (knobs_timeouts.go). In "orchestrated" the members begin with empty disks, and bootstrap or join
// the cluster by the product's own handshakes (member_formation.go), while their disks are emptied (orchestrator.go).
// In "quiet" and "long" one fault comes at a time, and in "crowded" the members' limits are tiny (knobs_varied.go).
// In "repair" members restart with damaged files while they hear no leader (knobs_repair.go).
// "Revocations", and a share of the runs of "default" and "versions", have revocations, maximum times, watchers and
// wrong wall clocks, and clients that don't understand revocations beside those that do (knobs_revocation.go).
// In "access" the members get access rules, each client has an identity (member_access.go), and an intruder uses the
// numbers of the others (client_intruder.go). In "shapes" clients also take seats, shared locks and sets, on the same
// names (knobs_shapes.go, client_set.go).
//
// # Oracles
//
// Each oracle states one promise that must hold in every run. They are checked from several sides:
//
//   - The packages internal/consensus and internal/conduct observe the members from outside, and track what each disk
//     must hold.
//   - A reference model (internal/harness/lockmodel) executes each committed entry, and internal/oracle compares the
//     lock machine, each answer and each event with it.
//   - Clients are checked by what they believe at instants of true time, the resource by the order of its tokens, and
//     sessions by the true time that they were given.
//   - After the run, package linearizability checks the history of the clients' calls (client_history.go). It knows
//     nothing about servers.
//   - A failed assertion in the product fails the run, too. So does a run in which no lock was granted.
//
// Probes (internal/probe) count situations that must come up in some run.
//
// The hash of a run covers every event and its bytes. Two runs of one seed have the same hash; otherwise something in
// the product depends on more than its inputs.
//
// # What is absent
//
// A server that has lost its identity stays out, and so does a server that lost its vote and waits for such a one.
// Nobody replaces them, except in the profiles "members" and "orchestrated". Only in the latter do members shake hands
// before they exchange messages.
package sim
