package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"lockd/internal/product/clusterversion"
	"lockd/internal/product/overview"
	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// askNewer is ask for a call that servers of earlier versions don't know. It is refused as unsupported when they have
// said so as often as there are endpoints.
func (c *Client) askNewer(ctx context.Context, operation, subject string, request proto.Message) (server.Answer, error) {
	u := c.newCall(operation, subject, request)
	invoke, unknown := u.try, 0
	u.try = func(ctx context.Context, l *link) (server.Answer, wire.Address, bool, error) {
		answer, leader, sent, err := invoke(ctx, l)
		if status.Code(err) == codes.Unimplemented {
			sent = false // to nothing that could execute it
			if unknown++; unknown >= len(c.endpoints) {
				answer = lockfsm.Result{Status: lockfsm.Unsupported}
			}
		}
		return answer, leader, sent, err
	}
	return u.run(ctx)
}

// explainOptions is the error of a lock whose shape, minimum or maximum time the servers refuse. A server of an earlier
// version does not know the request, and calls it invalid.
func (m *Mutex) explainOptions(ctx context.Context, err error) error {
	refusal, is := errors.AsType[*RefusedError](err)
	if !is || refusal.denial != 0 || m.newestFeature() == "" {
		return err
	}
	needed := versionFor(lockfsm.Acquire{AtLeast: m.atLeast, AtMost: m.atMost, Shape: m.shape})
	if refusal.Reason != server.Invalid {
		return m.session.client.explainUnsupported(ctx, err, m.newestFeature(), needed)
	}
	statuses := m.session.client.statuses(ctx)
	if slices.ContainsFunc(statuses, func(seen server.Inspected) bool { return seen.Version >= needed }) {
		return err // all members know the request, so it is invalid for the reason given
	}
	return unsupported(refusal, clusterversion.Explain(m.newestFeature(), needed, statuses.Binaries()))
}

// mayBeUnknownRequest reports whether err is one of the refusals with which servers answer a request that is too new.
func mayBeUnknownRequest(err error) bool {
	refusal, is := errors.AsType[*RefusedError](err)
	return is && refusal.denial == 0 && (refusal.Reason == server.Invalid || refusal.Status == lockfsm.Unsupported)
}

// versionFor returns the first version that supports a command.
func versionFor(command lockfsm.Command) lockfsm.Version {
	version := lockfsm.Oldest
	for !version.Supports(command) {
		version++
	}
	return version
}

// newestFeature names the option that needs the highest version. It is empty if all versions know the request.
func (m *Mutex) newestFeature() string {
	switch {
	case m.shape == lockfsm.Shared:
		return "a shared lock"
	case m.shape != lockfsm.Exclusive:
		return "a semaphore"
	case m.atMost != 0:
		return "a maximum time"
	case m.atLeast != 0:
		return "a minimum time"
	}
	return ""
}

// explainUnsupported adds to a refusal as unsupported which members keep the version that a feature needs from coming
// into force. Other errors are returned as they are.
func (c *Client) explainUnsupported(ctx context.Context, err error, feature string, needed lockfsm.Version) error {
	refusal, is := errors.AsType[*RefusedError](err)
	if !is || refusal.Status != lockfsm.Unsupported {
		return err
	}
	return unsupported(refusal, clusterversion.Explain(feature, needed, c.statuses(ctx).Binaries()))
}

// explainUnknownCall is explainUnsupported for the calls that came with revocations, but need no version in force. Only
// a server that is too old refuses them, and silent members play no part.
func (c *Client) explainUnknownCall(ctx context.Context, err error, feature string) error {
	refusal, is := errors.AsType[*RefusedError](err)
	if !is || refusal.Status != lockfsm.Unsupported {
		return err
	}
	var older []clusterversion.Member
	for _, m := range c.statuses(ctx).Binaries() {
		if m.Supports != 0 && m.Supports < lockfsm.RevocationVersion {
			older = append(older, clusterversion.Member{ID: m.ID, Supports: m.Supports})
		}
	}
	if len(older) == 0 {
		return unsupported(refusal, feature+" needs newer binaries on all members")
	}
	return unsupported(refusal, clusterversion.Explain(feature, lockfsm.RevocationVersion, older))
}

func unsupported(refusal *RefusedError, detail string) error {
	return &RefusedError{Operation: refusal.Operation, Subject: refusal.Subject, Status: lockfsm.Unsupported, Detail: detail}
}

// defaultStatusTimeout limits the search for the members that hold a version back.
const defaultStatusTimeout = time.Second

// statuses returns the statuses of the servers that answer in time.
func (c *Client) statuses(ctx context.Context) (all overview.Statuses) {
	ctx, cancel := context.WithTimeout(ctx, c.settings.statusTimeout)
	defer cancel()
	var mutex sync.Mutex
	var asked sync.WaitGroup
	for _, l := range c.allLinks() {
		if l.kind == throughRelay {
			continue
		}
		asked.Go(func() {
			answer, _, _, _ := invoking(&lockdv1.StatusRequest{})(ctx, l)
			if seen, answered := answer.(server.Inspected); answered {
				mutex.Lock()
				defer mutex.Unlock()
				all = all.With(seen)
			}
		})
	}
	asked.Wait()
	return all
}
