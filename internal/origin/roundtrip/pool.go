// Package roundtrip sends HTTP/1.1 requests without a body on the caller's goroutine.
//
// An http.Transport has two goroutines for each connection, and passes each request and each response between them and
// the caller. A Pool avoids that: it keeps the connections itself, and parses the common responses (parse.go). It lets
// net/http parse all other responses, and leaves requests through a proxy to the Transport. docs/dev/benchmarks.md
// shows the gain.
//
// Package dialer decides when a connection is retired. Both the Pool and this package's Transport, which sends all
// other requests, report each request's result to the dialer, and close retired connections between requests.
package roundtrip

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/lib/lazyctx"
)

// Pool is an http.RoundTripper for GET and HEAD. It is safe for concurrent use.
type Pool struct {
	transport *Transport
	slots     chan struct{} // semaphore for the requests in progress; nil without a limit

	mu      sync.Mutex
	idle    map[endpoint][]*conn // the idle connections of each endpoint, the most recently used last
	sweeper *time.Timer          // closes connections that are idle too long; nil while none is idle
	// closing is true from CloseIdleConnections until the next request. While closing is true, connections are not kept
	// for reuse.
	closing bool
}

// endpoint is the scheme and the host of a URL.
type endpoint struct{ scheme, host string }

// New returns a Pool that takes its settings from t: the two dial functions, and the limits on connections, idle time
// and header size. All of these settings are required, except for MaxConnsPerHost. The Pool applies MaxConnsPerHost to
// all hosts together.
func New(t *Transport) *Pool {
	p := &Pool{transport: t, idle: make(map[endpoint][]*conn)}
	if t.MaxConnsPerHost > 0 {
		p.slots = make(chan struct{}, t.MaxConnsPerHost)
	}
	return p
}

// RoundTrip implements http.RoundTripper. Like a Transport, it repeats a request if a reused connection fails before
// the first byte of the response. GotConn is the only hook of httptrace.ClientTrace that it calls.
func (p *Pool) RoundTrip(r *http.Request) (*http.Response, error) {
	if !p.takes(r) {
		return p.transport.RoundTrip(r)
	}
	return p.SendHead(r, nil)
}

// SendHead sends a GET or HEAD on one of the Pool's connections. IsDirect must be true for r.
//
// The parameter head is nil, or holds the request line and header in encoded form. In the second case SendHead writes
// these bytes instead of encoding r, and r only provides the context, the method, the scheme and the host. SendHead
// does not use the bytes after it returns.
func (p *Pool) SendHead(r *http.Request, head []byte) (*http.Response, error) {
	ctx := r.Context()
	if err := p.enter(ctx); err != nil {
		return nil, err
	}
	for {
		c, err := p.get(ctx, endpoint{r.URL.Scheme, r.URL.Host})
		if err == nil {
			var res *http.Response
			if res, err = c.roundTrip(r, head); err == nil {
				return res, nil
			}
		}
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		} else if errors.Is(err, errStale) {
			continue
		}
		p.leave()
		return nil, err
	}
}

// takes reports whether the Pool sends a request itself, instead of passing it to the Transport. Invalid requests are
// passed on, so that the Transport reports the error.
func (p *Pool) takes(r *http.Request) bool {
	isGetOrHead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if !isGetOrHead || r.Body != nil || r.Close {
		return false
	}
	for _, values := range r.Header {
		if slices.ContainsFunc(values, func(v string) bool { return !httpguts.ValidHeaderFieldValue(v) }) {
			return false
		}
	}
	return p.IsDirect(r)
}

// IsDirect reports whether the Pool connects to the server of a request's URL itself, without a proxy.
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
func (p *Pool) enter(ctx context.Context) error {
	if p.slots == nil || ctx.Err() != nil || !lazyctx.Acquire(ctx, p.slots) {
		return context.Cause(ctx)
	}
	return nil
}

func (p *Pool) leave() {
	if p.slots != nil {
		<-p.slots
	}
}

// get returns an idle connection to the endpoint, or dials a new one. It closes idle connections that the dialer has
// retired, and those on which the server has sent bytes or closed its side.
func (p *Pool) get(ctx context.Context, to endpoint) (*conn, error) {
	for c := p.takeIdle(to); c != nil; c = p.takeIdle(to) {
		if !c.dialed.IsRetired() && c.isQuiet() {
			return c, nil
		}
		c.close()
	}
	raw, err := dial(ctx, p.transport, to)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	return newConn(p, to, raw), nil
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
