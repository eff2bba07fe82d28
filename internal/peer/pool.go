package peer

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// conn is a client's connection to a node.
type conn struct {
	frameConn
	link        *link // the socket below TLS
	node        string
	batches     bool         // the node answers frameBatch
	unchecked   bool         // both nodes want frames without CRCs outside of TLS
	council     [16]byte     // the ID of this node's council when the connection was opened
	credentials *credentials // this node's credentials when the other side was last verified
	idleSince   time.Time
}

// pool holds a client's connections. It keeps each node's idle connections for reuse. It also tracks the connections in
// use, so that closing the pool closes them too. The pool limits how many connections to a node are opened at once.
// Without the limit, a thousand simultaneous requests would cause a thousand simultaneous handshakes, which can slow
// both nodes down until each considers the other dead. Requests beyond the limit wait for the first free connection,
// new or used.
type pool struct {
	maxIdle int           // how many idle connections are kept for each node
	maxAge  time.Duration // how long a connection may be idle
	// fits reports whether a connection may still be used. It is false if the council has changed or the CA is no
	// longer trusted. fits must not block; calls are serialized.
	fits func(*conn) bool

	mu     sync.Mutex
	closed bool
	all    map[*conn]struct{}
	idle   map[string][]*conn // by node, most recently used last
	queues map[string]*queue
}

// maxDials is how many connections to one node are opened at once.
const maxDials = 8

// queue counts the dials to a node and holds the requests that wait for a connection.
type queue struct {
	dialing int
	waiting []waiter // the urgent requests and then the others, each oldest first
}

// waiter is a request that waits for a connection.
type waiter struct {
	granted  chan grant // has the capacity 1
	isUrgent bool
}

// add queues a request, and returns the channel on which it gets its grant. The caller holds pool.mu.
func (q *queue) add(isUrgent bool) chan grant {
	at := len(q.waiting)
	for isUrgent && at > 0 && !q.waiting[at-1].isUrgent {
		at--
	}
	w := waiter{make(chan grant, 1), isUrgent}
	q.waiting = slices.Insert(q.waiting, at, w)
	return w.granted
}

// grant is the outcome of a wait for a connection: a connection, an error, or neither. If both fields are nil, the
// request must open a connection itself, and then call dialed.
type grant struct {
	conn *conn
	err  error
}

func newPool(maxIdle int, maxAge time.Duration, fits func(*conn) bool) *pool {
	return &pool{
		maxIdle: maxIdle, maxAge: maxAge, fits: fits,
		all: make(map[*conn]struct{}), idle: make(map[string][]*conn), queues: make(map[string]*queue),
	}
}

// add adds a new connection that is in use. It returns false if the pool is closed.
func (p *pool) add(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.all[c] = struct{}{}
	}
	return !p.closed
}

// get returns a connection to node. It prefers the most recently used idle connection, but skips idle connections if
// fresh is set. It may also wait for a connection that another request has finished with. If get returns neither a
// connection nor an error, the caller must dial, and must then call dialed even if the dial has failed. An
// urgent request waits ahead of the others.
func (p *pool) get(ctx context.Context, node string, fresh, isUrgent bool) (*conn, error) {
	p.mu.Lock()
	c, stale := p.takeIdle(node, fresh)
	if c != nil {
		p.mu.Unlock()
		return c, nil
	}
	if len(stale) > 0 {
		p.mu.Unlock()
		for _, c := range stale {
			c.abort()
		}
		p.mu.Lock()
	}
	q := p.queues[node]
	if q == nil {
		q = &queue{}
		p.queues[node] = q
	}
	if q.dialing < maxDials || p.closed {
		q.dialing++
		p.mu.Unlock()
		return nil, nil
	}
	mine := q.add(isUrgent)
	p.mu.Unlock()
	select {
	case t := <-mine:
		return t.conn, t.err
	case <-ctx.Done():
		p.leaveQueue(node, mine)
		return nil, ctx.Err()
	}
}

// getIdle returns the idle connection to node that was used last, or nil. It never waits.
func (p *pool) getIdle(node string) *conn {
	p.mu.Lock()
	c, stale := p.takeIdle(node, false)
	p.mu.Unlock()
	for _, c := range stale {
		c.abort()
	}
	return c
}

