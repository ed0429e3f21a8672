package lockfsm

import "math/bits"

// group is derived state of a lock whose grants are shares. It spares an Acquire a visit to each of them.
type group struct {
	holders int
	taken   []uint64 // bit i is set if seat i+1 is taken
}

func (g group) lowestFreeSeat() Seat {
	for i, word := range g.taken {
		if ^word != 0 {
			return Seat(64*i + bits.TrailingZeros64(^word) + 1)
		}
	}
	return Seat(64*len(g.taken) + 1)
}

// flip takes a free seat, or frees a taken one.
func (g *group) flip(seat Seat) {
	i := int(seat - 1)
	for len(g.taken) <= i/64 {
		g.taken = append(g.taken, 0)
	}
	g.taken[i/64] ^= 1 << (i % 64)
}

// countShare adds a share to its lock's group if change is 1, and removes it if change is -1.
func (m *Machine) countShare(share *grant, change int) {
	name := share.name
	g := m.groups[name]
	if share.shape != Shared {
		g.flip(share.seat)
		m.countLimit(limitKey{name, share.shape}, change)
	}
	if g.holders += change; g.holders == 0 {
		delete(m.groups, name)
	} else {
		m.groups[name] = g
	}
}

func (m *Machine) countLimit(limit limitKey, change int) {
	if count, _ := m.limits.get(limit); count+change == 0 {
		m.limits.delete(limit)
	} else {
		m.limits.set(limit, count+change)
	}
}

// fits reports whether the holders of a lock, the oldest of which has the shape held, have room for one more.
func (m *Machine) fits(name string, held, asked Shape) bool {
	if held.Seats() == 0 {
		return held == Shared && asked == Shared
	}
	lowest, _, _ := m.limits.ceiling(limitKey{name: name})
	return m.groups[name].holders < min(asked.Seats(), lowest.shape.Seats())
}
