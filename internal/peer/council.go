package peer

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// councilALPN selects the council's protocol on the peer port by ALPN (RFC 7301). The council's protocol is separate
// from the protocol for reads, because nodes must agree on purges even if they refuse each other's reads for having
// different rings or protocol versions.
//
// A connection begins with the caller's name, prefixed by its length in two bytes. The name is needed because a
// certificate may name several nodes. Package council defines everything that follows the name.
const councilALPN = "rookery-council/1"

var errNotServed = errors.New("this node does not serve the protocol")

// httpALPN selects HTTP/1.1 on the peer port, for all traffic between nodes other than reads and the council. A
// connection begins with the caller's name, as with councilALPN.
const httpALPN = "rookery-http/1"

// Dial opens a connection as net.Dialer.DialContext does. A nil Dial uses a default net.Dialer.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// DialCouncil opens a connection for the council to the node whose peer listener is at
// address. It checks that the other side's certificate is from the cluster's CA and names
// that node. ctx bounds only the dial and the handshake. The caller closes the
// connection.
func DialCouncil(ctx context.Context, dial Dial, self *Identity, node, address string) (net.Conn, error) {
	conn, err := dial.named(ctx, self, node, address, self.council)
	if err != nil {
		return nil, fmt.Errorf("council of %s: %w", node, err)
	}
	return conn, nil
}

// DialHTTP opens a connection for HTTP requests to a node, as DialCouncil does for the council.
func DialHTTP(ctx context.Context, dial Dial, self *Identity, node, address string) (net.Conn, error) {
	conn, err := dial.named(ctx, self, node, address, self.http)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return conn, nil
}

func (dial Dial) named(ctx context.Context, self *Identity, node, address, protocol string) (net.Conn, error) {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	raw, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, self.client(self.latest(), node, protocol))
	if err := introduce(ctx, conn, self.node); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

// introduce does the TLS handshake and sends this node's name.
func introduce(ctx context.Context, conn *tls.Conn, name string) error {
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return err
		}
	}
	if _, err := conn.Write(appendBytes(nil, name)); err != nil {
		return err
	}
	return conn.SetDeadline(time.Time{})
}

// readName reads the caller's name and checks that the caller's certificate contains that name.
func readName(conn *tls.Conn) (string, error) {
	var length [2]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return "", noEOF(err)
	}
	n := binary.LittleEndian.Uint16(length[:])
	if n > maxNameBytes {
		return "", fmt.Errorf("%w: a name of %d bytes", errFrame, n)
	}
	name := make([]byte, n)
	if _, err := io.ReadFull(conn, name); err != nil {
		return "", noEOF(err)
	}
	if !names(conn.ConnectionState().PeerCertificates[0], string(name)) {
		return "", &refusal{why: refusedName}
	}
	return string(name), nil
}

// handOver reads the caller's name and passes the connection to serve, which is the council's or the HTTP server's
// handler. It returns when serve returns, or with errNotServed if serve is nil. The connection is closed when the peer
// server shuts down.
func (s *session) handOver(serve func(net.Conn, string)) error {
	name, err := readName(s.secure)
	if err != nil {
		if refused, ok := errors.AsType[*refusal](err); ok {
			s.server.counters.refuse(refused.why)
		}
		return err
	}
	s.peer = name
	if serve == nil {
		return errNotServed
	}
	if err := s.frameConn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	s.handedOver = true
	over, watched := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(watched)
		s.watch(over)
	}()
	serve(s.secure, name)
	close(over)
	<-watched
	return nil
}

// watch closes a connection that handOver has passed to the council or the HTTP server. It does so when the peer server
// shuts down, or when this node no longer trusts the other side's certificate.
func (s *session) watch(over <-chan struct{}) {
	for {
		_, newer := s.server.opts.Identity.watch()
		if !s.trusted() {
			s.frameConn.abort()
			return
		}
		select {
		case <-newer:
		case <-s.server.draining:
			s.frameConn.abort()
			return
		case <-over:
			return
		}
	}
}
