package trials

import (
	"time"

	"lockd/internal/harness/testbed/proxy"
)

type (
	// Proxy passes TCP connections on to one address. What is sent there takes one link, and what comes back takes
	// another. Address returns where it listens, Silence blocks both directions for ever, Reset closes its connections,
	// and Close stops it.
	Proxy = proxy.Proxy
	// Link is one direction of the traffic between two hosts. Impair puts an impairment in force, and Restore removes
	// it.
	Link = proxy.Link
	// Impairment is a fault of a link: it is Dead, or has a Delay, or a Loss in parts per million. Effects returns how
	// often it has held data back.
	Impairment = proxy.Impairment
)

// NewProxy listens on a free loopback port.
func NewProxy(to string) (*Proxy, error) { return proxy.Start(proxy.Config{To: []string{to}}) }

// NewDelayedProxy is NewProxy for an address whose one-way latency is delay.
func NewDelayedProxy(to string, delay time.Duration) (*Proxy, error) { return proxy.Delayed(to, delay) }
