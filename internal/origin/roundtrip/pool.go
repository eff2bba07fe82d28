// Package roundtrip sends HTTP/1.1 requests without a body on the caller's goroutine.
//
// An http.Transport has two goroutines for each connection, and passes each request and each response between them and
// the caller. A Pool avoids that: it keeps the connections itself, and parses the responses. Its timeout is the
// connection's deadline, so a request on an open connection needs no timer. A Pool does not use proxies.
//
// On two cores, a node that writes its GETs itself serves 1.25 times as many small misses per CPU second as with
// net/http and the SDK's signer.
//
// Package dialer decides when a connection is retired. Both the Pool and this package's Transport, which sends all
// other requests, report each request's result to the dialer, and close retired connections between requests.
package roundtrip

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"time"
)

// ErrSilent is the error of a request whose server has sent nothing for too long.
var ErrSilent = errors.New("origin was silent for too long")

// Request is a GET or a HEAD that a Pool can send.
type Request interface {
	// AppendTo appends the request line, the header fields and the empty line to buffer.
	AppendTo(buffer []byte) []byte
	// Deadline returns when a wait for the server times out, if that wait began at since. It is called again before the
	// request fails, and may then return a later time.
	Deadline(since, now time.Time) time.Time
	// StartTimer returns a context that ends with the request's context, or at the deadline. The Pool calls it only if
	// the request must wait for a connection.
	StartTimer() context.Context
	// Opening returns a context that ends when the server's circuit breaker opens, or nil. If the request has no
	// response by then, it fails with ErrSilent.
	Opening() context.Context
}

// Dial opens a TCP connection.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Handshake starts TLS with a host on an open connection. After an error it closes the connection.
type Handshake = func(ctx context.Context, conn net.Conn, host string) (*tls.Conn, error)

// Pool sends GETs and HEADs on connections that it keeps open. It is safe for concurrent use.
type Pool struct {
	transport *Transport
	dial      Dial
	handshake Handshake
	slots     chan struct{} // semaphore for the requests in progress; nil without a limit

	mu      sync.Mutex
	idle    map[endpoint][]*conn // the idle connections of each endpoint, the most recently used last
	sweeper *time.Timer          // closes connections that are idle too long; nil while none is idle
	// closing is true from CloseIdleConnections until the next request. While closing is true, connections are not kept
	// for reuse.
	closing bool
}

// endpoint is the server of a URL.
type endpoint struct {
	host  string
	isTLS bool
}

// New returns a Pool that takes the limits on connections, idle time and header size from t. All of these settings are
// required, except for MaxConnsPerHost. The Pool applies MaxConnsPerHost to all hosts together.
func New(t *Transport, dial Dial, handshake Handshake) *Pool {
	p := &Pool{transport: t, dial: dial, handshake: handshake, idle: make(map[endpoint][]*conn)}
	if t.MaxConnsPerHost > 0 {
		p.slots = make(chan struct{}, t.MaxConnsPerHost)
	}
	return p
}

// Send sends a request to the server that a URL names, and returns the response. ctx also applies to reading the body.
//
// Send repeats the request on another connection in two cases: a reused connection fails before the response begins, or
// TCP times out because the network has lost packets. Only ctx and the request's deadline limit the number of attempts.
func (p *Pool) Send(ctx context.Context, server *url.URL, r Request) (*Response, error) {
	if err := p.enter(ctx, r); err != nil {
		return nil, err
	}
	for {
		c, err := p.get(endpoint{server.Host, server.Scheme == "https"}, r)
		if err == nil {
			var res *Response
			if res, err = c.roundTrip(ctx, r); err == nil {
				return res, nil
			}
		}
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		} else if errors.Is(err, errStale) || errors.Is(err, syscall.ETIMEDOUT) {
			continue
		}
		p.leave()
		return nil, err
	}
}

// IsDirect reports whether the server of a request's URL is reached without a proxy. Only then can the Pool send to it.
func (p *Pool) IsDirect(r *http.Request) bool {
	if r.URL.Scheme != "http" && r.URL.Scheme != "https" {
		return false
	}
	if p.transport.Proxy == nil {
		return true
	}
	proxy, err := p.transport.Proxy(r)
	return proxy == nil && err == nil
}

// enter waits until the Pool's limit on concurrent requests allows one more.
func (p *Pool) enter(ctx context.Context, r Request) error {
	if p.slots == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	select {
	case p.slots <- struct{}{}:
		return nil
	default:
	}
	ctx = r.StartTimer()
	select {
	case p.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *Pool) leave() {
	if p.slots != nil {
		<-p.slots
	}
}

// get returns an idle connection to the endpoint, or dials a new one. It closes idle connections that the dialer has
// retired.
func (p *Pool) get(to endpoint, r Request) (*conn, error) {
	for c := p.takeIdle(to); c != nil; c = p.takeIdle(to) {
		if !c.dialed.IsRetired() {
			return c, nil
		}
		c.close()
	}
	ctx := r.StartTimer()
	c, err := dial(ctx, p, to)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", cmp.Or(context.Cause(ctx), err))
	}
	return c, nil
}

func (p *Pool) takeIdle(to endpoint) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closing = false
	idle := p.idle[to]
	if len(idle) == 0 {
		return nil
	}
	c := idle[len(idle)-1]
	p.idle[to] = slices.Delete(idle, len(idle)-1, len(idle))
	return c
}

// keep adds a connection to the idle connections. If the Pool cannot keep the connection, keep returns false, and the
// caller must close it.
func (p *Pool) keep(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing || len(p.idle[c.to]) >= p.transport.MaxIdleConnsPerHost {
		return false
	}
	c.socket.request = nil
	c.idleSince, p.idle[c.to] = time.Now(), append(p.idle[c.to], c)
	if p.sweeper == nil {
		p.sweeper = time.AfterFunc(p.transport.IdleConnTimeout, func() { p.closeIdle(p.transport.IdleConnTimeout) })
	}
	return true
}

// CloseIdleConnections closes the idle connections, and those that become idle before the next request.
func (p *Pool) CloseIdleConnections() {
	p.mu.Lock()
	p.closing = true
	p.mu.Unlock()
	p.closeIdle(0)
}

// closeIdle closes the connections that have been idle for at least age. It then sets the timer p.sweeper to fire when
// the next connection reaches that age.
func (p *Pool) closeIdle(age time.Duration) {
	var old []*conn
	p.mu.Lock()
	now, next := time.Now(), age
	for to, idle := range p.idle {
		young := slices.IndexFunc(idle, func(c *conn) bool { return now.Sub(c.idleSince) < age })
		if young < 0 {
			old = append(old, idle...)
			delete(p.idle, to)
			continue
		}
		old, next = append(old, idle[:young]...), min(next, age-now.Sub(idle[young].idleSince))
		p.idle[to] = slices.Delete(idle, 0, young)
	}
	switch {
	case p.sweeper != nil && len(p.idle) > 0:
		p.sweeper.Reset(next)
	case p.sweeper != nil:
		p.sweeper.Stop()
		p.sweeper = nil
	}
	p.mu.Unlock()
	for _, c := range old {
		c.close()
	}
}
