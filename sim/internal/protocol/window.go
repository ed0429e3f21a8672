package protocol

import (
	"time"

	"lockd/raft"
)

// window limits the bytes in flight to one member. While it is what holds the sender back, it grows by what is answered
// in time. It is halved once for each round trip without such an answer.
type window struct {
	config             *raft.Config
	size               int
	inFlight           []flight
	fastest            time.Duration // answer so far; zero: there was none
	onTimeAt, halvedAt time.Duration
}

// flight is a message with data that has no answer yet.
type flight struct {
	end, round uint64 // its last entry or byte
	bytes      int
	at         time.Duration
}

func newWindow(config *raft.Config) window {
	return window{config: config, size: config.MinInflightBytes}
}

func (w *window) bytes() (bytes int) {
	for _, f := range w.inFlight {
		bytes += f.bytes
	}
	return bytes
}

func (w *window) hasRoom() bool { return len(w.inFlight) < w.config.MaxInflight && w.bytes() < w.size }

func (w *window) add(end uint64, bytes int, round uint64, now time.Duration) {
	w.inFlight = append(w.inFlight, flight{end, round, bytes, now})
}

// acknowledge frees what has arrived. Only a message of the answered round or an earlier one can be timed.
func (w *window) acknowledge(end, round uint64, now time.Duration) {
	before, late := w.bytes(), false
	var timed *flight
	for ; len(w.inFlight) > 0 && w.inFlight[0].end <= end; w.inFlight = w.inFlight[1:] {
		if w.inFlight[0].round <= round {
			timed = &w.inFlight[0]
		}
	}
	if timed != nil {
		if late = w.isLate(now - timed.at); !late {
			w.onTimeAt = now
		}
	}
	switch {
	case late && timed.at >= max(w.halvedAt, w.onTimeAt):
		w.size, w.halvedAt = max(w.size/2, w.config.MinInflightBytes), now
	case !late && before >= w.size/2:
		w.size = min(w.size+before-w.bytes(), w.config.MaxInflightBytes)
	}
}

// isLate reports whether an answer took a heartbeat longer than the fastest one, and also half as long again.
func (w *window) isLate(took time.Duration) bool {
	if w.fastest == 0 || took < w.fastest {
		w.fastest = took
	}
	return took-w.fastest > max(w.config.Heartbeat, w.fastest/2)
}
