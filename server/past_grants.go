package server

import "lockd/lockfsm"

// The sizes in memory of a Grant and of a lock's history, beside their texts.
const (
	grantOverhead   = 80
	historyOverhead = 160
)

// families is the number of groups into which the histories are divided.
const families = 64

// filingBatch is how many ended grants are filed together. A lock's history is seldom in the processor's cache when its
// grant ends, and in a batch the waits for memory overlap.
const filingBatch = 4096

// pastGrants remembers ended grants in bounded memory. A busy lock only replaces its own oldest grants. When memory is
// full, the family that takes the most loses the lock that was idle for longest. So a million locks that are each used
// once, such as video/1 to video/1000000, don't push out the lock of a nightly job either.
type pastGrants struct {
	byName   map[string]*lockHistory
	families [families]family
	bytes    int
	maxBytes int
	unfiled  []endedGrant
}

type endedGrant struct {
	name string
	Grant
}

// family is the histories of the locks whose names have the same familyOf, in a list by their last use.
type family struct {
	oldest, newest *lockHistory
	bytes          int
	horizon        Horizon // of the locks that have no history
}

type lockHistory struct {
	name         string
	grants       []Grant // a ring once it is full
	oldest       int     // the index of the oldest grant
	horizon      Horizon
	bytes        int
	older, newer *lockHistory
}

// familyOf hashes the letters with which a name begins.
func familyOf(name string) int {
	sum := 0
	for i := 0; i < len(name) && ('a' <= name[i]|0x20 && name[i]|0x20 <= 'z' || name[i] >= 0x80); i++ {
		sum = (sum*31 + int(name[i])) % 65521
	}
	return sum % families
}

func grantTextBytes(g *Grant) int {
	if g.Revocation == nil {
		return len(g.Owner)
	}
	return len(g.Owner) + grantOverhead + len(g.Revocation.By) + len(g.Revocation.Reason)
}

// skipTo is called for a machine that was restored from a snapshot. What has ended until then is not known here.
func (p *pastGrants) skipTo(m *lockfsm.Machine) {
	*p = pastGrants{byName: map[string]*lockHistory{}, maxBytes: p.maxBytes}
	if m.Last() == 0 { // not Counts: a recovered cluster counts from zero, and its locks have a past
		return
	}
	for i := range p.families {
		p.families[i].horizon = Horizon{m.Revision(), m.TimeOfDay()}
	}
}

// add remembers the grant of an EventEnded.
func (p *pastGrants) add(e *lockfsm.Event) {
	p.unfiled = append(p.unfiled, endedGrant{name: e.Name})
	if p.unfiled[len(p.unfiled)-1].describe(e); len(p.unfiled) == filingBatch {
		p.fileAll()
	}
}

func (p *pastGrants) fileAll() {
	for i := range p.unfiled {
		p.file(&p.unfiled[i])
	}
	p.unfiled = p.unfiled[:0]
	p.check()
}

// check panics if the account of the memory is wrong, by which the histories are bounded.
func (p *pastGrants) check() {
	bytes := 0
	for i := range p.families {
		bytes += p.families[i].bytes
	}
	if bytes != p.bytes || bytes > p.maxBytes || bytes < len(p.byName)*historyOverhead {
		panic("server: the size of the histories is wrong")
	}
}

func (p *pastGrants) file(e *endedGrant) {
	f, h := &p.families[familyOf(e.name)], p.byName[e.name]
	if h == nil {
		h = &lockHistory{name: e.name, horizon: f.horizon}
		p.byName[e.name] = h
	} else {
		p.unlink(f, h)
	}
	h.add(&e.Grant)
	p.link(f, h)
	for p.bytes > p.maxBytes {
		p.evict()
	}
}

func (h *lockHistory) add(g *Grant) {
	if len(h.grants) == 0 {
		h.bytes = historyOverhead + len(h.name)
	}
	h.bytes += grantTextBytes(g)
	if room := cap(h.grants); len(h.grants) == room && room < MaxHistory { // append could grow beyond MaxHistory
		h.grants = append(make([]Grant, 0, min(max(1, 2*room), MaxHistory)), h.grants...)
		h.bytes += (cap(h.grants) - room) * grantOverhead
	}
	if len(h.grants) < MaxHistory {
		h.grants = append(h.grants, *g)
		return
	}
	dropped := &h.grants[h.oldest]
	h.bytes -= grantTextBytes(dropped)
	h.horizon = Horizon{dropped.EndedRevision, dropped.EndedAt}
	*dropped, h.oldest = *g, (h.oldest+1)%MaxHistory
}

// newestFirst returns the grant with i newer ones.
func (h *lockHistory) newestFirst(i int) *Grant {
	return &h.grants[(h.oldest+len(h.grants)-1-i)%len(h.grants)]
}

func (p *pastGrants) evict() {
	largest := &p.families[0]
	for i := range p.families {
		if f := &p.families[i]; f.bytes > largest.bytes {
			largest = f
		}
	}
	h := largest.oldest
	p.unlink(largest, h)
	delete(p.byName, h.name)
	last := h.newestFirst(0)
	largest.horizon = Horizon{last.EndedRevision, last.EndedAt}
}

func (p *pastGrants) link(f *family, h *lockHistory) {
	if h.older = f.newest; f.newest == nil {
		f.oldest = h
	} else {
		f.newest.newer = h
	}
	f.newest = h
	f.bytes, p.bytes = f.bytes+h.bytes, p.bytes+h.bytes
}

func (p *pastGrants) unlink(f *family, h *lockHistory) {
	if h.older == nil {
		f.oldest = h.newer
	} else {
		h.older.newer = h.newer
	}
	if h.newer == nil {
		f.newest = h.older
	} else {
		h.newer.older = h.older
	}
	h.older, h.newer = nil, nil
	f.bytes, p.bytes = f.bytes-h.bytes, p.bytes-h.bytes
}

// of appends the ended grants of a lock, the newest first, and returns which ones may be missing.
func (p *pastGrants) of(name string, grants []Grant) ([]Grant, Horizon) {
	p.fileAll()
	h := p.byName[name]
	if h == nil {
		return grants, p.families[familyOf(name)].horizon
	}
	bytes := historyOverhead + len(name) + cap(h.grants)*grantOverhead
	for i := range h.grants {
		grants, bytes = append(grants, *h.newestFirst(i)), bytes+grantTextBytes(&h.grants[i])
	}
	if bytes != h.bytes {
		panic("server: the size of a history is wrong")
	}
	return grants, h.horizon
}
