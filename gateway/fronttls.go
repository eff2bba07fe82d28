package gateway

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// recordBytes is the size of a piece of a body in TLS records: each has at most 16 KiB and a few
// bytes of overhead.
const recordBytes = pieceBytes + bundleBuffer

// secureConn is a connection with TLS. crypto/tls writes each record by itself; secureConn sends the
// records of a piece together.
type secureConn struct {
	*tls.Conn
	under *recordConn
	small *bundleBuffers
}

var recordBuffers = sync.Pool{New: func() any { return new([recordBytes]byte) }}

// recordLimit bounds the memory of the large record buffers. Each stays in use while its client stalls.
type recordLimit struct {
	maxBytes int64 // 0: no limit
	writers  atomic.Int64
}

// enter returns the size of the pieces for one more writer, who calls leave afterwards.
func (l *recordLimit) enter() int {
	if l.writers.Add(1)*pieceBytes > l.maxBytes && l.maxBytes > 0 {
		return serve.SmallBufferBytes
	}
	return pieceBytes
}

func (l *recordLimit) leave() { l.writers.Add(-1) }

// write sends head and b, and returns how many bytes of b were sent.
func (s *secureConn) write(head, b []byte) (int64, error) {
	if len(b) <= serve.SmallBufferBytes {
		buffer := s.small.get()
		defer s.small.pool.Put(buffer)
		s.under.held = buffer[:0]
	} else {
		buffer := recordBuffers.Get().(*[recordBytes]byte)
		defer recordBuffers.Put(buffer)
		s.under.held = buffer[:0]
	}
	_, err := s.Conn.Write(head)
	if err == nil && len(b) > 0 {
		_, err = s.Conn.Write(b)
	}
	if failed := s.under.release(); err == nil {
		err = failed
	}
	if err != nil {
		return 0, err // the number of bytes that arrived is unknown
	}
	return int64(len(b)), nil
}

// recordConn is the connection below crypto/tls. It can buffer the records that are written to it.
type recordConn struct {
	net.Conn              // the accepted connection
	out      *frontSocket // nil once the connection was handed over
	held     []byte       // nil while records are not buffered
}

func (c *recordConn) Write(p []byte) (int, error) {
	if c.out == nil {
		return c.Conn.Write(p)
	}
	if len(c.held)+len(p) <= cap(c.held) {
		c.held = append(c.held, p...)
		return len(p), nil
	}
	held := c.held
	c.held = held[:0]
	n, err := c.out.write(held, p, object.Span{})
	return max(0, int(n)-len(held)), err
}

// release sends the buffered records and stops buffering.
func (c *recordConn) release() error {
	held := c.held
	c.held = nil
	if len(held) == 0 {
		return nil
	}
	_, err := c.out.write(held, nil, object.Span{})
	return err
}

func (c *frontConn) handshake() connAction {
	under := &recordConn{Conn: c.Conn, out: &c.out}
	secure := tls.Server(under, c.front.tls)
	_ = c.tcp.SetReadDeadline(time.Now().Add(c.front.timeouts.Header)) // fails only on a dead connection
	if err := secure.Handshake(); err != nil {
		c.refuseHandshake(err)
		return endHere
	}
	c.reads.extend(time.Now(), c.front.timeouts.Header)
	c.Conn, c.secure = secure, &secureConn{secure, under, &c.front.bundles}
	switch state := secure.ConnectionState(); state.NegotiatedProtocol {
	case "h2":
		under.Conn = newGatheringConn(under.Conn, &c.front.gateway.records)
		return handOn
	case "", "http/1.1", "http/1.0":
		c.hello = auth.NewHandshake(&state)
		return readOn
	}
	return endHere // not HTTP, such as a CA's challenge
}

// refuseHandshake sends an explanation to a client that speaks plain HTTP, as net/http does.
func (c *frontConn) refuseHandshake(err error) {
	var header tls.RecordHeaderError
	if errors.As(err, &header) && header.Conn != nil && inClear(header.RecordHeader) {
		const response = "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"
		_, _ = io.WriteString(header.Conn, response)
	}
	c.front.log.Debug("TLS handshake failed", "remote", c.remote, "err", err)
}

// inClear reports whether the first bytes are a plain HTTP request and not a TLS record.
func inClear(start [5]byte) bool {
	switch string(start[:]) {
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO":
		return true
	}
	return false
}
