package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/bench/workload"
)

// scripted returns a client of a server that gives these answers, and then 404. The channel has each call that the
// server got, without the owner.
func scripted(t *testing.T, batches bool, answers ...string) (*httpClient, <-chan string) {
	calls := make(chan string, len(answers))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(calls) == len(answers) {
			http.NotFound(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		answer := answers[len(calls)]
		calls <- r.URL.Path + " " + strings.ReplaceAll(string(body), `,"owner":"`+httpOwner+`"`, "")
		_, _ = io.WriteString(w, answer)
	}))
	t.Cleanup(server.Close)
	return newHTTPClient(server.URL, batches, ""), calls
}

func requireCalls(t *testing.T, calls <-chan string, expected ...string) {
	require.Len(t, calls, len(expected))
	for _, call := range expected {
		require.Equal(t, call, <-calls)
	}
}

func TestWithASpareTicketAPairTakesTwoCalls(t *testing.T) {
	client, calls := scripted(t, true,
		`{"tickets":[{"state":"WAITING","ticket":"1"}]}`,
		`{"tickets":[{"state":"HELD","ticket":"1","token":"7"}]}`,
		`{"tickets":[{"state":"RELEASED"},{"state":"WAITING","ticket":"2"}]}`,
		`{"tickets":[{"state":"HELD","ticket":"2","token":"8"}]}`,
		`{"tickets":[{"state":"RELEASED"},{"state":"WAITING","ticket":"3"}]}`,
		`{"state":"RELEASED"}`)
	mutex := client.Mutex("a")
	for range 2 {
		require.NoError(t, mutex.Lock(t.Context()))
		require.NoError(t, mutex.Unlock(t.Context()))
	}
	require.NoError(t, client.Close(t.Context()))
	requireCalls(t, calls,
		`/v2/hold {"tickets":[{"name":"a"}]}`,
		`/v2/hold {"tickets":[{"name":"a","ticket":"1"}]}`,
		`/v2/hold {"tickets":[{"action":"RELEASE","ticket":"1"},{"name":"a"}]}`,
		`/v2/hold {"tickets":[{"name":"a","ticket":"2"}]}`,
		`/v2/hold {"tickets":[{"action":"RELEASE","ticket":"2"},{"name":"a"}]}`,
		`/v1/unhold {"ticket":"3"}`)
}

func TestATokenThatDoesNotRiseFailsTheLoad(t *testing.T) {
	client, calls := scripted(t, false,
		`{"state":"WAITING","ticket":"1"}`, `{"state":"HELD","ticket":"1","token":"7"}`, `{"state":"RELEASED"}`,
		`{"state":"WAITING","ticket":"2"}`, `{"state":"HELD","ticket":"2","token":"7"}`)
	mutex := client.Mutex("a")
	require.NoError(t, mutex.Lock(t.Context()))
	require.NoError(t, mutex.Unlock(t.Context()))
	require.EqualError(t, mutex.Lock(t.Context()), "a was granted with token 7 after token 7")
	requireCalls(t, calls,
		`/v1/hold {"name":"a"}`, `/v1/hold {"name":"a","ticket":"1"}`, `/v1/unhold {"ticket":"1"}`,
		`/v1/hold {"name":"a"}`, `/v1/hold {"name":"a","ticket":"2"}`)
}

func TestAnUnexpectedAnswerFailsTheLoad(t *testing.T) {
	const ticket = `{"tickets":[{"state":"WAITING","ticket":"1"}]}`
	for expected, answers := range map[string][]string{
		"expected HELD, but got {State:WAITING":     {ticket, ticket},
		"expected WAITING, but got {State:DEFERRED": {`{"tickets":[{"state":"DEFERRED"}]}`},
		"got 0 answers for 1 items":                 {`{}`},
		"/v2/hold: " + errNoRoute.Error():           nil,
	} {
		client, _ := scripted(t, true, answers...)
		require.ErrorContains(t, client.Mutex("a").Lock(t.Context()), expected)
	}
}

func TestTooCostlyAPairIsAnErrorUnlessTheRunIsLenient(t *testing.T) {
	costing := func(factor float64) *bench {
		b, fake := twoRounds(), httpContest
		b.clients = 256
		fake.measure = func(_ context.Context, _ *bench, m *measurement) error {
			w := m.addTable()
			for round, cost := range []float64{50, 500, 40} {
				w.Add(goClient, "256", round, workload.Figures{workload.CPU: cost})
				w.Add("v2-leader", "256", round, workload.Figures{workload.CPU: cost * factor})
			}
			return nil
		}
		require.NoError(t, b.runContest(t.Context(), fake, nil))
		return b
	}
	require.NoError(t, costing(3).missed())
	b := costing(3.25)
	require.EqualError(t, b.missed(),
		"http: v2-leader (clients: 256), server CPU ÷ Go's: 3.25; the target is at most 3: MISSED")
	b.lenient = true
	require.NoError(t, b.missed())
}
