package lockfsm_test

import "lockd/lockfsm"

// This file draws and compares what needs lockfsm.ShapeVersion.

// drawShapes draws the shapes of a drill's Acquires. Mostly one kind prevails, or there would seldom be two holders.
func (d *drill) drawShapes() []lockfsm.Shape {
	const shared, exclusive = lockfsm.Shared, lockfsm.Exclusive
	return pick(d, nil, nil,
		[]lockfsm.Shape{shared, shared, shared, shared, exclusive}, []lockfsm.Shape{2, 3, 3, 3, 5, 5},
		[]lockfsm.Shape{exclusive, shared, shared, 1, 2, 3})
}

func (d *drill) hasShapes() bool {
	return d.Version >= lockfsm.ShapeVersion && d.workload.shapes != nil
}

func (d *drill) drawShape() lockfsm.Shape {
	switch {
	case !d.hasShapes():
		return lockfsm.Exclusive
	case d.workload.growing > 0:
		return pick(d, d.workload.shapes...)
	}
	seats := pick(d, -1, 0, 1, lockfsm.MaxSeats, lockfsm.MaxSeats+1, 1<<16+1)
	shape := lockfsm.Seats(seats)
	valid := lockfsm.Validate(lockfsm.Acquire{Name: "a", Shape: shape}) == lockfsm.OK
	if valid != (seats == 1 || seats == lockfsm.MaxSeats) || valid && shape.Seats() != seats {
		d.fail("Seats(%d) is %v", seats, shape)
	}
	return orEdge(d, pick(d, d.workload.shapes...), shape, shape, lockfsm.Shared-1)
}

// drawGrant draws how a command names a grant: mostly as a holder does, and sometimes with another place, or none.
func (d *drill) drawGrant(name string) (lockfsm.Token, lockfsm.Place) {
	holders := d.HoldersOf(name)
	if !d.hasShapes() || len(holders) == 0 {
		return d.drawToken(name), 0
	}
	h := pick(d, holders...)
	return pick(d, h.Token, h.Token, d.drawToken(name)), pick(d, h.SharePlace(), h.SharePlace(), h.Place, 0, pick(d, d.Holders...).Place)
}

// orVerification may add a place to a repeated Acquire.
func (d *drill) orVerification(repeated lockfsm.Command) lockfsm.Command {
	acquire, is := repeated.(lockfsm.Acquire)
	if !is || !d.hasShapes() {
		return repeated
	}
	_, acquire.Place = d.drawGrant(acquire.Name)
	return acquire
}

func (d *drill) compareHolders(name string, limit int) {
	m, shape := d.machine, d.drawShape()
	token, place := d.drawGrant(name)
	d.same("Available", m.Available(name, shape), d.Available(name, shape))
	d.same("Grant", both(m.Grant(name, token, place)), both(d.GrantView(name, token, place)))
	d.same("Holders", m.Holders(name, place, limit), d.HolderViews(name, place, limit))
	d.reached.mostHolders = max(d.reached.mostHolders, m.Lock(name).Holders)
}
