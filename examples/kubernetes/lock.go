// Package lockdkubernetes lets Kubernetes controllers elect their leader with lockd instead of the API server. It works
// with k8s.io/client-go/tools/leaderelection, and with what is built on that, like controller-runtime. Only the Lock of
// the configuration changes:
//
//	lock := lockdkubernetes.NewLock(c, "shop/controller", identity)
//	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{Lock: lock, ...})
package lockdkubernetes

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"lockd/client"
)

// Lock is a resourcelock.Interface. The servers keep the lock for the elector's LeaseDuration after each renewal.
type Lock struct {
	client         *client.Client
	name, identity string
	grant          atomic.Pointer[client.Grant] // the latest

	// Only the elector's goroutine uses the rest.
	leading bool                              // from the elector's events
	record  resourcelock.LeaderElectionRecord // of the latest grant
	failure error                             // of the latest renewal
}

// NewLock returns a lock for one elector. The identity is the leader's name for the other copies.
//
// RenewDeadline and RetryPeriod together must be at most four fifths of LeaseDuration, like client-go's 10 and 2 of 15
// seconds. Otherwise a leader that is cut off may still work when the next one begins. Fractions of a second in
// LeaseDuration don't count. Coordinated leader election needs the API server, and does not work with this lock.
func NewLock(c *client.Client, name, identity string) *Lock {
	return &Lock{client: c, name: name, identity: identity}
}

// Token returns the fencing token of the latest leadership. Call it when OnStartedLeading begins, and pass the token to
// everything that the leader writes to: a leader that was paused may work on for RenewDeadline, beside the next one.
func (l *Lock) Token() uint64 {
	if grant := l.grant.Load(); grant != nil {
		return grant.Token
	}
	return 0
}

var (
	errNotLeading   = errors.New("this copy does not lead")
	errStillLeading = errors.New("this copy has lost the lock, and still leads")
)

// Get says who leads.
//
// A leader does not ask the servers. With ReleaseOnCancel, an elector that has failed to renew calls Get and Update
// before it cancels the leader's context. To wait for an answer then would let the leader work beyond its lease, and to
// release the lock would let the next one begin beside it.
func (l *Lock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	if l.leading && l.failure != nil {
		return nil, nil, l.failure
	}
	if l.leading {
		record := l.record
		return &record, nil, nil
	}
	holder, err := l.client.Holder(ctx, l.name)
	if err != nil {
		return nil, nil, err
	}
	if holder.Token == 0 {
		return nil, nil, apierrors.NewNotFound(schema.GroupResource{Resource: "lock"}, l.name)
	}
	record := &resourcelock.LeaderElectionRecord{
		HolderIdentity: holder.Value, LeaseDurationSeconds: 1 + int(holder.Left/time.Second), LeaderTransitions: int(holder.Token),
	}
	if holder.Value == l.identity {
		record.HolderIdentity += " (earlier)" // the elector would take the grant for its own
	}
	return record, []byte(time.Now().String()), nil // a record that does not change would count as not renewed
}

// Create takes the lock if it is free. A leader that has lost its lock must not take it again, because another one may
// have led meanwhile.
func (l *Lock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	if l.leading {
		return errStillLeading
	}
	if record.LeaseDurationSeconds < 1 {
		return errors.New("the LeaseDuration must be at least a second")
	}
	ctx, cancel := inTime(ctx, record)
	defer cancel()
	grant, err := l.client.Grab(ctx, l.name, client.GrabOptions{TTL: lease(record), Value: l.identity})
	if err == nil {
		l.grant.Store(&grant)
		l.record, l.failure = record, nil
	}
	return err
}

// Update renews the lock, or gives it back if the record names no holder.
func (l *Lock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	if !l.leading {
		return errNotLeading
	}
	grant := l.grant.Load()
	if record.HolderIdentity == "" {
		return l.client.Release(ctx, l.name, grant.Token)
	}
	err := l.renew(ctx, grant, record)
	if !errors.Is(ctx.Err(), context.Canceled) { // otherwise the leader's context has ended, and it may release the lock
		l.failure = err
	}
	return err
}

func (l *Lock) renew(ctx context.Context, grant *client.Grant, record resourcelock.LeaderElectionRecord) error {
	ctx, cancel := inTime(ctx, record)
	defer cancel()
	checked, err := l.client.Check(ctx, l.name, grant.Token)
	if err != nil {
		return err
	}
	if !checked.Valid {
		return client.ErrLost
	}
	return l.client.Renew(ctx, grant.Session)
}

func lease(record resourcelock.LeaderElectionRecord) time.Duration {
	return time.Duration(record.LeaseDurationSeconds) * time.Second
}

// inTime bounds the wait for an answer, because the elector counts the lease from the answer, and the servers from the
// request. It takes less than the fifth that NewLock leaves, so that the rest covers the drift of the clocks.
func inTime(ctx context.Context, record resourcelock.LeaderElectionRecord) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, lease(record)/6)
}

// RecordEvent is told by the elector when it begins and stops to lead.
func (l *Lock) RecordEvent(event string) { l.leading = event == "became leader" }

// Identity is the identity of NewLock.
func (l *Lock) Identity() string { return l.identity }

// Describe returns the name of the lock.
func (l *Lock) Describe() string { return l.name }
