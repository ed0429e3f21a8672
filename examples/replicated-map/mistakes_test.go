package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"lockd/raft"
	"lockd/wal"
)

// mistake is an error in a program that uses the library. It either ends in a message that names it, or has no effect.
type mistake struct {
	founders []raft.Member // instead of members 1, 2 and 3 with their incarnations
	config   func(*raft.Config)
	stored   func(*raft.Stored)
	arrives  func(raft.Receive) raft.Input
	message  string // empty: the map works, also after a restart
}

var mistakes = map[string]mistake{
	"none":                                 {},
	"initial members out of order":         {founders: []raft.Member{{ID: 3, Incarnation: 13}, {ID: 1, Incarnation: 11}, {ID: 2, Incarnation: 12}}},
	"an initial member twice":              {founders: []raft.Member{{ID: 1, Incarnation: 11}, {ID: 2, Incarnation: 12}, {ID: 2, Incarnation: 12}}, message: "member 2 stands there twice"},
	"an initial member without a number":   {founders: []raft.Member{{ID: 1, Incarnation: 11}, {Incarnation: 12}}, message: "zero is no member's ID"},
	"Stored{} for initial members":         {stored: func(s *raft.Stored) { *s = raft.Stored{} }, message: "give an initial member what Bootstrap returns"},
	"no incarnation":                       {config: func(c *raft.Config) { c.Incarnation = 0 }, message: "but Config.Incarnation is 0"},
	"another incarnation":                  {config: func(c *raft.Config) { c.Incarnation = 7 }, message: "but Config.Incarnation is 7"},
	"no source of randomness":              {config: func(c *raft.Config) { c.Random = nil }, message: "Config.Random is missing"},
	"a bound left out":                     {config: func(c *raft.Config) { c.ChunkBytes = 0 }, message: "Config.ChunkBytes is 0"},
	"one seed for all":                     {config: func(c *raft.Config) { c.Random = rand.NewPCG(1, 2) }},
	"inputs by pointer":                    {arrives: func(r raft.Receive) raft.Input { return &r }},
	"a network that drops the incarnation": {arrives: func(r raft.Receive) raft.Input { r.Envelope.Incarnation = 0; return r }, message: "Envelope.Incarnation"},
	"a member's number in another":         {config: func(c *raft.Config) { c.ID = 9 }, message: "node 9 is not a member: the cluster has 1'11 2'12 3'13"},
}

func TestMistakes(t *testing.T) {
	for name, m := range mistakes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if message := m.play(t); m.message == "" && message != "" || !strings.Contains(message, m.message) {
				t.Fatalf("its author reads %q instead of %q", message, m.message)
			}
		})
	}
}

// play runs a map with the mistake in it, twice on the same disks. It returns the message that the author of the
// program reads.
func (m mistake) play(t *testing.T) (message string) {
	defer func() {
		if reason := recover(); reason != nil {
			message = fmt.Sprint(reason)
		}
	}()
	founders, data := m.founders, t.TempDir()
	if founders == nil {
		founders = []raft.Member{{ID: 1, Incarnation: 11}, {ID: 2, Incarnation: 12}, {ID: 3, Incarnation: 13}}
	}
	for id := raft.ID(1); id <= 3; id++ {
		log, _ := m.open(data, id)
		_, err := log.Form(wal.ClusterID{1}, raft.Membership{Members: founders})
		must(errors.Join(err, log.Close()))
	}
	for _, sky := range []string{"blue", "red"} {
		members := m.start(data)
		message = put(members, sky)
		stop(members)
		if message != "" {
			return message
		}
	}
	return ""
}

func (m mistake) open(data string, id raft.ID) (*wal.Log, wal.Recovered) {
	directory := filepath.Join(data, fmt.Sprint(id))
	must(os.MkdirAll(directory, 0o700))
	log, recovered, err := wal.Open(wal.OS(directory), wal.Options{Member: id, Incarnation: 10 + uint64(id), SegmentSize: 64 << 10})
	must(err)
	return log, recovered
}

// start runs three members that are connected by channels.
func (m mistake) start(data string) (members []*replica) {
	for id := raft.ID(1); id <= 3; id++ {
		log, recovered := m.open(data, id)
		config := raft.DefaultConfig(id, recovered.Identity.Incarnation, rand.Uint64())
		if m.config != nil {
			m.config(&config)
		}
		if m.stored != nil {
			m.stored(&recovered.Stored)
		}
		r := &replica{
			inbox: make(chan func(), 1000), peers: map[raft.ID]chan raft.Envelope{}, waiting: map[raft.Index]func(error){},
			log: log, node: raft.New(config, recovered.Stored, 0), began: time.Now(),
		}
		r.install(recovered.Stored.Snapshot)
		members = append(members, r)
	}
	for _, r := range members {
		for i, to := range members {
			r.peers[raft.ID(i+1)] = make(chan raft.Envelope, 1000)
			go m.carry(r.peers[raft.ID(i+1)], to)
		}
		go r.run()
	}
	return members
}

func (m mistake) carry(envelopes chan raft.Envelope, to *replica) {
	for envelope := range envelopes {
		var input raft.Input = raft.Receive{Envelope: envelope}
		if m.arrives != nil {
			input = m.arrives(raft.Receive{Envelope: envelope})
		}
		to.inbox <- func() { to.step(input) }
	}
}

func stop(members []*replica) {
	for _, r := range members {
		ended := make(chan error)
		r.inbox <- func() {
			ended <- r.log.Close()
			runtime.Goexit()
		}
		must(<-ended)
	}
}

// put changes the map until a leader has accepted every change, and checks the result. It returns the first refusal
// that comes with an explanation.
func put(members []*replica, sky string) string {
	for {
		for _, r := range members {
			answer := ask(r, http.MethodPut, "/sky", sky)
			if _, why, explained := strings.Cut(answer.Body.String(), "not the leader: "); explained {
				return why
			}
			if answer.Code != http.StatusOK || reuse(r, `{"/a":"1"}`, `{"/b":"2"}`) != nil {
				continue
			}
			a, b := ask(r, http.MethodGet, "/a", ""), ask(r, http.MethodGet, "/b", "")
			if a.Code != http.StatusOK || b.Code != http.StatusOK {
				continue
			}
			if is := answer.Body.String() + a.Body.String() + b.Body.String(); is != sky+"\n1\n2\n" {
				return "the map says " + is
			}
			return ""
		}
		<-time.After(10 * time.Millisecond)
	}
}

// reuse proposes commands of one length, all from the same buffer.
func reuse(leader *replica, commands ...string) (err error) {
	done := make(chan error, len(commands))
	leader.inbox <- func() {
		buffer := make([]byte, len(commands[0]))
		for _, command := range commands {
			copy(buffer, command)
			if index, err := leader.node.Propose(time.Since(leader.began), buffer); err != nil {
				done <- err
			} else {
				leader.waiting[index] = func(err error) { done <- err }
			}
		}
	}
	for range commands {
		err = errors.Join(err, <-done)
	}
	return err
}

func ask(r *replica, method, key, value string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	r.ServeHTTP(answer, httptest.NewRequest(method, key, strings.NewReader(value)))
	return answer
}
