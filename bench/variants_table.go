package main

import (
	"errors"
	"fmt"
	"time"

	"lockd/bench/growth"
	"lockd/bench/report"
	"lockd/bench/workload"
)

// The subjects that the table refers to by name.
const (
	otherLockd      = "other"       // the servers of --against
	otherLockdAgain = "other again" // its difference from them is noise
	goClient        = "Go"
	unwatched       = "nobody"
	unruled         = "open"
	ruled           = "rules"
)

var (
	serverCPU    = report.Metric{Name: workload.CPU, Lower: true}
	pairRate     = report.Metric{Name: workload.PairsPerSecond}
	heapOfLock   = report.Metric{Name: growth.HeapOfLock, Lower: true}
	heapOfWaiter = report.Metric{Name: growth.HeapOfWaiter, Lower: true}
)

var otherTree = variant{name: otherLockd, other: true, always: true}

// comparisons are the commands that measure variants of lockd against a baseline.
var comparisons = []comparison{{
	name: "http", title: "The cost of HTTP",
	choices:  choices{subjects: append(names{goClient}, routeNames()...), duration: 5 * time.Second, clients: 256},
	variants: []variant{{name: "lockd", always: true}, otherTree},
	contests: []contest{httpContest},
}, {
	name: "watch", title: "The cost of watchers",
	choices: choices{clients: 64}, check: checkWatchedLocks,
	variants: []variant{ // each has a cluster of its own, so that watchers which have just left cost no other
		{name: unwatched, always: true}, {name: "idle"}, {name: "busy"}, {name: "stalled"}, otherTree,
	},
	contests: []contest{watchContest},
}, {
	name: "access", title: "The cost of access rules",
	choices: choices{clients: 256},
	variants: []variant{
		{name: unruled, always: true, settings: "defaults, without access rules"},
		{name: "open-again", settings: "a second cluster without rules, so its difference from `open` is noise"},
		{name: ruled, configure: withRulesAndJWTs, settings: fmt.Sprintf("%d rules and as many quotas, one for each "+
			"team. The JWTs are like those of Kubernetes service accounts (RS256, more than 1,000 bytes)", teams)},
		{name: "open-jwt", configure: withJWTs, settings: "no rules, but the clients send their JWTs. The servers " +
			"ignore them, so this is the cost of carrying them"},
		otherTree,
	},
	contests: []contest{
		accessContest("access-go", nil, shortTurns(teamsOverGo),
			"Each Go client has its own connection and its own JWT, which it shows once."),
		accessContest("access-python", librarySizes, teamsOverLibrary(pythonClient),
			"The Python client, with a thread for each caller. "+aboutOneProcess),
		accessContest("access-typescript", librarySizes, teamsOverLibrary(typeScriptClient),
			"The TypeScript client. "+aboutOneProcess),
		accessContest("access-http", nil, shortTurns(teamsOverHTTP),
			"Clients without a library call `/v2/hold` at the leader. Each has its own connection, and sends its own "+
				"JWT with each request. The server recognizes it as that of the connection's last request, which it "+
				"often can't behind a proxy."),
	},
}, {
	name: "change", title: "The cost of a change", // all servers get the client of this tree
	choices: choices{duration: time.Second, clients: 64}, check: checkAgainst,
	variants: []variant{{name: "lockd", explained: true}, otherTree, {name: otherLockdAgain, other: true}},
	contests: []contest{
		changeContest("own", ownLock, "Each client acquires and releases its own lock."),
		changeContest("queue", oneLock, "All clients acquire and release one lock."),
		heapContest,
	},
}}

var httpContest = contest{
	name: "http", counts: "clients", measure: measureRoutes,
	about: "Each client acquires and releases its own lock in a closed loop, over its own connection to a cluster " +
		"of three members. The HTTP clients use `net/http`, and send all calls to the leader or to one follower. " +
		"With `/v2/hold` a pair takes two calls, because the release asks for the next ticket, and with " +
		"`/v1/hold` it takes three. Each call carries one lock. Every answer must have the expected " +
		"state, and the tokens of a lock must rise.",
	metrics: []report.Metric{serverCPU, {Name: workload.LeaderCPU, Lower: true}, pairRate},
	quotients: []quotient{
		costOver(goClient).of(routeNames()...).withoutColumn(), // the table's last column shows it
		rateOver(goClient).of(routeNames()...),
	},
	targets: []target{{"v2-leader", costOver(goClient), 3}},
}

var watchContest = contest{
	name: "watch", counts: "clients", measure: interleaved(watchedPairs),
	about: fmt.Sprintf("The clients acquire and release %d locks in a closed loop, each its own share in turn. With "+
		"`busy` each of these locks has a watcher, and with `idle` as many watch locks that nobody uses. Each "+
		"watcher has its own gRPC connection, and the members have equal shares of them. With `stalled` each member "+
		"has a watcher of all locks that has stopped reading. The watchers run on the same machine, so they lower "+
		"the pairs a second by their own work, too.", watchedLocks),
	metrics:   []report.Metric{serverCPU, pairRate, {Name: workload.P99, Lower: true}},
	quotients: []quotient{costOver(unwatched), rateOver(unwatched), costOver(otherLockd).of(unwatched).withoutColumn()},
	targets: []target{
		{unwatched, costOver(otherLockd), 1.03}, // what events cost while nobody watches
		{"idle", costOver(unwatched), 1.10},
		{"busy", costOver(unwatched), 1.10},
		{"stalled", costOver(unwatched), 1.10},
	},
}

const aboutOneProcess = "The callers share one process and one JWT, which is in each request."

// A library puts the calls of many callers into one request, so that they share the cost of the JWT. A single caller
// bears all of it.
var librarySizes = []int{1, manyCallers}

func accessContest(name string, sizes []int, measure method, about string) contest {
	return contest{
		name: name, counts: "callers", sizes: sizes, measure: measure,
		about: about + " Each caller acquires and releases its own lock in a closed loop, without TLS. " +
			aboutShortTurns,
		metrics:   []report.Metric{serverCPU, pairRate},
		quotients: []quotient{costOver(unruled), rateOver(unruled)},
		targets:   []target{{ruled, costOver(unruled), 1.05}, {ruled, rateOver(unruled), 0.95}},
	}
}

func changeContest(name string, lock func(caller int, name string) string, about string) contest {
	return contest{
		name: name, counts: "clients", measure: shortTurns(sessionsOn(goSessions, lock)),
		about:     about + " " + aboutShortTurns,
		metrics:   []report.Metric{serverCPU, pairRate},
		quotients: []quotient{over(serverCPU, otherLockd), over(pairRate, otherLockd)},
	}
}

var heapContest = contest{
	name: "heap", counts: "of", measure: alone("the average member", growth.Heap),
	about: fmt.Sprintf("By how much the live heap grows with %d held locks, and then with %d waiters. This includes "+
		"their sessions, log entries, events and open calls.", growth.HeapLocks, growth.HeapWaiters),
	metrics:   []report.Metric{heapOfLock, heapOfWaiter},
	quotients: []quotient{over(heapOfLock, otherLockd), over(heapOfWaiter, otherLockd)},
}

func checkAgainst(o *options) error {
	if o.against == "" {
		return errors.New("change: name the binary or source tree of the earlier commit with --against")
	}
	return nil
}
