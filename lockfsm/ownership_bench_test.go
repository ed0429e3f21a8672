package lockfsm

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkTicket applies what one lock over HTTP writes, beside 63 other tickets of the same caller.
func BenchmarkTicket(b *testing.B) {
	for _, identity := range []string{"", "jwt:https://kubernetes.default.svc.cluster.local/system:serviceaccount:video:worker"} {
		b.Run(fmt.Sprint("rules=", identity != ""), func(b *testing.B) {
			m, applied, entry := New(), new(Applied), []byte(nil)
			m.version = Newest
			apply := func(by Caller, command Command) {
				if by.Quota = (Quota{1000, 1000, 1000}); identity != "" {
					command = Attributed{by, command}
				}
				entry = Newest.Encode(entry[:0], command)
				if err := m.Apply(m.revision+1, 0, entry, applied); err != nil || applied.Result.Status != OK {
					b.Fatal(err, applied.Result)
				}
			}
			var tickets [64]SessionID
			for i := 0; b.Loop(); i = (i + 1) % len(tickets) {
				if ticket := tickets[i]; ticket != 0 {
					apply(Caller{OfSession: true}, Acquire{Request: Request{Session: ticket, Sequence: 1}, Name: "video/1"})
					apply(Caller{OfSession: true}, Close{Session: ticket})
				}
				apply(Caller{Identity: identity}, Open{TTL: time.Minute})
				tickets[i] = applied.Result.Session
			}
		})
	}
}
