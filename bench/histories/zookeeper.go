package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

// Every request and every ping renews a session, and the library does not show its pings.
var zookeeperHeader = header{Tokens: "per-lock", Drift: 1000, Slack: time.Millisecond}

// lockZooKeeper uses zk.Lock, a queue of ephemeral nodes with sequence numbers.
func lockZooKeeper(_ context.Context, r *recorder, j job) (func(), error) {
	answer := r.call(line{Kind: "open", TTL: j.TTL})
	log := make(sessionLog, 1)
	connection, _, err := zk.Connect(j.Endpoints, j.TTL, zk.WithLogger(log))
	if err != nil {
		return nil, err
	}
	opened := <-log
	answer(opened)

	lock := zk.NewLock(connection, "/"+j.Lock, zk.WorldACL(zk.PermAll))
	answer = r.call(line{Kind: "acquire", Lock: j.Lock, Session: opened.Session})
	if err := lock.Lock(); err != nil {
		return nil, err
	}
	token, err := zookeeperToken(connection, "/"+j.Lock, opened.Session)
	if err != nil {
		return nil, err
	}
	answer(line{Outcome: done, Token: token})
	return func() {
		answer := r.call(line{Kind: "release", Lock: j.Lock, Session: opened.Session, Token: token})
		if err := lock.Unlock(); errors.Is(err, zk.ErrNoNode) {
			answer(line{Outcome: refused})
		} else {
			answer(yesOrNo(true, err))
		}
		r.call(line{Kind: "close", Session: opened.Session}) // Close does not tell the answer
		connection.Close()
	}, nil
}

// zookeeperToken returns the sequence number of the session's node, plus 1 because these begin at 0. The library keeps
// the node's name to itself.
func zookeeperToken(connection *zk.Conn, lock string, session uint64) (uint64, error) {
	nodes, _, err := connection.Children(lock)
	if err != nil {
		return 0, err
	}
	for _, node := range nodes {
		exists, stat, err := connection.Exists(lock + "/" + node)
		if err != nil {
			return 0, err
		}
		if exists && uint64(stat.EphemeralOwner) == session {
			_, digits, _ := strings.Cut(node, "lock-")
			sequence, err := strconv.ParseUint(digits, 10, 64)
			return sequence + 1, err
		}
	}
	return 0, fmt.Errorf("session %d has no node below %s", session, lock)
}

// sessionLog receives the return of an open. The library tells only its logger which timeout the server has granted.
type sessionLog chan line

func (l sessionLog) Printf(format string, arguments ...any) {
	var id, milliseconds int64
	text := fmt.Sprintf(format, arguments...)
	if _, err := fmt.Sscanf(text, "authenticated: id=%d, timeout=%d", &id, &milliseconds); err != nil {
		return
	}
	select {
	case l <- line{Outcome: done, Session: uint64(id), TTL: time.Duration(milliseconds) * time.Millisecond}:
	default: // a reconnection, which nobody waits for
	}
}
