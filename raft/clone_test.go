package raft

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// filledNode returns a node in which no field is empty. Each number is 7, each flag is set, and each list has two
// elements and room for more.
func filledNode() *Node {
	n := new(Node)
	fill(reflect.ValueOf(n).Elem())
	n.config.Random = rand.NewPCG(1, 2)
	n.outbox, n.install, n.reads, n.refused = nil, nil, nil, nil // as after a drain
	return n
}

// open returns an unexported field so that it can be set.
func open(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}

func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(open(v.Field(i)))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 4))
		fill(v.Index(0))
		fill(v.Index(1))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Interface:
		if v.Type() == reflect.TypeFor[Message]() {
			m := new(Appended)
			fill(reflect.ValueOf(m).Elem())
			v.Set(reflect.ValueOf(m))
		}
	case reflect.Array: // arrays are scratch space
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("7")
	default:
		if v.CanUint() {
			v.SetUint(7)
		} else {
			v.SetInt(7)
		}
	}
}

// visit calls see for everything that a value holds, with the type and the field in which it stands.
func visit(v reflect.Value, name string, see func(v reflect.Value, name string)) {
	see(v, name)
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			visit(open(v.Field(i)), v.Type().Name()+"."+v.Type().Field(i).Name, see)
		}
	case reflect.Slice:
		for i := range v.Len() {
			visit(v.Index(i), name, see)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			visit(v.Elem(), name, see)
		}
	case reflect.Interface:
		if v.Type() == reflect.TypeFor[Message]() && !v.IsNil() {
			visit(v.Elem(), name, see)
		}
	}
}

// notInState lists the fields that AppendState leaves out, and why a node's future does not depend on them.
var notInState = map[string]string{
	"Node.config":                  "the same for all members, except ID, which is Node.id",
	"measuredLink.budget":          "only reported",
	"budget.member":                "only reported",
	"budget.bytes":                 "only reported",
	"rollback.noticed":             "only reported",
	"Node.now":                     "time",
	"Node.leaderHeard":             "time",
	"Node.randomizedTimeout":       "time",
	"Node.leasePromisedUntil":      "time",
	"Node.restartGraceUntil":       "time",
	"followerReads.due":            "time",
	"followerRead.since":           "time",
	"leaderState.askLeasesUntil":   "time",
	"leaderState.leaseAsked":       "time",
	"peer.transferBackoffUntil":    "time",
	"peer.nextResend":              "time",
	"peer.restsUntil":              "time: explorations have no RestDelay",
	"peer.unneeded":                "time: explorations have no RestDelay",
	"peer.resting":                 "time: explorations have no RestDelay",
	"peer.pausedUntil":             "time: explorations lose no message on the sender's side",
	"peer.leaseUntil":              "time",
	"Lease.Sent":                   "time",
	"LeaseReply.Sent":              "time",
	"Lease.Length":                 "time",
	"LeaseReply.Length":            "time",
	"Ping.Sent":                    "time",
	"Pong.Sent":                    "time",
	"Pong.Sync":                    "time",
	"RoundTrip.Time":               "time",
	"RoundTrip.Member":             "says whose time it is",
	"Node.timerStart":              "time",
	"removal.noCampaignUntil":      "time",
	"leaderState.clock":            "cluster time",
	"leaderState.heartbeatDue":     "time",
	"peer.heard":                   "time",
	"installation.due":             "time",
	"disk.recordStarted":           "time",
	"disk.longestLease":            "time",
	"leaderState.leaseEnds":        "time",
	"leaderState.yieldAt":          "time",
	"leaderState.settledUntil":     "time",
	"ballot.transfer":              "says how soon the next leader may hand over to a faster member, which is time",
	"measurements.lastPing":        "time, as all that was measured",
	"measuredLink.member":          "says whose time it is",
	"measuredLink.answered":        "time",
	"measuredLink.repeated":        "time",
	"Node.reason":                  "a phrase, for people",
	"peer.progressed":              "time",
	"measuredLink.sync":            "time",
	"samples.count":                "how many times there are",
	"measurements.roundTrip":       "time",
	"measurements.electionTimeout": "time",
	"measurements.electionTime":    "time",
	"transfer.due":                 "time",
	"Entry.Time":                   "cluster time",
	"Snapshot.Time":                "cluster time",
	"SnapshotPart.Time":            "cluster time",
	"Chunk.Time":                   "cluster time",
	"lostVote.nonce":               "the caller's to compare with the messages",
	"Node.attempt":                 "the caller's to compare with the messages",
	"followerReads.firstRequest":   "the caller's to compare with the messages",
	"Node.rejected":                "a count, for people",
	"Node.rejection":               "a sentence, for people",
	"Node.outbox":                  "empty in a drained node",
	"Node.install":                 "empty in a drained node",
	"Node.reads":                   "empty in a drained node",
	"Node.refused":                 "empty in a drained node",
	"log.sumIndex":                 "which snapshot the checksum is of",
	"log.sum":                      "follows from the snapshot",
	"leaderState.scratch":          "holds nothing between two steps",
	"catchUp.started":              "time",
	"sentBytes.round":              "as its time",
	"sentBytes.at":                 "time: it sizes the window, which is of one size in explorations",
	"samples.middle":               "time",
	"flow.fastest":                 "time",
	"flow.lastOnTime":              "time",
	"flow.lastHalved":              "time",
	"Envelope.Incarnation":         "of a held message, the node itself",
	"Envelope.From":                "of a held message, the node itself",
}

