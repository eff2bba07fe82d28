package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/sockets"
)

// Front is the lean HTTP engine. It answers plain reads over HTTP/1.1 (see http1) at less cost than
// net/http. At any other request it hands the connection over to net/http, together with the bytes that it has read,
// and gets it back after a write. HTTP/2 connections stay with net/http. Both engines serve the same Gateway.
type Front struct {
	gateway  *Gateway
	server   *http.Server
	listener net.Listener
	tls      *tls.Config // nil in clear
	timeouts Timeouts
	log      *slog.Logger
	date     date
	began    time.Time
	bundles  bundleBuffers // for connections that were handed over
	leaves   func(target string) bool
	hangups  sockets.Hangups // watches the clients of long requests

	closing atomic.Bool
	mu      sync.Mutex
	open    map[*frontConn]struct{}
	done    sync.WaitGroup // of the connections in open
}

// NewFront returns a Front that accepts from ln and hands over to s, a server of NewServer with the
// Gateway's Handler. The Front uses the server's TLSConfig. ln must be a TCP listener, a ProxyListener
// or a Connections.Listener; connections of other types all go to net/http.
func NewFront(g *Gateway, s *http.Server, ln net.Listener) *Front {
	f := &Front{
		gateway: g, server: s, listener: ln, timeouts: g.timeouts, log: g.log, began: time.Now(),
		open: make(map[*frontConn]struct{}),
	}
	if s.TLSConfig != nil {
		f.tls = s.TLSConfig.Clone()
		f.tls.NextProtos = []string{"h2", "http/1.1"}
		s.TLSConfig = f.tls // tells the server to speak HTTP/2
	}
	return f
}

// Leave leaves the targets for which is returns true to the server's handler, which may answer them instead of
// the Gateway. It must be called before Serve.
func (f *Front) Leave(is func(target string) bool) { f.leaves = is }

// isForServer reports whether net/http must answer a plain request.
func (f *Front) isForServer(target string) bool {
	return f.leaves != nil && f.leaves(target) || f.gateway.core.MayStream(target)
}

// Serve answers requests until the Front is shut down, and then returns http.ErrServerClosed.
func (f *Front) Serve() error { return f.server.Serve(f.Listener()) }

// Listener returns the listener for the server's Serve. Its Accept serves the connections itself and
// only ever returns errors, so that net/http's accept loop handles these.
func (f *Front) Listener() net.Listener { return frontListener{f} }

type frontListener struct{ front *Front }

func (l frontListener) Addr() net.Addr { return l.front.listener.Addr() }

func (l frontListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.front.listener.Accept()
		if err != nil {
			return nil, err
		}
		c := &frontConn{front: l.front, Conn: conn, tcp: tcpOf(conn)}
		l.front.start(c, c.open)
	}
}

// Close stops accepting, and ends the idle connections.
func (l frontListener) Close() error {
	f := l.front
	err := f.listener.Close()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closing.Store(true)
	for c := range f.open {
		c.stop(false)
	}
	return err
}

// Shutdown stops accepting and waits for the answers under way, like that of http.Server.
func (f *Front) Shutdown(ctx context.Context) error {
	err := f.server.Shutdown(ctx)
	finished := make(chan struct{})
	go func() { defer close(finished); f.Wait() }()
	select {
	case <-finished:
		return err
	case <-ctx.Done():
		return errors.Join(err, ctx.Err())
	}
}

// Close aborts all requests under way.
func (f *Front) Close() error {
	err := f.server.Close()
	f.mu.Lock()
	for c := range f.open {
		c.stop(true)
	}
	f.mu.Unlock()
	f.Wait()
	return err
}

// Wait returns when the Front serves no connection any more.
func (f *Front) Wait() { f.done.Wait() }

// start serves a connection on a goroutine of its own, or closes it if the Front is closed.
func (f *Front) start(c *frontConn, open func() connAction) {
	if f.enter(c) {
		go c.serve(open)
	} else {
		_ = c.Conn.Close() // its error no longer matters
	}
}

func (f *Front) enter(c *frontConn) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closing.Load() {
		return false
	}
	f.open[c] = struct{}{}
	f.done.Add(1)
	return true
}

func (f *Front) leave(c *frontConn) {
	f.mu.Lock()
	delete(f.open, c)
	f.mu.Unlock()
	f.done.Done()
}

// hand gives a connection to net/http.
func (f *Front) hand(conn net.Conn) {
	one := &oneConn{conn: conn}
	_ = f.server.Serve(one) // returns after serving the connection, or at once after a shutdown
	if !one.taken {
		_ = conn.Close()
	}
}

// oneConn is a listener that returns a single connection.
type oneConn struct {
	conn  net.Conn
	taken bool
}

func (l *oneConn) Accept() (net.Conn, error) {
	if l.taken {
		return nil, net.ErrClosed
	}
	l.taken = true
	return l.conn, nil
}

func (l *oneConn) Close() error   { return nil }
func (l *oneConn) Addr() net.Addr { return l.conn.LocalAddr() }

// date caches the value of the Date header for a second.
type date struct {
	last atomic.Pointer[dateText]
}

type dateText struct {
	second int64
	text   string
}

func (d *date) at(now time.Time) string {
	second := now.Unix()
	if last := d.last.Load(); last != nil && last.second == second {
		return last.text
	}
	made := &dateText{second, now.UTC().Format(http.TimeFormat)}
	d.last.Store(made)
	return made.text
}
