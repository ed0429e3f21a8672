package main

import (
	"context"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var etcdHeader = header{Tokens: "per-lock", AllRenewals: true, Drift: 1000}

// lockEtcd uses concurrency.Mutex. The token is the revision at which the client found that it holds the lock.
func lockEtcd(ctx context.Context, r *recorder, j job) (func(), error) {
	session, err := openEtcd(ctx, r, j)
	if err != nil {
		return nil, err
	}
	id, mutex := uint64(session.Lease()), concurrency.NewMutex(session, j.Lock)
	answer := r.call(line{Kind: "acquire", Lock: j.Lock, Session: id})
	if err := mutex.Lock(ctx); err != nil {
		return nil, err
	}
	token := uint64(mutex.Header().Revision)
	answer(line{Outcome: done, Token: token})
	return func() {
		answer := r.call(line{Kind: "release", Lock: j.Lock, Session: id, Token: token})
		if mutex.Unlock(ctx) == nil { // also if there was no key to delete
			answer(line{Outcome: inconclusive})
		}
		// The library repeats a Revoke, so "lease not found" does not prove that the call did nothing.
		answer = r.call(line{Kind: "close", Session: id})
		answer(yesOrNo(true, session.Close()))
	}, nil
}

// openEtcd asks for the lease itself, because NewSession does not tell the TTL that was granted.
func openEtcd(ctx context.Context, r *recorder, j job) (*concurrency.Session, error) {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: j.Endpoints, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithChainStreamInterceptor(recordKeepAlives(r))},
	})
	if err != nil {
		return nil, err
	}
	answer := r.call(line{Kind: "open", TTL: j.TTL})
	lease, err := client.Grant(ctx, int64(j.TTL.Seconds()))
	if err != nil {
		return nil, err
	}
	answer(line{Outcome: done, Session: uint64(lease.ID), TTL: time.Duration(lease.TTL) * time.Second})
	return concurrency.NewSession(client, concurrency.WithLease(lease.ID))
}

func recordKeepAlives(r *recorder) grpc.StreamClientInterceptor {
	return func(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string,
		open grpc.Streamer, options ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		stream, err := open(ctx, description, connection, method, options...)
		if err != nil || method != "/etcdserverpb.Lease/LeaseKeepAlive" {
			return stream, err
		}
		return &keepAliveStream{ClientStream: stream, recorder: r}, nil
	}
}

// keepAliveStream records renewals. The server answers those of one stream in order. If the stream breaks, the pending
// ones get no return.
type keepAliveStream struct {
	grpc.ClientStream
	recorder *recorder

	mutex   sync.Mutex
	pending []func(line)
}

func (s *keepAliveStream) SendMsg(message any) error {
	lease := message.(*etcdserverpb.LeaseKeepAliveRequest).ID
	s.mutex.Lock()
	s.pending = append(s.pending, s.recorder.call(line{Kind: "renew", Session: uint64(lease)}))
	s.mutex.Unlock()
	return s.ClientStream.SendMsg(message)
}

func (s *keepAliveStream) RecvMsg(message any) error {
	if err := s.ClientStream.RecvMsg(message); err != nil {
		return err
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	answer := s.pending[0]
	s.pending = s.pending[1:]
	if seconds := message.(*etcdserverpb.LeaseKeepAliveResponse).TTL; seconds > 0 {
		answer(line{Outcome: done, TTL: time.Duration(seconds) * time.Second})
	} else {
		answer(line{Outcome: refused})
	}
	return nil
}
