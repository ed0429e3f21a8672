package raft

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the transcripts in testdata anew; read the diff before you commit it")

// TestTranscripts runs the transcripts in testdata. Lines that begin with "#" are comments, and lines that begin with
// ">" are commands. All others are written by the scenario. Times are virtual milliseconds, and i/t is the entry at
// index i of term t. Entry 1 is the snapshot that formed the cluster.
//
//	> cluster 3 110 150 190  three members, and their election timeouts, which replace all that they draw
//	> member 2 term=3 vote=1 log=1,1,2:x member 2 starts again with this disk: the term of each entry, and its data
//	> node 4 150 9           a node outside of the cluster, with an empty disk; its incarnation, if that is not its ID
//	> change 1 +4 ^5 -3      asks member 1 to add, promote and remove nodes; +4'9 is node 4 of incarnation 9
//	> appends 1              the bytes of entry data that fit into an Append, for members that start from now on
//	> timeout 2 130          the election timeout of member 2 from now on, also for the wait that has begun
//	> disk 1 80              the time that the disk of member 1 needs for a record
//	> latency 2 1 60         the latency of messages from 2 to 1
//	> cut 1 2                messages from 1 to 2 are lost from now on
//	> isolate 3              all messages from and to member 3 are lost from now on
//	> heal                   all links work again
//	> lose 1 2 Chunk         the next message of that type from 1 to 2 is lost
//	> run 150                time passes until then
//	> skip 150               the same, without a log
//	> propose 1 x            the client's requests to member 1 are: propose, read, lease (a read by lease),
//	> read 1 7               transfer and snapshot
//	> unreachable 1 3        member 1 learns that a message to 3 was lost on its side
//	> closed 2 1 15          member 2 learns that 1 closed its connection; if it shortens its wait, then to this time
//	> crash 1                member 1 loses power; restart starts it again
//	> damage 1 5 6           the disk of 1, which is down, loses entries 5 to 6 and keeps those after them
//	> lapse 1 2              the disk of 1, which is down, loses its last records; what is left has term 2 and no vote
//	> blank 1                the disk of 1, which is down, loses its snapshot and keeps its entries
//	> copy 1                 a copy is made of the disk of 1; rollback puts it back, while 1 is down
//	> logs                   the terms of every member's log
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			stored, err := os.ReadFile(file)
			require.NoError(t, err)
			played := runScript(t, string(stored))
			if *update {
				require.NoError(t, os.WriteFile(file, []byte(played), 0o644))
				return
			}
			require.True(t, strings.HasPrefix(played, "# "), "a transcript begins with its purpose")
			require.Equal(t, string(stored), played)
		})
	}
}

// runScript runs the commands of a transcript. It returns the transcript with the new log.
func runScript(t *testing.T, script string) string {
	var s *scenario
	var text strings.Builder
	logged := false // since the last command or comment
	for _, line := range strings.Split(script, "\n") {
		command, isCommand := strings.CutPrefix(line, "> ")
		isComment := strings.HasPrefix(line, "#")
		if logged && (isCommand || isComment) {
			text.WriteString("\n")
			logged = false
		}
		if isCommand || isComment {
			text.WriteString(line + "\n")
		}
		if isCommand {
			s = s.execute(t, strings.Fields(command))
			for _, happened := range s.lines {
				text.WriteString(happened + "\n")
				logged = true
			}
			s.lines = nil
		}
	}
	return text.String()
}

// execute executes a command.
func (s *scenario) execute(t *testing.T, words []string) *scenario {
	verb, args := words[0], words[1:]
	number := func(i int) int {
		n, err := strconv.Atoi(args[i])
		require.NoError(t, err, "%v", words)
		return n
	}
	id := func(i int) ID { return ID(number(i)) }
	span := func(i int) time.Duration { return time.Duration(number(i)) * time.Millisecond }
	switch verb {
	case "cluster":
		s = newScenario(t, number(0))
		for i, a := range s.hosts {
			a.timeout, a.random = span(1+i), rand.NewPCG(uint64(a.id), 0)
			s.start(a)
		}
	case "appends":
		s.config.MaxAppendBytes = number(0)
	case "node":
		s.addNode(id(0), span(1), append(args[2:], args[0])[0])
	case "member":
		s.setState(s.host(id(0)), args[1:])
	case "timeout":
		s.host(id(0)).timeout = span(1)
		s.host(id(0)).imposeTimeout()
	case "closed":
		s.host(id(0)).shortWait = span(2)
		s.step(s.host(id(0)), Closed{id(1)})
	case "disk":
		s.host(id(0)).delay = span(1)
	case "latency":
		s.latency[link{id(0), id(1)}] = span(2)
	case "cut":
		s.blocked[link{id(0), id(1)}] = true
	case "isolate":
		for _, a := range s.hosts {
			s.blocked[link{id(0), a.id}], s.blocked[link{a.id, id(0)}] = true, true
		}
	case "heal":
		clear(s.blocked)
	case "lose":
		over := link{id(0), id(1)}
		s.dropNext[over] = append(s.dropNext[over], args[2])
	case "run":
		s.run(span(0))
	case "skip":
		s.run(span(0))
		s.lines = nil
	case "crash":
		s.crash(s.host(id(0)))
	case "restart":
		s.start(s.host(id(0)))
	case "damage":
		s.host(id(0)).durable.loseEntries(Index(number(1)), Index(number(2)))
	case "lapse":
		d := &s.host(id(0)).durable
		newer := func(e Entry) bool { return e.Term > Term(number(1)) }
		require.False(t, slices.ContainsFunc(d.Entries, newer), "%v: the log has entries of a later term", words)
		d.Term, d.Vote, d.Damage = Term(number(1)), 0, &Damage{Doubt: true}
	case "blank":
		s.host(id(0)).durable.loseSnapshot()
	case "copy":
		s.host(id(0)).copied = s.host(id(0)).durable
	case "rollback":
		s.host(id(0)).durable = s.host(id(0)).copied
	case "logs":
		s.logLogs()
	default:
		s.request(t, s.host(id(0)), verb, strings.Join(args[1:], " "))
	}
	return s
}

