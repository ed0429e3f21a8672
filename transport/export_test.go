package transport

import (
	"testing"

	"lockd/internal/product/connlimit"
)

// LimitConnections makes the services that the test starts share pools of this size.
func LimitConnections(t *testing.T, limit int) connlimit.Budget {
	small := connlimit.Budget{Clients: connlimit.NewPool(limit), Handshakes: connlimit.NewPool(limit)}
	budget = func() connlimit.Budget { return small }
	t.Cleanup(func() { budget = connlimit.Process })
	return small
}

// Open is how many connections there are, in both directions, whose goroutines have not ended.
func (p *Peers) Open() int {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return len(p.open)
}

// AppendEventJSON is the encoder of server-sent events.
var AppendEventJSON = appendEventJSON