// takeIdle removes and returns the most recently used idle connection. If that connection may no longer be used,
// takeIdle instead removes all idle connections to the node and returns them as stale, for the caller to close. The
// caller holds mu.
func (p *pool) takeIdle(node string, fresh bool) (c *conn, stale []*conn) {
	idle := p.idle[node]
	if len(idle) == 0 || fresh {
		return nil, nil
	}
	if c = idle[len(idle)-1]; p.fits(c) {
		idle[len(idle)-1] = nil
		p.idle[node] = idle[:len(idle)-1]
		return c, nil
	}
	for _, c := range idle {
		delete(p.all, c)
	}
	delete(p.idle, node)
	return nil, idle
}

// leaveQueue removes a waiting request from the queue. In the meantime the request may have been granted a connection
// or the permission to dial. leaveQueue then gives that grant back, so that another request can use it.
func (p *pool) leaveQueue(node string, mine chan grant) {
	p.mu.Lock()
	q := p.queues[node]
	if i := slices.IndexFunc(q.waiting, func(w waiter) bool { return w.granted == mine }); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
		p.mu.Unlock()
		return
	}
	p.mu.Unlock()
	switch t := <-mine; {
	case t.conn != nil:
		p.put(t.conn, t.conn.idleSince)
	case t.err == nil:
		p.dialed(node)
	}
}

// serve sends t to the first waiting request, and so ends its wait. It returns false if no request is waiting. The
// caller holds pool.mu.
func (q *queue) serve(t grant) bool {
	if q == nil || len(q.waiting) == 0 {
		return false
	}
	q.waiting[0].granted <- t
	q.waiting = q.waiting[1:]
	return true
}

// dialed reports the end of a dial that get has allowed, and lets the next waiting request dial.
func (p *pool) dialed(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.queues[node]
	q.dialing--
	for q.dialing < maxDials && q.serve(grant{}) {
		q.dialing++
	}
}

// failWaiting fails all requests that wait for a connection to node.
func (p *pool) failWaiting(node string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.queues[node]
	for q.serve(grant{err: err}) { // until the queue is empty
	}
}

// put returns a connection to the pool after a complete response.
func (p *pool) put(c *conn, now time.Time) {
	p.mu.Lock()
	c.idleSince = now
	fits := p.fits(c)
	if fits && p.queues[c.node].serve(grant{conn: c}) {
		p.mu.Unlock()
		return
	}
	keep := fits && !p.closed && len(p.idle[c.node]) < p.maxIdle
	if keep {
		p.idle[c.node] = append(p.idle[c.node], c)
	} else {
		delete(p.all, c)
	}
	p.mu.Unlock()
	if !keep {
		c.abort()
	}
}

// drop closes a connection that is in use.
func (p *pool) drop(c *conn) {
	p.mu.Lock()
	delete(p.all, c)
	p.mu.Unlock()
	c.abort()
}

// sweep closes the connections that have been idle for too long.
func (p *pool) sweep(now time.Time) {
	var old []*conn
	p.mu.Lock()
	for node, idle := range p.idle {
		fresh := slices.IndexFunc(idle, func(c *conn) bool { return now.Sub(c.idleSince) < p.maxAge })
		if fresh < 0 {
			fresh = len(idle)
			delete(p.idle, node)
		} else {
			p.idle[node] = slices.Clone(idle[fresh:])
		}
		old = append(old, idle[:fresh]...)
	}
	for _, c := range old {
		delete(p.all, c)
	}
	p.mu.Unlock()
	for _, c := range old {
		c.abort()
	}
}

// close closes every connection, in use or not.
func (p *pool) close() {
	p.mu.Lock()
	all := p.all
	p.closed, p.all, p.idle = true, nil, nil
	for _, q := range p.queues {
		for q.serve(grant{err: net.ErrClosed}) { // until the queue is empty
		}
	}
	p.mu.Unlock()
	for c := range all {
		c.abort()
	}
}

// size returns the number of connections.
func (p *pool) size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all)
}
