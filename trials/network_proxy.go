package trials

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Proxy passes TCP connections on to one address. What is sent there takes one link, and what comes back takes another.
type Proxy struct {
	listener  net.Listener
	to        string
	out, back *Link

	mutex sync.Mutex // guards what follows
	open  map[*proxiedConnection]struct{}
}

// proxiedConnection is one connection through a proxy.
type proxiedConnection struct {
	proxy  *Proxy
	ends   []net.Conn
	framed atomic.Bool // the client has sent something that is no beginning of HTTP/2
	closed chan struct{}
	once   sync.Once
}

// NewProxy listens on a free loopback port.
func NewProxy(to string) (*Proxy, error) { return newProxy(to, newLink(), newLink()) }

// NewDelayedProxy does the same for an address with the given one-way latency.
func NewDelayedProxy(to string, delay time.Duration) (*Proxy, error) {
	p, err := NewProxy(to)
	if err != nil {
		return nil, err
	}
	distance := &Impairment{Delay: delay}
	p.out.Impair(distance)
	p.back.Impair(distance)
	return p, nil
}

func newProxy(to string, out, back *Link) (*Proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: listener, to: to, out: out, back: back, open: map[*proxiedConnection]struct{}{}}
	go p.accept()
	return p, nil
}

// Address is where the proxy listens.
func (p *Proxy) Address() string { return p.listener.Addr().String() }

// Silence blocks both directions for ever. No connection is reset. New connections are accepted, and get no answer.
func (p *Proxy) Silence() {
	nothing := &Impairment{Dead: true}
	p.out.Impair(nothing)
	p.back.Impair(nothing)
}

// Reset closes all connections at both ends, with what is on its way in them. It returns their number.
func (p *Proxy) Reset() int {
	p.mutex.Lock()
	open := make([]*proxiedConnection, 0, len(p.open))
	for one := range p.open {
		open = append(open, one)
	}
	p.mutex.Unlock()
	for _, one := range open {
		one.end()
	}
	return len(open)
}

// framed tells whether a client uses a framed connection, and not gRPC, on any of its connections.
func (p *Proxy) framed() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for one := range p.open {
		if one.framed.Load() {
			return true
		}
	}
	return false
}

// Close ends the proxy and all its connections.
func (p *Proxy) Close() {
	_ = p.listener.Close()
	p.Reset()
}

func (p *Proxy) accept() {
	for {
		from, err := p.listener.Accept()
		if err != nil {
			return
		}
		one := &proxiedConnection{proxy: p, ends: []net.Conn{from}, closed: make(chan struct{})}
		p.mutex.Lock()
		p.open[one] = struct{}{}
		p.mutex.Unlock()
		go one.connect()
	}
}

// connect dials the address behind the proxy as soon as the link lets the attempt through. The near end takes itself
// for connected already, but its first data waits for the round trip of a handshake.
func (c *proxiedConnection) connect() {
	if !sleepUnless(c.closed, time.Until(c.proxy.out.arrival())) || !c.proxy.out.awaitOpen(c.closed) {
		return
	}
	to, err := net.Dial("tcp", c.proxy.to)
	connected := c.proxy.back.arrival()
	if err != nil {
		sleepUnless(c.closed, time.Until(connected))
		c.end() // as a refused connection is ended
		return
	}
	c.proxy.mutex.Lock()
	c.ends = append(c.ends, to)
	from := c.ends[0]
	c.proxy.mutex.Unlock()
	select {
	case <-c.closed: // it was closed while the second end was dialled
		_ = to.Close()
		return
	default:
	}
	go c.pass(to, from, c.proxy.back)
	if sleepUnless(c.closed, time.Until(connected)) {
		c.pass(from, to, c.proxy.out)
	}
}

// chunk is data on its way, in one direction of a connection.
type chunk struct {
	data    []byte
	last    bool // the connection ends after it
	arrival time.Time
}

// maxInFlight is how many chunks a direction carries at most. A sender with more data waits, as with a full TCP window.
const maxInFlight = 4096

// pass copies one direction, and its end. The end takes the link, too: one host does not learn of it while nothing gets
// through from the other.
func (c *proxiedConnection) pass(from, to net.Conn, link *Link) {
	sent := make(chan *chunk, maxInFlight)
	go c.send(from, link, sent)
	for {
		var p *chunk
		select {
		case p = <-sent:
		case <-c.closed:
			return
		}
		if !sleepUnless(c.closed, time.Until(p.arrival)) || !link.awaitOpen(c.closed) {
			return
		}
		// If the far end is gone, the near end learns of it on the other link, where the end of the connection is read.
		_, err := to.Write(p.data)
		if p.last {
			c.end()
		}
		if p.last || err != nil {
			return
		}
	}
}

// send reads what leaves one end. Nothing leaves while the link is blocked, and nothing overtakes what left before it.
func (c *proxiedConnection) send(from net.Conn, link *Link, sent chan<- *chunk) {
	buffer := make([]byte, 32<<10)
	var latest time.Time
	for first := true; ; first = false {
		count, err := from.Read(buffer)
		if first && link == c.proxy.out && count > 0 {
			c.framed.Store(!bytes.HasPrefix(buffer[:count], []byte("PRI ")))
		}
		if !link.awaitOpen(c.closed) {
			return
		}
		if arrival := link.arrival(); arrival.After(latest) {
			latest = arrival
		}
		select {
		case sent <- &chunk{bytes.Clone(buffer[:count]), err != nil, latest}:
		case <-c.closed:
			return
		}
		if err != nil {
			return
		}
	}
}

func (c *proxiedConnection) end() {
	c.once.Do(func() {
		close(c.closed)
		c.proxy.mutex.Lock()
		delete(c.proxy.open, c)
		ends := c.ends
		c.proxy.mutex.Unlock()
		for _, end := range ends {
			_ = end.Close() // reads and writes fail then
		}
	})
}
