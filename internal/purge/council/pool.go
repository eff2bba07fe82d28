package council

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

// pool keeps idle connections to members for requests. A connection carries one
// request at a time.
type pool struct {
	dial func(ctx context.Context, id string, h hello) (net.Conn, error)
	now  func() time.Time

	mu    sync.Mutex
	idle  map[string][]idle // by raft id; nil once closed
	busy  map[net.Conn]struct{}
	swept time.Time
}

// idle is a connection in the pool that is not in use.
type idle struct {
	net.Conn
	since time.Time
}

const (
	// maxIdle limits the number of idle connections to one member. The limit is high because each concurrent S3 write
	// needs a connection for its purge, and opening a new connection costs more than all the other work for that write.
	maxIdle = 128
	// maxDoubtful is how many idle connections to a member are kept after a request to it has failed. The number is low
	// because the idle connections may be stuck like the failed one, and each stuck connection makes one request time
	// out.
	maxDoubtful = 4
	// idleFor is how long a connection may stay idle. The limit closes the connections to removed members.
	idleFor = time.Minute
)

func newPool(dial func(context.Context, string, hello) (net.Conn, error), now func() time.Time) *pool {
	return &pool{dial: dial, now: now, idle: make(map[string][]idle), busy: make(map[net.Conn]struct{})}
}

// get returns a connection to a member. The result used is true if the connection comes from the pool instead of a new
// dial.
func (p *pool) get(ctx context.Context, id string, h hello) (conn net.Conn, used bool, err error) {
	p.mu.Lock()
	if p.idle == nil {
		p.mu.Unlock()
		return nil, false, errClosed
	}
	if conns := p.idle[id]; len(conns) > 0 {
		conn = conns[len(conns)-1].Conn
		p.idle[id] = conns[:len(conns)-1]
		p.busy[conn] = struct{}{}
		p.mu.Unlock()
		return conn, true, nil
	}
	p.mu.Unlock()
	conn, err = p.dial(ctx, id, h)
	if err != nil {
		return nil, false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle == nil {
		conn.Close()
		return nil, false, errClosed
	}
	p.busy[conn] = struct{}{}
	return conn, false, nil
}

// put returns a connection to the pool, or closes it if healthy is false or the
// pool is full.
func (p *pool) put(id string, conn net.Conn, healthy bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ours := p.busy[conn]
	delete(p.busy, conn)
	for !healthy && len(p.idle[id]) > maxDoubtful {
		p.idle[id][0].Close()
		p.idle[id] = p.idle[id][1:]
	}
	if !healthy || !ours || p.idle == nil || len(p.idle[id]) >= maxIdle {
		conn.Close()
		return
	}
	now := p.now()
	p.idle[id] = append(p.idle[id], idle{conn, now})
	if now.Sub(p.swept) > idleFor/2 {
		p.swept = now
		p.sweep(now)
	}
}

// sweep closes connections that have been idle for longer than idleFor. The caller
// holds mu.
func (p *pool) sweep(now time.Time) {
	for id, conns := range p.idle {
		for len(conns) > 0 && now.Sub(conns[0].since) > idleFor { // conns is sorted, longest idle first
			conns[0].Close()
			conns = conns[1:]
		}
		if p.idle[id] = conns; len(conns) == 0 {
			delete(p.idle, id)
		}
	}
}

// drop closes all connections. It is called when the node leaves a council, because each connection belongs to one
// council.
func (p *pool) drop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conns := range p.idle {
		for _, conn := range conns {
			conn.Close()
		}
	}
	for conn := range p.busy {
		conn.Close()
	}
	clear(p.idle)
	clear(p.busy)
}

func (p *pool) close() {
	p.drop()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = nil
}

// call sends a request to a member and returns its response. Every request is safe to repeat, so call tries again if a
// pooled connection turns out to be dead.
func (s *replica) call(ctx context.Context, id string, q *request) (*response, error) {
	for {
		conn, used, err := s.pool.get(ctx, id, hello{purpose: forRequests, council: s.own.council})
		if err != nil {
			return &response{}, err
		}
		a, err := roundTrip(ctx, conn, q)
		s.pool.put(id, conn, err == nil)
		if err == nil {
			return a, a.err()
		}
		if !used || ctx.Err() != nil {
			return &response{}, fmt.Errorf("send %s request to %s: %w", q.Op, nameOf(id), err)
		}
	}
}

// roundTrip sends one request over a connection and reads the response.
func roundTrip(ctx context.Context, conn net.Conn, q *request) (*response, error) {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	a, err := new(response), writeMessage(conn, q)
	if err == nil {
		a, err = readResponse(conn)
	}
	if !stop() && err == nil { // ctx ended, and the connection is being closed
		err = ctx.Err()
	}
	return a, err
}
