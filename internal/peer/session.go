package peer

import (
	"container/list"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/sockets"
)

// session is the server's side of one connection. One goroutine reads the requests and answers them. If a response
// waits long, responseContext starts a second goroutine, which reads from the connection to detect a disconnect.
type session struct {
	server      *Server
	frameConn   frameConn
	secure      *tls.Conn
	below       *sockets.Gatherer
	link        *link        // the socket under the Gatherer
	clear       bool         // objects' bytes are sent unencrypted, outside of TLS
	unchecked   bool         // objects' bytes are also sent without CRCs, if a request allows that
	sealer      *sealer      // encrypts objects' bytes for frameSealed; nil if that frame type is not used
	peer        string       // the client node's name; "" until the hello
	credentials *credentials // this node's credentials when the client was last verified
	// council is the ID of the council that this node belonged to when the connection was opened.
	council [16]byte

	shaking    *list.Element // this session's element in Server.shaking
	counted    bool          // the session is counted in Server.nodes; guarded by Server.mu
	handedOver bool          // the council or the HTTP server now owns the connection

	writing   chan struct{} // a lock that is held while frames are written
	keepalive keepalive
	// watchTimer starts the watch for a disconnect. waiting is the context of the last response whose handler waited.
	watchTimer *time.Timer
	waiting    atomic.Pointer[responseContext]
	spare      [1]byte // a buffer for the extra read that checks that a body has ended

	ctx    context.Context // ends with the connection; set by serve
	cancel context.CancelFunc

	mu   sync.Mutex
	idle bool // the session waits for a request
}

// maxHandshake limits the duration of a handshake even if StallTimeout is longer. The other side is not authenticated
// yet, so it must not be able to hold a connection for long.
const maxHandshake = 30 * time.Second

// recordBytes is the largest payload of a TLS record (RFC 8446 §5.1). crypto/tls needs one write for each record.
const recordBytes = 16 << 10

var errFull = errors.New("too many connections from nodes")

func newSession(s *Server, raw net.Conn) *session {
	link := newLink(raw, s.buffers, s.opts.StallTimeout)
	below := &sockets.Gatherer{Conn: link}
	credentials := s.opts.Identity.latest()
	secure := tls.Server(below, credentials.server)
	return &session{
		server: s, credentials: credentials, frameConn: frameConn{Conn: secure, raw: raw},
		secure: secure, below: below, link: link,
		writing: make(chan struct{}, 1),
	}
}

// run serves the connection until it is closed or the council has taken it over.
func (s *session) run() {
	if err := s.begin(); err != nil {
		s.server.opts.Log.Debug("peer handshake",
			"remote", s.frameConn.raw.RemoteAddr().String(), "peer", s.peer, "err", err)
	}
}

func (s *session) begin() error {
	if err := s.handshake(); err != nil {
		return err
	}
	switch protocol, id := s.secure.ConnectionState().NegotiatedProtocol, s.server.opts.Identity; protocol {
	case id.council:
		return s.handOver(s.server.opts.Council)
	case id.http:
		return s.handOver(s.server.opts.HTTP)
	}
	if err := s.greet(); err != nil {
		return err
	}
	s.serve()
	return nil
}

// serve answers the requests of a connection after the hellos.
func (s *session) serve() {
	s.ctx, s.cancel = context.WithCancel(s.server.ctx)
	s.keepalive.timer = time.AfterFunc(math.MaxInt64, s.sendKeepalive) // idle until startKeepalive resets it
	defer s.keepalive.timer.Stop()
	s.watchTimer = time.AfterFunc(math.MaxInt64, func() { s.waiting.Load().watchIfPending() })
	defer s.watchTimer.Stop()
	var next <-chan *request // not nil if another goroutine reads the next request
	var r request
	for ok := true; ok && s.setIdle(true); {
		if next == nil {
			ok = s.readRequest(&r)
			// s.link holds the previous response back, and normally writes it at the start of the next read from the
			// socket. If this request was already buffered, no such read happens. So always flush the link here.
			s.link.flush()
		} else if read := <-next; read != nil {
			r = *read
		} else {
			ok = false
		}
		if next = nil; ok && s.setIdle(false) {
			ctx := &responseContext{session: s}
			ok = s.respond(ctx, &r)
			next = ctx.close()
		}
	}
	s.link.flush()
	s.abort()
	if next != nil {
		<-next
	}
}

// setIdle records whether the session is waiting for a request, and starts the idle timeout if it is. It returns false
// if the server is shutting down.
func (s *session) setIdle(idle bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.server.draining:
		return false
	default:
	}
	if s.idle = idle; idle {
		timeout := s.server.opts.IdleTimeout
		s.link.extendRead(time.Now().Add(timeout), min(timeout/8, time.Second/2))
	}
	return true
}

