package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"lockd/bench/service"
)

var (
	errNoRoute    = errors.New("the server does not have this route")
	errNotEnabled = errors.New("the cluster has not enabled this route")
)

// httpOwner is as long as the default owner of the Python and TypeScript clients, a host name and a process ID.
const httpOwner = "worker-17.example:12345"

// httpClient takes one lock at a time over one connection, and expects each lock to be free. It renews nothing.
type httpClient struct {
	http    http.Client
	url     string
	header  http.Header // of every request
	batches bool
	ticket  uint64 // of the held lock, or a spare one; 0: none
}

// holdItem is the request of /v1/hold or /v1/unhold, or an item of /v2/hold. The TTL is the default.
type holdItem struct {
	Action string `json:"action,omitempty"`
	Name   string `json:"name,omitempty"`
	Ticket uint64 `json:"ticket,string,omitempty"`
	Owner  string `json:"owner,omitempty"`
}

type holdAnswer struct {
	State   string `json:"state"`
	Ticket  uint64 `json:"ticket,string"`
	Token   uint64 `json:"token,string"`
	Message string `json:"message"`
}

// batch is the request or the response of /v2/hold.
type batch[T any] struct {
	Tickets []T `json:"tickets"`
}

func newHTTPClient(url string, batches bool, credential string) *httpClient {
	header := http.Header{"Content-Type": {"application/json"}}
	if credential != "" {
		header.Set("Authorization", "Bearer "+credential)
	}
	transport := &http.Transport{MaxConnsPerHost: 1, DisableCompression: true}
	return &httpClient{http: http.Client{Transport: transport}, url: url, header: header, batches: batches}
}

func (c *httpClient) Mutex(name string) service.Mutex { return &httpMutex{client: c, name: name} }

// Lost is always false: a lost ticket fails the call that shows it.
func (c *httpClient) Lost() bool { return false }

// Close ends the spare ticket, whose expiry would be charged to a later measurement.
func (c *httpClient) Close(ctx context.Context) error {
	defer c.http.CloseIdleConnections()
	if c.ticket == 0 {
		return nil
	}
	return c.unhold(ctx)
}

// hold asks for a lock with the present ticket, or for a ticket if there is none. The answer must have the given state.
func (c *httpClient) hold(ctx context.Context, name, state string) (answer holdAnswer, err error) {
	item := holdItem{Name: name, Ticket: c.ticket, Owner: httpOwner}
	if c.batches {
		return c.postBatch(ctx, []holdItem{item}, state)
	}
	if err := c.post(ctx, "/v1/hold", item, &answer); err != nil {
		return answer, err
	}
	return answer, answer.expect(state)
}

func (c *httpClient) unhold(ctx context.Context) error {
	var answer holdAnswer
	if err := c.post(ctx, "/v1/unhold", holdItem{Ticket: c.ticket}, &answer); err != nil {
		return err
	}
	c.ticket = 0
	return answer.expect("RELEASED")
}

// exchange releases the present ticket, and gets a spare one in the same call.
func (c *httpClient) exchange(ctx context.Context, name string) error {
	items := []holdItem{{Action: "RELEASE", Ticket: c.ticket}, {Name: name, Owner: httpOwner}}
	spare, err := c.postBatch(ctx, items, "RELEASED", "WAITING")
	c.ticket = spare.Ticket
	return err
}

// postBatch returns the answer to the last item, if the answers have the given states.
func (c *httpClient) postBatch(ctx context.Context, items []holdItem, states ...string) (holdAnswer, error) {
	var answers batch[holdAnswer]
	if err := c.post(ctx, "/v2/hold", batch[holdItem]{items}, &answers); err != nil {
		return holdAnswer{}, err
	}
	if len(answers.Tickets) != len(items) {
		return holdAnswer{}, fmt.Errorf("got %d answers for %d items", len(answers.Tickets), len(items))
	}
	for i, answer := range answers.Tickets {
		if err := answer.expect(states[i]); err != nil {
			return holdAnswer{}, err
		}
	}
	return answers.Tickets[len(items)-1], nil
}

func (c *httpClient) post(ctx context.Context, path string, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	call, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	call.Header = c.header
	response, err := c.http.Do(call)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it is only read
	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	switch response.StatusCode {
	case http.StatusOK:
		return json.Unmarshal(body, answer)
	case http.StatusNotFound:
		return fmt.Errorf("%s: %w", path, errNoRoute)
	case http.StatusNotImplemented:
		return fmt.Errorf("%s: %w", path, errNotEnabled)
	}
	return fmt.Errorf("%s: %s: %s", path, response.Status, bytes.TrimSpace(body))
}

func (a holdAnswer) expect(state string) error {
	if a.State != state {
		return fmt.Errorf("expected %s, but got %+v", state, a)
	}
	return nil
}

type httpMutex struct {
	client *httpClient
	name   string
	token  uint64 // of the last grant
}

func (m *httpMutex) Lock(ctx context.Context) error {
	if m.client.ticket == 0 {
		answer, err := m.client.hold(ctx, m.name, "WAITING")
		if err != nil {
			return err
		}
		m.client.ticket = answer.Ticket
	}
	answer, err := m.client.hold(ctx, m.name, "HELD")
	if err != nil {
		return err
	}
	if answer.Token <= m.token {
		return fmt.Errorf("%s was granted with token %d after token %d", m.name, answer.Token, m.token)
	}
	m.token = answer.Token
	return nil
}

func (m *httpMutex) Unlock(ctx context.Context) error {
	if m.client.batches {
		return m.client.exchange(ctx, m.name)
	}
	return m.client.unhold(ctx)
}
