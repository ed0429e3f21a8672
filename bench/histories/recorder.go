package main

import (
	"cmp"
	"encoding/json"
	"os"
	"sync"
	"time"
)

// header is the first line of a file. The types here follow docs/chaos/history.md and share no code with the
// checker, as in any other program that records a history.
type header struct {
	History            string        `json:"history"`
	Version            int           `json:"version"`
	Drift              int           `json:"drift_ppm,omitempty"`
	Slack              time.Duration `json:"slack_ns,omitempty"`
	Tokens             string        `json:"tokens"`
	AllRenewals        bool          `json:"all_renewals,omitempty"`
	EndsWithConnection bool          `json:"ends_with_connection,omitempty"`
}

// line is a call or a return. The recorder fills in the first four fields.
type line struct {
	Event     string        `json:"event"`
	Operation uint64        `json:"operation"`
	At        int64         `json:"at_ns"`
	Client    uint64        `json:"client,omitempty"`
	Kind      string        `json:"kind,omitempty"`
	Outcome   outcome       `json:"outcome,omitempty"`
	Lock      string        `json:"lock,omitempty"`
	Session   uint64        `json:"session,omitempty"`
	Token     uint64        `json:"token,omitempty"`
	TTL       time.Duration `json:"ttl_ns,omitempty"`
}

type outcome string

const (
	done         outcome = "done"
	refused      outcome = "refused"
	inconclusive outcome = "inconclusive"
	unknown      outcome = "unknown"
)

// yesOrNo is the return of a call that the service answers with true or false.
func yesOrNo(yes bool, err error) line {
	switch {
	case err != nil:
		return line{Outcome: unknown}
	case yes:
		return line{Outcome: done}
	}
	return line{Outcome: refused}
}

// recorder writes the file of one client. Goroutines may share it.
type recorder struct {
	client uint64

	mutex      sync.Mutex
	file       *os.File
	operations uint64
	sessions   uint64
	err        error // of the first write that failed
}

func newRecorder(path string, client uint64, h header) (*recorder, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	h.History, h.Version = "lock-history", 2
	return &recorder{client: client, file: file, err: json.NewEncoder(file).Encode(h)}, nil
}

// call writes a call, and returns the function that writes its return. A call without a return counts as unknown.
func (r *recorder) call(call line) (answer func(line)) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.operations++
	call.Event, call.Operation, call.Client = "call", r.operations, r.client
	r.write(call)
	return func(answer line) {
		r.mutex.Lock()
		defer r.mutex.Unlock()
		answer.Event, answer.Operation = "return", call.Operation
		r.write(answer)
	}
}

// write runs under the mutex, so that the lines are in the order of their times.
func (r *recorder) write(l line) {
	l.At = time.Now().UnixNano()
	r.err = cmp.Or(r.err, json.NewEncoder(r.file).Encode(l))
}

// newSession makes up a session number that no other client uses, for services without such numbers.
func (r *recorder) newSession() uint64 {
	const perClient = 1000 // a client opens at most one a second, until the timeout
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.sessions++
	return r.client*perClient + r.sessions
}

func (r *recorder) close() error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return cmp.Or(r.err, r.file.Close())
}
