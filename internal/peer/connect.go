package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"

	"rookery/internal/object"
)

// connect opens a connection to node and exchanges hellos. dials is the number of attempts to connect (see dial).
func (c *Client) connect(ctx context.Context, node string, dials int) (*conn, error) {
	if err := c.refusals.recall(node); err != nil {
		return nil, err
	}
	addr, ok := c.opts.Resolve(node)
	if !ok {
		return nil, fmt.Errorf("%w: no known address", object.ErrUnreachable)
	}
	c.dials.Inc()
	began := c.opts.Now()
	raw, err := c.dial(ctx, node, addr, dials)
	if err != nil {
		c.lost(ctx, node, fmt.Errorf("connect: %w", err))
		return nil, err
	}
	if c.opts.Speeds != nil {
		c.opts.Speeds.Peer(node).Connected(addr, c.opts.Now().Sub(began))
	}
	conn, err := c.greet(ctx, node, raw)
	if err != nil {
		raw.Close()
		if refused, ok := errors.AsType[*refusal](err); ok && ctx.Err() == nil {
			c.counters.refuse(refused.why)
			c.refusals.record(node, refused)
		}
		return nil, err
	}
	c.refusals.forget(node)
	c.liveness.heard(node)
	if !c.pool.add(conn) {
		raw.Close()
		return nil, net.ErrClosed
	}
	return conn, nil
}

// lost records that a node has stopped responding, and fails the requests that wait for a connection to that node. lost
// does nothing if the caller's ctx has ended, because ctx rather than the node may then have caused the failure.
func (c *Client) lost(ctx context.Context, node string, why error) {
	if ctx.Err() == nil {
		c.liveness.lost(node, why)
		c.pool.failWaiting(node, errSilent)
	}
}

// greet does the TLS handshake and exchanges hello messages. If greet fails, the caller must close raw.
func (c *Client) greet(ctx context.Context, node string, raw net.Conn) (*conn, error) {
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	timer := c.watchHandshake(ctx, node, raw)
	defer timer.stop()
	credentials := c.opts.Identity.latest()
	link := newLink(raw, c.buffers, c.opts.StallTimeout)
	below := &recordReader{Conn: link}
	secure := tls.Client(below, c.opts.Identity.readTLS(credentials, node))
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, asRefusal(err)
	}
	conn := &conn{
		frameConn:   frameConn{Conn: secure, raw: raw, clear: below.readClear, records: below},
		link:        link,
		node:        node,
		credentials: credentials,
	}
	if err := c.sayHello(conn); err != nil {
		return nil, asRefusal(err)
	}
	below.off = conn.clear == nil && conn.sealer == nil
	if !timer.stop() {
		return nil, os.ErrDeadlineExceeded
	}
	return conn, nil
}

// sayHello sends the client's hello and checks the server's response.
func (c *Client) sayHello(conn *conn) error {
	buf := c.buffers.Large()
	defer c.buffers.Put(buf)
	self := hello{
		protocol: Protocol, minProtocol: MinProtocol, council: c.opts.CouncilID(),
		name: c.opts.Self, want: conn.node, fingerprint: c.opts.Fingerprint, clear: c.opts.ClearBodies,
		unchecked: c.opts.UncheckedAbove > 0, sealed: canSeal(),
	}
	conn.council = self.council
	frame := endFrame(self.append(beginFrame(buf[:0], frameHello)), 0)
	if _, err := conn.Write(frame); err != nil {
		return err
	}
	payload, err := conn.readFrame(frameWelcome, buf)
	if err != nil {
		return err
	}
	why, other, err := decodeWelcome(payload)
	if err != nil {
		return err
	}
	if why == accepted {
		why = checkHello(&self, &other)
	}
	if why != accepted {
		return &refusal{why: why}
	}
	conn.batches = other.batches
	if !self.clear || !other.clear {
		conn.clear = nil
	}
	if conn.clear == nil && self.sealed && other.sealed {
		conn.sealer = newSealer(conn.Conn.(*tls.Conn))
	}
	conn.unchecked = conn.clear != nil && self.unchecked && other.unchecked
	return nil
}

// asRefusal converts a handshake error into a *refusal if either side has rejected the other's certificate. A rejection
// by the other side arrives as a TLS alert, which crypto/tls reports only as a net.OpError with the operation "remote
// error".
func asRefusal(err error) error {
	if errors.Is(err, errWrongName) {
		return &refusal{why: refusedName}
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return &refusal{why: refusedName}
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &refusal{why: refusedCertificate}
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return &refusal{why: refusedCertificate}
	}
	return err
}
