package server

import (
	"maps"
	"slices"
)

// answerClosing answers the Close calls whose sessions are cleared by now. A large session takes many entries for that,
// and its caller may rely on all its locks being free or granted to their next waiters.
func (s *Server) answerClosing() {
	if len(s.calls.closing) == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(s.calls.closing)) {
		if result := s.calls.closing[id]; !s.machine.Ending(result.Session) {
			delete(s.calls.closing, id)
			s.reply(id, result)
		}
	}
}

// failClosing ends the Close calls of a leadership that was lost. The next leader goes on clearing their sessions.
func (s *Server) failClosing() {
	for _, id := range slices.Sorted(maps.Keys(s.calls.closing)) {
		s.refuse(id, Unknown, "leadership was lost before all locks of the session were given back")
	}
	clear(s.calls.closing)
}
