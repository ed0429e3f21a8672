package linearizability

import (
	"maps"
	"slices"
)

// applyRules moves the earliest end of each session as the rules of the history say.
func applyRules(h *History, sessions map[uint64]*sessionHistory) {
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Session == 0 || !h.Rules.provesLife(o) {
			continue
		}
		if sessions[o.Session] == nil {
			sessions[o.Session] = new(*neverEnds)
		}
		if s := sessions[o.Session]; position(o.Call) > s.lived {
			s.lived, s.livedBy = position(o.Call), i
		}
	}
	for _, number := range slices.Sorted(maps.Keys(sessions)) {
		sessions[number].applyRules(h)
	}
}

// provesLife reports whether the operation's session lived when the operation was called.
func (r Rules) provesLife(o *Operation) bool {
	return o.Outcome == Done && (o.Kind == Open || o.Kind == Renew || o.Kind == Acquire || o.Kind == Close && r.CloseProvesLife)
}

func (s *sessionHistory) applyRules(h *History) {
	if h.Rules.MissingRenewals && h.strict {
		s.expiry = Never
	}
	mayBreak := h.Rules.EndsWithConnection && (s.gone || !h.strict)
	if s.lived > s.expiry || s.lived > 0 && mayBreak {
		s.expiry, s.renewedBy = s.lived, s.livedBy
	}
	if s.lived > s.closed {
		s.closed, s.closedBy = s.lived, s.livedBy
	}
}
