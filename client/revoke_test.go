package client_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/client/clienttest"
)

func TestARevocationIsSeenByHolderRenewAndHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, ctx := clienttest.Start(t).Client(client.WithOwner("ann")), within(t)
		grant, err := c.Grab(ctx, "report", client.GrabOptions{TTL: time.Minute, AtMost: time.Hour})
		require.NoError(t, err)
		holder, err := c.Holder(ctx, "report")
		require.NoError(t, err)
		require.Equal(t, time.Hour, holder.AtMost)
		require.WithinDuration(t, time.Now(), holder.GrantedAt, time.Minute)

		revoked, err := c.Revoke(ctx, "report", client.RevokeOptions{Reason: "it hangs"})
		require.NoError(t, err)
		require.Equal(t, client.Revoked{Token: grant.Token, Left: revoked.Left}, revoked)
		require.InDelta(t, time.Minute, revoked.Left, float64(20*time.Second))
		byAnn := &client.Revocation{By: "ann", Reason: "it hangs"}
		holder, err = c.Holder(ctx, "report")
		require.NoError(t, err)
		require.Equal(t, byAnn, holder.Revocation)
		for range 2 {
			told, is := errors.AsType[*client.RevokedError](c.Renew(ctx, grant.Session))
			require.True(t, is)
			require.Equal(t, &client.RevokedError{Name: "report", Token: grant.Token, Revocation: *byAnn}, told)
			require.Zero(t, told.Left())
		}

		require.NoError(t, c.CloseSession(ctx, grant.Session))
		history, err := c.History(ctx, "report")
		require.NoError(t, err)
		require.Len(t, history.Grants, 1)
		past := history.Grants[0]
		require.Equal(t, client.PastGrant{
			Token: grant.Token, Session: grant.Session, Owner: "ann", GrantedAt: holder.GrantedAt, Duration: past.Duration,
			Revocation: byAnn, Cause: "forced", EndedAt: past.EndedAt, WaitKnown: true,
		}, past)
		require.WithinDuration(t, time.Now(), past.EndedAt, time.Minute)
	})
}

func TestRevokeAffectsOneGrant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, ctx := clienttest.Start(t).Client(), within(t)
		_, err := c.Revoke(ctx, "report", client.RevokeOptions{})
		require.ErrorIs(t, err, client.ErrNotHeld)
		_, err = c.Revoke(ctx, "report", client.RevokeOptions{Reason: strings.Repeat("x", 256)})
		require.ErrorContains(t, err, "a reason is at most 255 bytes")

		first, err := c.Grab(ctx, "report", client.GrabOptions{TTL: time.Minute})
		require.NoError(t, err)
		options := client.RevokeOptions{Token: first.Token, Now: true}
		revoked, err := c.Revoke(ctx, "report", options)
		require.NoError(t, err)
		require.Equal(t, client.Revoked{Token: first.Token}, revoked)
		second, err := c.Grab(ctx, "report", client.GrabOptions{TTL: time.Minute})
		require.NoError(t, err)
		revoked, err = c.Revoke(ctx, "report", options)
		require.NoError(t, err)
		require.Equal(t, client.Revoked{Token: first.Token, Over: true}, revoked)
		require.NoError(t, c.Renew(ctx, second.Session))
	})
}

func TestAWatchMissesNothingWhileMembersRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clienttest.Start(t)
		c, ctx := cluster.Client(), t.Context()
		watching, stop := context.WithTimeout(ctx, time.Minute)
		defer stop()
		pull, end := iter.Pull2(cluster.Client().Watch(watching, "jobs/"))
		defer end()
		next := func() string {
			for {
				e, err, _ := pull()
				require.NoError(t, err)
				if e.Kind != client.EventProgress {
					return strings.TrimSpace(fmt.Sprint(e.Kind, " ", e.Name, " ", e.Cause))
				}
			}
		}
		require.Equal(t, []string{"reset  start", "synced"}, []string{next(), next()})
		for i, fault := range []func(){cluster.Failover, func() { cluster.Stop(); cluster.Restart() }} {
			fault()
			name := fmt.Sprint("jobs/", i)
			for _, name := range []string{"other", name} {
				require.NoError(t, c.Do(within(t), name, func(context.Context) error { return nil }))
			}
			require.Equal(t, []string{"granted " + name, "ended " + name + " released"}, []string{next(), next()})
		}
	})
}

func TestTheHoldersOfASharedLockAreNamedByTheirPlaces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, ctx := clienttest.Start(t).Client(), within(t)
		grants := make([]client.Grant, 4)
		for i := range grants {
			var err error
			grants[i], err = c.Grab(ctx, "index", client.GrabOptions{TTL: time.Minute, Shared: true})
			require.NoError(t, err)
		}
		token := grants[0].Token
		require.ErrorContains(t, c.Release(ctx, "index", token), "all its holders have this token")
		require.NoError(t, c.ReleaseAt(ctx, "index", token, grants[0].Place))

		_, err := c.Revoke(ctx, "index", client.RevokeOptions{})
		require.ErrorContains(t, err, "the lock has 3 holders")
		_, err = c.Revoke(ctx, "index", client.RevokeOptions{Place: grants[2].Place, Now: true})
		require.NoError(t, err)
		_, err = c.RevokeAll(ctx, "index", client.RevokeOptions{Token: token + 1})
		require.ErrorIs(t, err, client.ErrNotHeld)
		all, err := c.RevokeAll(ctx, "index", client.RevokeOptions{Now: true})
		require.NoError(t, err)
		require.Equal(t, []client.Revoked{{Token: token, Place: grants[1].Place}, {Token: token, Place: grants[3].Place}}, all)

		seat, err := c.Grab(ctx, "index", client.GrabOptions{TTL: time.Minute, Seats: 2})
		require.NoError(t, err)
		require.Equal(t, 1, seat.Seat)
	})
}