// Every change of a node changes the bytes. So a new field must be added to AppendState, or to the list of those that
// are left out.
func TestStateHasEveryField(t *testing.T) {
	bytes := func(n *Node) string { return string(n.AppendState(nil, sameName)) }
	mustChange(t, filledNode, func(n *Node) reflect.Value { return reflect.ValueOf(n).Elem() }, bytes)
}

// The same holds for each message. Messages of different types have different bytes.
func TestMessageBytesHaveEveryField(t *testing.T) {
	seen := map[string]Message{}
	for _, m := range Messages() {
		filled := func() Message {
			v := reflect.New(reflect.TypeOf(m).Elem())
			fill(v.Elem())
			return v.Interface().(Message)
		}
		bytes := func(m Message) string { return string(AppendMessage(nil, m, sameName)) }
		mustChange(t, filled, func(m Message) reflect.Value { return reflect.ValueOf(m).Elem() }, bytes)
		require.NotContains(t, seen, bytes(filled()))
		seen[bytes(filled())] = m
	}
}

func sameName(id ID) ID { return id }

// mustChange changes one number or flag at a time in a new value, and requires that the bytes change.
func mustChange[T any](t *testing.T, made func() T, open func(T) reflect.Value, bytes func(T) string) {
	plain := bytes(made())
	for leaf := 0; ; leaf++ {
		value, at, changed := made(), 0, ""
		visit(open(value), "", func(v reflect.Value, name string) {
			if !v.CanInt() && !v.CanUint() && v.Kind() != reflect.Bool && v.Kind() != reflect.String {
				return
			}
			if at == leaf {
				changed = name
				alter(v)
			}
			at++
		})
		if changed == "" {
			require.Positive(t, leaf)
			return
		}
		if !strings.HasPrefix(changed, "Config.") && notInState[changed] == "" {
			require.NotEqual(t, plain, bytes(value), "%s was changed, and the bytes are the same", changed)
		}
	}
}

func alter(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "1")
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	default:
		v.SetInt(v.Int() + 1)
	}
}

// sharedByClones lists what two clones may share, because it never changes.
var sharedByClones = map[string]string{
	"Config.Random":              "the source of randomness",
	"run.entries":                "a run is made anew when it grows",
	"blocks.arrays":              "entries are never overwritten, and a clone appends elsewhere",
	"Entry.Data":                 "immutable",
	"Snapshot.Data":              "immutable",
	"Membership.Members":         "immutable",
	"Membership.Former":          "immutable",
	"Membership.Learners":        "immutable",
	"assembly.data":              "received bytes are never overwritten, and a clone appends elsewhere",
	"disk.snapshot":              "immutable",
	"Envelope.Message":           "immutable",
	"measuredLink.reportedTrips": "immutable",
}