// wake interrupts the session's wait for its next request. The server calls wake when it begins to shut down.
func (s *session) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idle {
		_ = s.frameConn.raw.SetReadDeadline(time.Unix(1, 0)) // it fails only on a closed connection
	}
}

// abort closes the connection and cancels the response in progress.
func (s *session) abort() {
	s.cancel()
	s.frameConn.abort()
}

// readRequest reads a request into r. It returns false if the connection must be closed.
func (s *session) readRequest(r *request) bool {
	t, length, err := s.frameConn.readHeader()
	if err == nil {
		*r, err = s.decodeRequest(t, length)
	}
	if errors.Is(err, errFrame) {
		s.server.opts.Log.Warn("malformed request from a peer", "peer", s.peer, "err", err)
	}
	return err == nil
}

// decodeRequest reads and decodes the payload of a request. The session takes a buffer only at this point, so that idle
// connections hold none.
func (s *session) decodeRequest(t frameType, length int) (request, error) {
	buf := s.server.buffers.Large()
	defer s.server.buffers.Put(buf)
	if t == frameBatch && s.server.opts.Hit != nil {
		payload, err := s.frameConn.readPayload(frameBatch, t, length, buf)
		if err != nil {
			return request{}, err
		}
		return decodeBatch(payload)
	}
	payload, err := s.frameConn.readPayload(frameRequest, t, length, buf)
	if err != nil {
		return request{}, err
	}
	r, err := decodeRequest(payload)
	if err == nil {
		r.read.Asker = s.peer
	}
	return r, err
}

// handshake does the TLS handshake, which authenticates the client and selects the
// protocol.
func (s *session) handshake() error {
	if err := s.frameConn.SetDeadline(time.Now().Add(min(s.server.opts.StallTimeout, maxHandshake))); err != nil {
		return err
	}
	if err := s.secure.HandshakeContext(s.server.ctx); err != nil {
		if refused, ok := errors.AsType[*refusal](asRefusal(err)); ok {
			s.server.counters.refuse(refused.why)
		}
		return err
	}
	if !s.server.authenticated(s) {
		return errFull
	}
	return nil
}

// greet reads the client's hello and answers it.
func (s *session) greet() error {
	buf := s.server.buffers.Large()
	defer s.server.buffers.Put(buf)
	payload, err := s.frameConn.readFrame(frameHello, buf)
	if err != nil {
		return err
	}
	opts := &s.server.opts
	self := hello{
		protocol: Protocol, minProtocol: MinProtocol, council: opts.CouncilID(),
		name: opts.Self, fingerprint: opts.Fingerprint, clear: opts.ClearBodies,
		unchecked: opts.Unchecked, batches: opts.Hit != nil, sealed: canSeal(),
	}
	s.council = self.council
	other, err := decodeHello(payload)
	why := refusedMalformed
	if err == nil {
		why = s.checkClient(&self, &other)
	}
	frame := endFrame(appendWelcome(beginFrame(buf[:0], frameWelcome), why, &self), 0)
	if _, err := s.frameConn.Write(frame); err != nil {
		return err
	}
	if why != accepted {
		s.server.counters.refuse(why)
		return fmt.Errorf("%q: %w", other.name, &refusal{why: why})
	}
	s.server.refusals.forget(s.peer)
	s.clear = self.clear && other.clear
	if self.sealed && other.sealed && !s.clear {
		s.sealer = newSealer(s.secure)
	}
	s.unchecked = s.clear && self.unchecked && other.unchecked
	return s.frameConn.SetDeadline(time.Time{})
}

// checkClient returns accepted if the client may read from this node, and otherwise the reason for the refusal.
func (s *session) checkClient(self, other *hello) reason {
	if !names(s.secure.ConnectionState().PeerCertificates[0], other.name) {
		return refusedName
	}
	s.peer = other.name
	why := checkHello(self, other)
	switch {
	case other.want != self.name:
		why = refusedWrongNode
	case !s.server.opts.Member(other.name):
		why = refusedStranger
	}
	if why != accepted {
		s.server.refusals.record(s.peer, &refusal{why: why})
	}
	return why
}

// trusted reports whether the client's certificate is accepted under this node's latest credentials. The check is
// repeated on open connections, because a connection must end once its CA is no longer trusted.
func (s *session) trusted() bool {
	id := s.server.opts.Identity
	latest := id.latest()
	if latest == s.credentials {
		return true
	}
	s.credentials = latest
	return id.trusts(latest, s.secure.ConnectionState(), x509.ExtKeyUsageClientAuth)
}
