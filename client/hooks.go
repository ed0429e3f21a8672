package client

import (
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc"

	"lockd/client/session"
	"lockd/internal/product/clienthook"
)

func init() {
	clienthook.WithClock = func(clock func() time.Duration) any { return Option(func(s *settings) { s.clock = clock }) }
	clienthook.WithObserver = func(observe func(string) clienthook.Observer) any {
		return Option(func(s *settings) { s.follow = observe })
	}
	clienthook.WithRegistration = func(options any, register func(any)) any {
		return Option(func(s *settings) {
			owner := s.owner
			for _, option := range options.([]Option) {
				option(s)
			}
			if owner != clienthook.DefaultOwner(os.Args[0]) {
				s.owner = owner // an earlier option of the program
			}
			s.register = register
		})
	}
	clienthook.WithCredentialOf = func(c any) any {
		return Option(func(s *settings) { s.credential = c.(*Client).settings.credential })
	}
	clienthook.YieldAtLimits = MutexOption(func(m *Mutex) { m.yieldsAlways = true })
	clienthook.AwaitRoomForSet = func(ctx context.Context, c any, size int, err error, retry int) error {
		return c.(*Client).awaitRoomForSet(ctx, size, err, retry)
	}
	clienthook.NoticeExpiry = func(c any) ([]uint64, bool) { return c.(*Client).noticeExpiry() }
	clienthook.Connections = func(c any) (all []grpc.ClientConnInterface) {
		for _, l := range c.(*Client).links[:len(c.(*Client).endpoints)] {
			all = append(all, l.connection)
		}
		return all
	}
	clienthook.Denial = func(s any) error {
		if denial := s.(*Session).denial.Load(); denial != nil {
			return denial
		}
		return nil
	}
}

// report tells a step to the attempt's observer, if it has one.
func (a *attempt) report(step clienthook.Step, reason error) {
	switch {
	case a.observer == nil:
	case a.grant == nil:
		a.observer(step, 0, reason)
	default:
		a.observer(step, a.grant.token, reason)
	}
}

// noticeExpiry implements clienthook.NoticeExpiry.
func (c *Client) noticeExpiry() (lost []uint64, open bool) {
	c.mutex.Lock()
	sessions := slices.Collect(maps.Keys(c.sessions))
	c.mutex.Unlock()
	for _, s := range sessions {
		s.step(session.Timeout{})
		if s.reason() != nil && s.ID() != 0 {
			lost = append(lost, s.ID())
		}
	}
	return lost, !c.isClosing()
}