// A clone is equal to its original. A new list or pointer in the node must be added to Clone, or to the list of what
// clones share.
func TestCloneSharesNothingThatChanges(t *testing.T) {
	original := filledNode()
	clone := original.Clone()
	require.Equal(t, original, clone)
	memory := map[string]bool{}
	place := func(v reflect.Value) (string, bool) {
		if v.Kind() != reflect.Slice && v.Kind() != reflect.Pointer || v.IsNil() {
			return "", false
		}
		return fmt.Sprint(v.Pointer()), true
	}
	visit(reflect.ValueOf(original).Elem(), "", func(v reflect.Value, _ string) {
		if at, is := place(v); is {
			memory[at] = true
		}
	})
	visit(reflect.ValueOf(clone).Elem(), "", func(v reflect.Value, name string) {
		if at, is := place(v); is && memory[at] {
			require.Contains(t, sharedByClones, name, "a clone writes into its original")
		}
	})
	last := clone.log.entries.arrays[len(clone.log.entries.arrays)-1]
	require.Equal(t, len(last), cap(last), "the next entry of a clone would land in its original's array")
	require.Equal(t, len(clone.incoming.data), cap(clone.incoming.data))
}

// A leader is cloned while it replicates. The clone and the original then continue independently.
func TestACloneIsIndependent(t *testing.T) {
	s := newScenario(t, 3)
	for _, a := range s.hosts {
		a.timeout = testTimeout + 20*time.Duration(a.id)*time.Millisecond
		s.start(a)
	}
	s.run(250 * time.Millisecond)
	leader := s.host(1).node
	require.Equal(t, Leader, leader.role)
	before := string(leader.AppendState(nil, sameName))
	clone := leader.Clone()
	require.Equal(t, before, string(clone.AppendState(nil, sameName)))

	var output Output
	_, err := clone.Propose(s.now, []byte("mine"))
	require.NoError(t, err)
	clone.Drain(&output)
	clone.Step(s.now, Persisted{output.Record.Sequence})
	clone.Step(s.now, Receive{Envelope{From: 2, To: 1, Incarnation: 2, Message: &Appended{Term: clone.term, Match: clone.log.last()}}})
	clone.Drain(&output)
	require.NotEmpty(t, output.Commit)
	require.Equal(t, before, string(leader.AppendState(nil, sameName)), "the clone's steps are seen in the original")

	_, err = leader.Propose(s.now, []byte("yours"))
	require.NoError(t, err)
	require.Equal(t, "mine", string(clone.log.at(clone.log.last()).Data), "the original's steps are seen in the clone")
}

// The state does not depend on the IDs. Leader 1, refused by 2 and elected by 3, has the same state as leader 3,
// refused by 1 and elected by 2.
func TestStateUnderOtherNames(t *testing.T) {
	leader := func(ids [4]ID) string {
		stored := foundation(3)
		for i := range stored.Snapshot.Membership.Members {
			stored.Snapshot.Membership.Members[i].Incarnation = 1
		}
		config := testConfig(ids[1], 1)
		config.Incarnation = 1
		n := New(config, stored, 0)
		var output Output
		n.Step(n.Deadline(), Timeout{})
		n.Step(n.now, Receive{Envelope{From: ids[2], To: ids[1], Incarnation: 1, Message: &PreVoteReply{Term: 1, Attempt: 1, Granted: true}}})
		n.Drain(&output)
		n.Step(n.now, Persisted{1})
		n.Step(n.now, Receive{Envelope{From: ids[2], To: ids[1], Incarnation: 1, Message: &VoteReply{Term: 2}}})
		n.Step(n.now, Receive{Envelope{From: ids[3], To: ids[1], Incarnation: 1, Message: &VoteReply{Term: 2, Granted: true}}})
		n.Drain(&output)
		n.Step(n.now, Receive{Envelope{From: ids[3], To: ids[1], Incarnation: 1, Message: &Appended{Term: 2, Match: 2}}})
		n.Drain(&output)
		return string(n.AppendState(nil, func(id ID) ID { return ID(slices.Index(ids[:], id)) }))
	}
	for _, ids := range [][4]ID{{0, 1, 3, 2}, {0, 2, 1, 3}, {0, 2, 3, 1}, {0, 3, 1, 2}, {0, 3, 2, 1}} {
		require.Equal(t, leader([4]ID{0, 1, 2, 3}), leader(ids))
	}
}
