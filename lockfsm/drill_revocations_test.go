package lockfsm_test

import (
	"math"
	"time"

	"lockd/lockfsm"
)

// This file draws what needs lockfsm.RevocationVersion.

func (d *drill) mayRevoke() bool { return d.Version >= lockfsm.RevocationVersion }

func (d *drill) drawRevoke() lockfsm.Command {
	name := d.drawName()
	token, place := d.drawGrant(name)
	return lockfsm.Revoke{
		Name: name, Token: token, Place: place, Now: d.oneIn(5),
		By: d.orOddText(pick(d, "", "z"), lockfsm.MaxOwner), Reason: d.orOddText(pick(d, "", "it is stuck"), lockfsm.MaxReason),
	}
}

// pileUpNotices revokes the locks of a large session one by one. Its renewals in between seldom acknowledge anything.
func (d *drill) pileUpNotices(c *client) lockfsm.Command {
	if d.oneIn(4) {
		next := pick[uint64](d, 0, 1, 1, 1)
		if d.oneIn(30) {
			next = d.drawNextRevocation(c.session)
		}
		return lockfsm.Renew{Sessions: []lockfsm.SessionID{c.session}, NextRevocation: []uint64{next}}
	}
	h := d.nextToRelease()
	return lockfsm.Revoke{Name: h.Name, Token: h.Token, Now: d.oneIn(2)}
}

func (d *drill) drawRenew(c *client) lockfsm.Command {
	sessions := []lockfsm.SessionID{c.session, d.drawSession(), d.drawSession()}
	renew := lockfsm.Renew{Sessions: sessions[:1+d.Below(len(sessions))]}
	if d.mayRevoke() && !d.oneIn(4) {
		for _, id := range renew.Sessions {
			renew.NextRevocation = append(renew.NextRevocation, d.drawNextRevocation(id))
		}
	}
	return renew
}

// drawNextRevocation draws what a client may say: that it does not understand revocations, or that it has acted on none
// of its notices, on some, or on all.
func (d *drill) drawNextRevocation(id lockfsm.SessionID) uint64 {
	told := d.Notices(id).All()
	if len(told) == 0 || d.oneIn(3) {
		return pick[uint64](d, 0, 1, math.MaxUint64)
	}
	return pick(d, told...).Number + uint64(d.Below(2))
}

// drawMaximum draws a maximum time, which may be just below the minimum time or equal to it.
func (d *drill) drawMaximum(minimum time.Duration) time.Duration {
	usual := pick(d, 0, 0, 0, 0, minimum, minimum+1, minimum+time.Second)
	return orEdge(d, usual, -1, minimum-1, lockfsm.MaxAtMost, lockfsm.MaxAtMost+1)
}

// drawStamp draws a time of day, which may be before the last one.
func (d *drill) drawStamp() lockfsm.Command {
	const today = 1_800_000_000_000
	usual := lockfsm.UnixTime(today + d.Below(100_000))
	const in2020, in2120 = 1_577_836_800_000, 4_733_510_400_000
	return lockfsm.Stamp{
		At:      orEdge(d, usual, 0, -1, lockfsm.UnixTime(d.Time.Milliseconds()), math.MaxInt64, in2020, in2020+1, in2120-1, in2120),
		NoFloor: d.Version >= lockfsm.FloorVersion && d.oneIn(4),
	}
}
