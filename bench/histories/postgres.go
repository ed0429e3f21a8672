package main

import (
	"context"

	"github.com/jackc/pgx/v5"

	"lockd/bench/internal/servers"
)

var postgresHeader = header{Tokens: "none", AllRenewals: true, EndsWithConnection: true}

// lockPostgres takes an advisory lock. The connection is its session, and has no TTL.
func lockPostgres(ctx context.Context, r *recorder, j job) (func(), error) {
	answer := r.call(line{Kind: "open"})
	connection, err := servers.DialPostgres(ctx, j.Endpoints[0])
	if err != nil {
		return nil, err
	}
	session := r.newSession() // the backend's process ID may be used again
	answer(line{Outcome: done, Session: session})

	answer = r.call(line{Kind: "acquire", Lock: j.Lock, Session: session})
	if _, err := connection.Exec(ctx, "SELECT pg_advisory_lock(hashtext($1))", j.Lock); err != nil {
		return nil, err
	}
	answer(line{Outcome: done})
	stopPinging := keepRenewing(ctx, r, session, func() line { return pingPostgres(ctx, connection) })
	return func() {
		stopPinging()
		unlockPostgres(ctx, r, connection, j.Lock, session)
	}, nil
}

func unlockPostgres(ctx context.Context, r *recorder, connection *pgx.Conn, lock string, session uint64) {
	var held bool
	answer := r.call(line{Kind: "release", Lock: lock, Session: session})
	err := connection.QueryRow(ctx, "SELECT pg_advisory_unlock(hashtext($1))", lock).Scan(&held)
	answer(yesOrNo(held, err))
	if err != nil { // the history has to show whether the connection is broken
		answer = r.call(line{Kind: "renew", Session: session})
		answer(pingPostgres(ctx, connection))
	}
	r.call(line{Kind: "close", Session: session})
	_ = connection.Close(ctx) // the server sends no answer
}

func pingPostgres(ctx context.Context, connection *pgx.Conn) line {
	err := connection.Ping(ctx)
	if connection.IsClosed() {
		return line{Outcome: refused}
	}
	return yesOrNo(true, err)
}
