package lockfsm

// A waiter joins the present holders of a lock in two steps. Whatever makes room for it only notes the lock, and
// admitWaiters makes the grants. So no lock is granted to a session that the same entry is about to end, and the work
// of an entry has one bound, however many departures it has.

// Available reports whether an Acquire with this name and shape would be granted at once, given the lock's present
// grants and waiters.
func (m *Machine) Available(name string, shape Shape) bool {
	first := m.firstGrant(name)
	return m.admitsNewcomer(&first, shape)
}

func (m *Machine) admitsNewcomer(first *grant, shape Shape) bool {
	return first.state == noGrant || m.fits(first.name, first.shape, shape) && m.queued[first.name] == 0
}

// hasRoomForHead reports whether the first waiter of a lock fits in beside the holders.
func (m *Machine) hasRoomForHead(name string) bool {
	if m.groups[name].holders == 0 || m.queued[name] == 0 {
		return false
	}
	_, head, _ := m.queue.ceiling(queueKey{name: name})
	return m.fits(name, m.firstGrant(name).shape, head.shape)
}

// noteRoom must be called when the holders of a lock or the head of its queue have changed.
func (m *Machine) noteRoom(name string) {
	if m.hasRoomForHead(name) {
		m.admitting.set(nameKey(name), struct{}{})
	} else if m.admitting.len() > 0 {
		m.admitting.delete(nameKey(name))
	}
}

// admissionsOfEntry returns how many waiters the present entry may admit. The Release of a writer takes a whole step,
// so that its readers enter together. While earlier entries have left some, the entry's own step is the bound.
func (m *Machine) admissionsOfEntry() int {
	if m.admitting.len() > 0 {
		return m.step
	}
	return m.stepOf(Clock{})
}

// admitWaiters grants locks to the waiters that have room, in the order of names and places.
func (m *Machine) admitWaiters(applied *Applied) {
	for m.admissions > 0 && m.admitting.len() > 0 {
		name, _, _ := m.admitting.ceiling("")
		if m.dropDeadHead(string(name), applied) {
			m.admissions--
		} else {
			m.grantToHead(string(name), applied)
			applied.Work++
		}
	}
}

// grantToHead grants a lock to its first waiter.
func (m *Machine) grantToHead(name string, applied *Applied) {
	at, _, found := m.queue.ceiling(queueKey{name: name})
	assert(found && at.name == name, "a lock counts its waiters")
	head, first := m.dequeue(at), m.firstGrant(name)
	m.settle(at, &head, m.grant(at, &head, &first), applied)
	m.admissions--
	m.noteRoom(name)
}
