package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"lockd/bench/service"
	"lockd/bench/workload"
)

// withJWTs gives each client the JWT of a team.
func withJWTs(b *bench, s *service.System) (*service.System, error) {
	_, credentials, err := b.newTeams()
	return s.WithCredentials(credentials), err
}

// withRulesAndJWTs also gives the servers the teams' rules.
func withRulesAndJWTs(b *bench, s *service.System) (*service.System, error) {
	rules, credentials, err := b.newTeams()
	return s.WithCredentials(credentials).WithRules(rules), err
}

func (b *bench) newTeams() (rules string, _ []service.Credential, _ error) {
	folder, err := os.MkdirTemp(b.folder, "teams-")
	if err != nil {
		return "", nil, err
	}
	return writeTeams(folder, max(2, b.clients), b.limit)
}

// accessRoute is what all clients but the Go client call. A cluster that serves it has its newest version in force, and
// so records owners and counts quotas.
var accessRoute = route{batches: true}

// teamLock puts a lock under the prefix of its caller's team, with and without rules.
func teamLock(caller int, name string) string { return teamOf(caller) + "/" + name }

func teamsOverGo(ctx context.Context, c *service.Cluster, count int) (workload.TurnTaker, func(), error) {
	if err := accessRoute.await(ctx, c); err != nil && !tooOld(c, err) {
		return nil, nil, err
	}
	return sessionsOn(goSessions, teamLock)(ctx, c, count)
}

func teamsOverHTTP(ctx context.Context, c *service.Cluster, count int) (workload.TurnTaker, func(), error) {
	if err := accessRoute.await(ctx, c); err != nil {
		return nil, nil, err
	}
	return sessionsOn(accessRoute.open, teamLock)(ctx, c, count)
}

// teamsOverLibrary installs a client library, and measures callers in a process of its language.
func teamsOverLibrary(library lockLibrary) method {
	return func(ctx context.Context, b *bench, m *measurement) error {
		module, err := service.FindModule(ctx, "lockd")
		if err != nil {
			return err
		}
		program, err := library.prepare(runtimes{module.Directory, b.folder}, ctx, library.name)
		if errors.Is(err, errNotInstalled) {
			b.note("SKIPPED: %s: %v", m.contest.name, err)
			return nil
		} else if err != nil {
			return fmt.Errorf("preparing %s: %w", m.contest.name, err)
		}
		return shortTurns(func(ctx context.Context, c *service.Cluster, count int) (workload.TurnTaker, func(), error) {
			if err := accessRoute.await(ctx, c); err != nil {
				return nil, nil, err
			}
			const client = 1 // the first one may take any lock
			return program.startTurns(ctx, count, c.HTTPEndpoints(),
				"LOCKD_CREDENTIAL_FILE="+c.Credential(client).File, "NAME_PREFIX="+teamOf(client)+"/")
		})(ctx, b, m)
	}
}
