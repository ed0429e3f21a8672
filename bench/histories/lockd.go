package main

import (
	"context"

	"lockd/client"
)

// A client.Session does not show its renewals.
var lockdHeader = header{Tokens: "global", Drift: 1000}

func lockLockd(ctx context.Context, r *recorder, j job) (func(), error) {
	connection, err := client.New(j.Endpoints)
	if err != nil {
		return nil, err
	}
	answer := r.call(line{Kind: "open", TTL: j.TTL})
	session, err := connection.NewSession(ctx, j.TTL)
	if err != nil {
		return nil, err
	}
	id, mutex := session.ID(), session.Mutex(j.Lock)
	answer(line{Outcome: done, Session: id})

	answer = r.call(line{Kind: "acquire", Lock: j.Lock, Session: id})
	if err := mutex.Lock(ctx); err != nil {
		return nil, err
	}
	token := mutex.Token()
	answer(line{Outcome: done, Token: token})
	return func() {
		answer := r.call(line{Kind: "release", Lock: j.Lock, Session: id, Token: token})
		answer(yesOrNo(true, mutex.Unlock(ctx))) // ErrLost is no refusal: it may come from the client's own clock
		r.call(line{Kind: "close", Session: id})
		_ = session.Close(ctx) // it also returns when the lease is over, without an answer
	}, nil
}
