package gateway

import (
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
)

// ConnectionBounds limit how many connections clients may have open; 0 is no limit.
type ConnectionBounds struct {
	Total int
	// PerAddress limits each client address (for IPv6 each /64) except Proxies, which carry the
	// connections of many clients. With the PROXY protocol the client's address counts, not the proxy's.
	PerAddress int
	Proxies    *auth.Networks
}

// Connections counts and limits the connections of clients. At the total limit a new connection
// replaces the one that has been idle for longest, never one with a request under way. Accepting
// never stops: that would lock out all clients, and the health probes of load balancers.
// Safe for concurrent use.
type Connections struct {
	began              time.Time
	tooMany, ofAddress *metrics.Counter

	makeRoom atomic.Value // func() bool: ends a busy connection whose client is slow

	mu        sync.Mutex
	bounds    ConnectionBounds
	open      []*clientConn // in no order
	addresses map[netip.Addr]int
	// closing has the connections of each limited address that have sent their last response, the oldest first.
	closing map[netip.Addr][]*clientConn
}

// NewConnections returns connections without limits. Their metrics are in set.
func NewConnections(set *metrics.Set) *Connections {
	c := &Connections{
		began: time.Now(), addresses: make(map[netip.Addr]int), closing: make(map[netip.Addr][]*clientConn),
		tooMany:   set.GetOrCreateCounter(`rookery_limits_hit_total{limit="connections"}`),
		ofAddress: set.GetOrCreateCounter(`rookery_limits_hit_total{limit="address_connections"}`),
	}
	set.NewGauge(`rookery_connections{state="busy"}`, func() float64 {
		busy, _ := c.count()
		return float64(busy)
	})
	set.NewGauge(`rookery_connections{state="waiting"}`, func() float64 {
		_, waiting := c.count()
		return float64(waiting)
	})
	set.NewGauge("rookery_connections_max", func() float64 {
		c.mu.Lock()
		defer c.mu.Unlock()
		return float64(c.bounds.Total)
	})
	return c
}

// Bound replaces the limits. Connections above a new total are closed when the next one arrives;
// those above the limit of an address stay.
func (c *Connections) Bound(b ConnectionBounds) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bounds = b
}

// SpareSlowest lets g abort the response with the slowest client when all connections are busy and another one
// arrives.
func (c *Connections) SpareSlowest(g *Gateway) { c.makeRoom.Store(g.endSlowest) }

// Listener returns ln with counted connections. It belongs between ProxyListener and Listener, and
// its server must be one of NewServer.
func (c *Connections) Listener(ln net.Listener) net.Listener { return &countingListener{ln, c} }

type countingListener struct {
	net.Listener
	all *Connections
}

func (l *countingListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		tcp, ok := conn.(tcpConn)
		if err != nil || !ok {
			return conn, err
		}
		counted := &clientConn{tcpConn: tcp, all: l.all}
		if l.all.enter(counted) {
			return counted, nil
		}
		_ = conn.Close() // at the limit, with no connection to replace
	}
}

// enter counts a connection, and ends idle ones to make room. It returns false if all others are
// busy.
func (c *Connections) enter(conn *clientConn) bool {
	conn.since.Store(c.now())
	for {
		longest, entered := c.tryEnter(conn)
		if entered {
			return true
		}
		c.tooMany.Inc()
		if longest == nil {
			makeRoom, _ := c.makeRoom.Load().(func() bool)
			if makeRoom == nil || !makeRoom() {
				return false
			}
			c.add(conn) // exceeds the limit until the other has ended
			return true
		}
		longest.end()
	}
}

// tryEnter counts a connection if there is room. Otherwise it removes an idle one from the count
// and returns it for the caller to end.
func (c *Connections) tryEnter(conn *clientConn) (longest *clientConn, entered bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bounds.Total == 0 || len(c.open) < c.bounds.Total {
		c.put(conn)
		return nil, true
	}
	if longest = c.longestIdle(); longest != nil {
		c.remove(longest)
	}
	return longest, false
}

func (c *Connections) add(conn *clientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(conn)
}

// put counts a connection; the caller holds mu.
func (c *Connections) put(conn *clientConn) {
	conn.index = len(c.open)
	c.open = append(c.open, conn)
}

const (
	// maxSampled is how many connections longestIdle looks at. With no more open it looks at all.
	maxSampled = 1024
	// maxCompared is how many idle ones it compares when it samples at random. In 99 of 100 cases
	// the chosen one is among the 7 % that have been idle for longest.
	maxCompared = 64
)

// longestIdle returns an idle connection to end, marked so that it cannot become busy; nil if all
// are busy.
func (c *Connections) longestIdle() *clientConn {
	for {
		longest, since := c.oldest()
		if longest == nil || longest.since.CompareAndSwap(since, ended) {
			return longest
		}
	}
}

func (c *Connections) oldest() (longest *clientConn, since int64) {
	since = math.MaxInt64
	all := len(c.open) <= maxSampled
	for i, waiting := 0, 0; i < min(len(c.open), maxSampled) && (all || waiting < maxCompared); i++ {
		conn := c.open[i]
		if !all {
			conn = c.open[rand.IntN(len(c.open))]
		}
		at := conn.since.Load()
		if at > busy {
			waiting++
		}
		if at > busy && at < since {
			longest, since = conn, at
		}
	}
	return longest, since
}

// remove takes a connection off the count. Further calls do nothing.
func (c *Connections) remove(conn *clientConn) {
	if conn.index == gone {
		return
	}
	last := len(c.open) - 1
	moved := c.open[last]
	c.open[conn.index], moved.index = moved, conn.index
	c.open[last] = nil
	c.open, conn.index = c.open[:last], gone
	c.unname(conn)
}

func (c *Connections) leave(conn *clientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(conn)
}

func (c *Connections) count() (busy, waiting int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.open {
		if conn.waits() {
			waiting++
		}
	}
	return len(c.open) - waiting, waiting
}

// now is the time since c was created, in nanoseconds and above 0, as clientConn.since stores it.
func (c *Connections) now() int64 { return c.at(time.Now()) }

func (c *Connections) at(now time.Time) int64 { return int64(now.Sub(c.began)) + 1 }
