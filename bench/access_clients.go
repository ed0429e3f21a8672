package main

import (
	"context"

	"lockd/bench/service"
	"lockd/bench/workload"
)

// accessClient is a kind of client whose grants are measured, in a workload of its own.
type accessClient struct {
	workload, about string
	overHTTP        bool
	library         *lockLibrary // nil: the clients run in this process
}

const oneProcess = " The callers share one process and one JWT, which is in each request."

var accessClients = []accessClient{
	{"access-go", "Each Go client has its own connection and its own JWT, which it shows once.", false, nil},
	{"access-python", "The Python client, with a thread for each caller." + oneProcess, true, &pythonClient},
	{"access-typescript", "The TypeScript client." + oneProcess, true, &typeScriptClient},
	{"access-http", "Clients without a library call `/v2/hold` at the leader. Each has its own connection, and sends " +
		"its own JWT with each request. The server recognizes it as that of the connection's last request, which it " +
		"often can't behind a proxy.", true, nil},
}

var accessRoute = route{batches: true}

// sizes returns the numbers of callers to measure. A library puts the calls of many into one request, so that they
// share the cost of the JWT. A single caller bears all of it.
func (a accessClient) sizes(clients int) []int {
	if a.library != nil {
		return []int{1, manyCallers}
	}
	return []int{clients}
}

// starter connects a number of callers to a cluster. Each lock is under the prefix of its caller's team, with and
// without rules.
type starter func(ctx context.Context, c *service.Cluster, count int) (_ workload.TurnTaker, stop func(), _ error)

// prepare installs the client's library in a folder, if it has one.
func (a accessClient) prepare(ctx context.Context, folder string) (starter, error) {
	if a.library == nil {
		return a.startSessions, nil
	}
	module, err := service.FindModule(ctx, "lockd")
	if err != nil {
		return nil, err
	}
	program, err := a.library.prepare(runtimes{module.Directory, folder}, ctx, a.library.name)
	return func(ctx context.Context, c *service.Cluster, count int) (workload.TurnTaker, func(), error) {
		const client = 1 // the first one may take any lock
		return program.startTurns(ctx, count, c.HTTPEndpoints(),
			"LOCKD_CREDENTIAL_FILE="+c.Credential(client).File, "NAME_PREFIX="+teamOf(client)+"/")
	}, err
}

func (a accessClient) startSessions(ctx context.Context, c *service.Cluster, count int) (workload.TurnTaker, func(), error) {
	group, err := a.connect(ctx, c, count)
	if err != nil {
		return nil, nil, err
	}
	for i, session := range group.Sessions {
		group.Sessions[i] = prefixedSession{session, teamOf(i) + "/"}
	}
	return workload.TurnsOf(group), group.Close, nil
}

func (a accessClient) connect(ctx context.Context, c *service.Cluster, clients int) (*service.SessionGroup, error) {
	if a.overHTTP {
		return accessRoute.open(ctx, c, clients)
	}
	return c.Connect(ctx, clients)
}

type prefixedSession struct {
	service.Session
	prefix string
}

func (s prefixedSession) Mutex(name string) service.Mutex { return s.Session.Mutex(s.prefix + name) }
