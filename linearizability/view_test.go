package linearizability

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The clients of a correct service write a file each, by clocks of their own, and some are killed. No rules convict it.
func TestRightServiceIsNeverConvicted(t *testing.T) {
	passed := 0
	const seeds = 600
	for seed := range uint64(seeds) {
		pick := seeded(seed)
		h := randomHistory(pick, 4, 2, 40)
		h.Rules = Rules{Tokens: LockTokens, CloseProvesLife: true, EndsWithConnection: pick(4) == 0, MissingRenewals: pick(4) == 0}
		clockError := time.Duration(pick(3)) * time.Millisecond
		var texts []string
		for client := range int32(4) {
			texts = append(texts, clientFile(t, h, client, clockError*time.Duration(pick(3)-1), pick(4) == 0))
		}
		merged, err := loadTexts(clockError, texts...)
		require.NoError(t, err)
		if pick(2) == 0 {
			merged.Rules.Tokens = GlobalTokens
		}
		verdict := Judge(merged, testBudget)
		require.Nil(t, verdict.Violation, "seed %d", seed)
		if verdict.Result == Pass {
			passed++
		}
	}
	require.Greater(t, passed, seeds/2)
}

// clientFile is what a client writes by a clock with an offset. If it is killed, up to half of its file is lost, but no
// Release of another client's grant.
func clientFile(t *testing.T, h History, client int32, offset time.Duration, killed bool) string {
	own := h.clone()
	own.Operations = slices.DeleteFunc(own.Operations, func(o Operation) bool { return o.Client != client })
	granted := map[uint64]bool{}
	for i := range own.Operations {
		o := &own.Operations[i]
		o.Called, o.Returned = o.Called+maxTime+offset, o.Returned+maxTime+offset
		granted[o.Token] = granted[o.Token] || o.Kind == Acquire
		killed = killed && (o.Kind != Release || granted[o.Token])
	}
	var file bytes.Buffer
	require.NoError(t, Encode(&file, own))
	if killed && len(own.Operations) > 3 {
		return string(bytes.TrimRight(file.Bytes()[:file.Len()/2], "}\n"))
	}
	return file.String()
}

// A history without tokens passes if and only if it does with some numbering of its grants.
func TestTokenlessAgainstAllNumberings(t *testing.T) {
	const seeds = 1500
	passed := 0
	for seed := range uint64(seeds) {
		h := randomHolds(seeded(seed), 4)
		possible := passesWithSomeTokens(h, nil, []uint64{1, 2, 3, 4})
		h.Rules.Tokens = NoTokens
		verdict := Judge(h, testBudget)
		require.NotEqual(t, Undecided, verdict.Result, "seed %d", seed)
		require.Equal(t, possible, verdict.Result == Pass, "seed %d: %+v\n%s", seed, verdict.Violation, h.print())
		if possible {
			passed++
		}
	}
	require.InDelta(t, seeds/2, passed, seeds*0.4)
}

// randomHolds lets each client open a session, acquire one lock, check it and release it, without regard to the others.
func randomHolds(pick func(int) int, clients int32) *History {
	h := &History{}
	for client := range clients {
		now := time.Duration(pick(100))
		for _, o := range []Operation{
			{Kind: Open, Outcome: Done, TTL: time.Duration(1 + pick(30))}, {Kind: Acquire, Outcome: Done},
			{Kind: Check, Outcome: []Outcome{Done, Rejected}[pick(2)]},
			{Kind: Release, Outcome: []Outcome{Done, Done, Refused, Unknown, Inconclusive, Rejected}[pick(6)]},
		} {
			o.Client, o.Session, o.Lock = client, uint64(client+1), "a"
			o.Call, o.Called = uint64(2*len(h.Operations)+1), now
			now += time.Duration(pick(1 + pick(60)))
			o.Return, o.Returned = o.Call+1, now
			h.Operations = append(h.Operations, o)
		}
	}
	h.orderByTime(func(event) int { return 0 })
	return h
}

// passesWithSomeTokens tries all ways to give the remaining tokens to the clients that have none yet.
func passesWithSomeTokens(h *History, given, remaining []uint64) bool {
	for k, token := range remaining {
		if passesWithSomeTokens(h, append(given, token), slices.Concat(remaining[:k], remaining[k+1:])) {
			return true
		}
	}
	if len(remaining) > 0 {
		return false
	}
	numbered := h.clone()
	for i, o := range h.Operations {
		numbered.Operations[i].Token = given[o.Client]
	}
	return Sweep(numbered).Result == Pass
}