// request sends a request or a hint to one member, and logs an error.
func (s *scenario) request(t *testing.T, a *host, verb, object string) {
	number, _ := strconv.Atoi(object)
	var err error
	switch verb {
	case "propose":
		_, err = a.node.Propose(s.now, []byte(object))
	case "read":
		err = a.node.Read(s.now, uint64(number), ByRound)
	case "lease":
		err = a.node.Read(s.now, uint64(number), ByLease)
	case "change":
		_, err = a.node.Reconfigure(s.now, parseChange(object))
	case "transfer":
		err = a.node.Transfer(s.now, ID(number))
	case "unreachable":
		a.node.Step(s.now, Unreachable{ID(number)})
	case "snapshot":
		snapshot := a.node.SnapshotAt(a.node.commit)
		snapshot.Data = []byte(object)
		a.durable.Entries = slices.DeleteFunc(slices.Clone(a.durable.Entries), func(e Entry) bool { return e.Index <= snapshot.Index })
		a.durable.Snapshot = snapshot
		a.node.Step(s.now, Snapshotted{snapshot})
	default:
		t.Fatalf("unknown command %q", verb)
	}
	if err != nil {
		s.log("%d refuses: %v", a.id, err)
	}
	s.drain(a)
}

// addNode adds a node with an empty disk. It replaces a node with the same ID.
func (s *scenario) addNode(id ID, timeout time.Duration, incarnation string) {
	a := &host{id: id, delay: 2 * time.Millisecond}
	a.incarnation, _ = strconv.ParseUint(incarnation, 10, 64)
	a.timeout, a.random = timeout, rand.NewPCG(uint64(id), a.incarnation)
	if int(id) > len(s.hosts) {
		s.hosts = append(s.hosts, a)
	} else {
		s.hosts[id-1] = a
	}
	s.start(a)
}

// parseChange reads +4'9 (add node 4 of incarnation 9), ^4 (promote it) and -4 (remove it).
func parseChange(text string) (change Change) {
	for _, word := range strings.Fields(text) {
		name, incarnation, named := strings.Cut(word[1:], "'")
		number, _ := strconv.Atoi(name)
		member := Member{ID: ID(number), Incarnation: uint64(number)}
		if named {
			member.Incarnation, _ = strconv.ParseUint(incarnation, 10, 64)
		}
		switch word[0] {
		case '+':
			change.Add = append(change.Add, member)
		case '^':
			change.Promote = append(change.Promote, member.ID)
		case '-':
			change.Remove = append(change.Remove, member.ID)
		}
	}
	return change
}

// setState starts a member again with another disk.
func (s *scenario) setState(a *host, facts []string) {
	for _, fact := range facts {
		name, value, _ := strings.Cut(fact, "=")
		switch name {
		case "term":
			term, _ := strconv.Atoi(value)
			a.durable.Term = Term(term)
		case "vote":
			vote, _ := strconv.Atoi(value)
			a.durable.Vote = ID(vote)
		case "log":
			a.durable.Entries = parseLog(value)
		}
	}
	s.start(a)
}

// parseLog reads the entries after the first one, which is the bootstrap snapshot.
func parseLog(text string) []Entry {
	var terms []Term
	var data [][]byte
	for _, word := range strings.Split(text, ",")[1:] {
		term, content, _ := strings.Cut(word, ":")
		number, _ := strconv.Atoi(term)
		terms, data = append(terms, Term(number)), append(data, []byte(content))
	}
	entries := entriesOf(2, terms...)
	for i := range entries {
		entries[i].Data = data[i]
	}
	return entries
}

// entriesOf returns entries with these terms, of which the first has the given index.
func entriesOf(from Index, terms ...Term) []Entry {
	var entries []Entry
	for i, term := range terms {
		entries = append(entries, Entry{Index: from + Index(i), Term: term, Kind: KindCommand})
	}
	return entries
}

func (s *scenario) logLogs() {
	for _, a := range s.hosts {
		if a.node == nil {
			s.log("%d is down", a.id)
			continue
		}
		var terms []string
		for _, e := range a.node.Entries(0) {
			terms = append(terms, fmt.Sprint(e.Term))
		}
		log := &a.node.log
		s.log("%d has %d/%d, then the terms [%s]; committed up to %d", a.id, log.base(), log.baseTerm,
			strings.Join(terms, " "), a.node.commit)
	}
}
