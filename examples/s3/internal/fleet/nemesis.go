package fleet

import (
	"fmt"
	"math/rand/v2"
	"net/http"
)

type faultKind int

const (
	pause faultKind = iota
	kill
	cutOff
	faultKinds
)

// moment is a step of a request to S3.
type moment struct {
	method   string
	answered bool // S3 has carried the request out
}

var moments = []moment{{http.MethodPut, false}, {http.MethodPut, true}, {http.MethodGet, false}, {http.MethodGet, true}}

// Faults counts the faults of each kind.
type Faults [faultKinds]int

// Complete reports whether each kind of fault has struck at each moment.
func (f Faults) Complete() bool { return f.total() >= len(f)*len(moments) }

func (f Faults) String() string {
	return fmt.Sprintf("%d holders paused, %d killed, %d cut off", f[pause], f[kill], f[cutOff])
}

func (f Faults) total() int { return f[pause] + f[kill] + f[cutOff] }

// nemesis goes through all kinds of fault at all moments, with a random number of requests between two faults.
type nemesis struct {
	interval int
	requests int // since the last fault, plus a random offset
	injected Faults
}

// strikes returns the fault for a request that has reached this moment, if there is one.
func (n *nemesis) strikes(now moment) (faultKind, bool) {
	if !now.answered {
		n.requests++
	}
	number := n.injected.total()
	if n.requests < n.interval || now != moments[number/int(faultKinds)%len(moments)] {
		return 0, false
	}
	kind := faultKind(number) % faultKinds
	n.injected[kind]++
	n.requests = rand.N(n.interval) - n.interval/2
	return kind, true
}
