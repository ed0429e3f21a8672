package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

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
	if refusal.Reason == server.Invalid {
		err = &RefusedError{Operation: refusal.Operation, Subject: refusal.Subject, Status: lockfsm.Unsupported}
	}
	command := lockfsm.Acquire{AtLeast: m.atLeast, AtMost: m.atMost, Shape: m.shape}
	return m.session.client.explainUnsupported(ctx, err, m.newestFeature(), command)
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

// explainUnsupported adds to a refusal as unsupported which members need an upgrade for a feature. The feature came
// with the same version as command. Other errors are returned as they are.
func (c *Client) explainUnsupported(ctx context.Context, err error, feature string, command lockfsm.Command) error {
	refusal, is := errors.AsType[*RefusedError](err)
	if !is || refusal.Status != lockfsm.Unsupported {
		return err
	}
	detail := feature + " needs newer binaries on all members"
	if outdated := c.outdatedMembers(ctx, command); len(outdated) > 0 {
		detail = feature + " needs a newer binary on " + strings.Join(outdated, ", ")
	}
	return &RefusedError{Operation: refusal.Operation, Subject: refusal.Subject, Status: lockfsm.Unsupported, Detail: detail}
}

// defaultStatusTimeout limits the search for members that are too old.
const defaultStatusTimeout = time.Second

// outdatedMembers returns the members that do not support a command, as far as the servers know. That includes
// those that are down and have not told the leader their version.
func (c *Client) outdatedMembers(ctx context.Context, command lockfsm.Command) (outdated []string) {
	ctx, cancel := context.WithTimeout(ctx, c.settings.statusTimeout)
	defer cancel()
	versions := map[uint64]lockfsm.Version{}
	var mutex sync.Mutex
	var asked sync.WaitGroup
	for _, l := range c.allLinks() {
		if l.kind == throughRelay {
			continue
		}
		asked.Go(func() {
			answer, _, _, _ := invoking(&lockdv1.StatusRequest{})(ctx, l)
			seen, answered := answer.(server.Inspected)
			if !answered {
				return // the leader knows the version of that member
			}
			mutex.Lock()
			defer mutex.Unlock()
			versions[uint64(seen.Node.ID)] = seen.Supports
			for _, member := range seen.Members {
				id := uint64(member.Member)
				versions[id] = max(versions[id], member.Supports)
			}
		})
	}
	asked.Wait()
	for _, id := range slices.Sorted(maps.Keys(versions)) {
		if !versions[id].Supports(command) {
			outdated = append(outdated, fmt.Sprintf("member %d", id))
		}
	}
	return outdated
}
