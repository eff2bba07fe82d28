//go:build linux

package speed

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"rookery/internal/lib/pattern"
)

const (
	readBytes = 32 << 10 // length of one read, as in most programs
	checked   = 64       // one in this many answers is compared byte by byte
)

// target is a request with its expected answer.
type target struct {
	request []byte
	status  string
	object  pattern.Object
	// The answer has length bytes of the object, from the byte at from on.
	from, length int64
	body         []byte // these bytes; nil computes them for each check
	// isDocument means that each server writes its own body, so only the status is checked.
	isDocument bool
}

// newTarget returns a request for the whole object of a path such as /bench/4k/17.
func newTarget(path string) *target {
	object, _ := objectAt(path)
	return &target{
		request: []byte("GET " + path + " HTTP/1.1\r\nHost: bench\r\n\r\n"),
		status:  "200", object: object, length: object.Size, body: object.Bytes(0, object.Size),
	}
}

// newUnchanged returns a request with the ETag of the object, which must be answered with 304.
func newUnchanged(path string) *target {
	object, _ := objectAt(path)
	return &target{
		request: []byte("GET " + path + " HTTP/1.1\r\nHost: bench\r\nIf-None-Match: " + etagOf(object) + "\r\n\r\n"),
		status:  "304", object: object,
	}
}

// client sends requests on one connection, one after the other. To save CPU time, it checks only the status, the
// length, and some of the bodies.
type client struct {
	conn    net.Conn
	buffer  []byte
	sent    int
	streams *http.ClientConn // nil for HTTP/1.1; several clients share it, and its conn
}

// dial connects to a server, with TLS 1.3 if encryption is not nil.
func dial(ctx context.Context, address string, encryption *tls.Config) (*client, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if encryption != nil {
		encrypted := tls.Client(conn, encryption)
		if err := encrypted.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, fmt.Errorf("%s: %w", address, err)
		}
		if conn = encrypted; len(encryption.NextProtos) > 0 {
			return newHTTP2Client(ctx, encrypted)
		}
	}
	return &client{conn: conn, buffer: make([]byte, readBytes)}, nil
}

// close ignores errors, because a client has nothing more to send.
func (c *client) close() { _ = c.conn.Close() }

// get sends one request and reads its answer.
func (c *client) get(t *target) error {
	if c.sent++; c.streams != nil {
		return c.getStream(t)
	}
	if _, err := c.conn.Write(t.request); err != nil {
		return err
	}
	n, head := 0, -1
	for head < 0 {
		if n == len(c.buffer) {
			return fmt.Errorf("%s: no end of the header in %d bytes", t.object.Key, n)
		}
		read, err := c.conn.Read(c.buffer[n:])
		if err != nil {
			return fmt.Errorf("%s: read the header: %w", t.object.Key, err)
		}
		n += read
		head = bytes.Index(c.buffer[:n], []byte("\r\n\r\n"))
	}
	if err := t.checkHead(c.buffer[:head+2]); err != nil {
		return err
	}
	if t.isDocument {
		return c.skipBody(t, c.buffer[:head+2], n-head-4)
	}
	return c.readBody(t, c.buffer[head+4:n], c.conn)
}

// skipBody discards the rest of a body, of which some bytes have been read already.
func (c *client) skipBody(t *target, head []byte, read int) error {
	length, err := strconv.Atoi(string(field(head, "\r\ncontent-length:")))
	if err != nil {
		return fmt.Errorf("%s has no length: %q", t.object.Key, head)
	}
	_, err = io.CopyN(io.Discard, c.conn, int64(length-read))
	return err
}

// readBody reads the rest of a body. piece is its beginning, which has been read already.
func (c *client) readBody(t *target, piece []byte, rest io.Reader) error {
	check := c.sent%checked == 1
	for at := int64(0); ; {
		end := at + int64(len(piece))
		if end > t.length {
			return fmt.Errorf("%s: more than %d bytes", t.object.Key, t.length)
		}
		if check && (t.body == nil || !bytes.Equal(piece, t.body[at:end])) {
			if err := t.object.Check(piece, t.from+at); err != nil {
				return err
			}
		}
		if at = end; at == t.length {
			return nil
		}
		n, err := rest.Read(c.buffer)
		if n == 0 && err != nil {
			return fmt.Errorf("%s: byte %d of %d: %w", t.object.Key, at, t.length, err)
		}
		piece = c.buffer[:n]
	}
}

// checkHead returns an error if the status or the length is wrong. head ends with the line break of its last field.
func (t *target) checkHead(head []byte) error {
	if !bytes.HasPrefix(head, []byte("HTTP/1.1 ")) || !bytes.HasPrefix(head[len("HTTP/1.1 "):], []byte(t.status)) {
		return fmt.Errorf("%s is answered %q", t.object.Key, head)
	}
	if t.length == 0 {
		return nil // a 304 may have the Content-Length of a 200
	}
	length := field(head, "\r\ncontent-length:")
	if n, err := strconv.Atoi(string(length)); err != nil || int64(n) != t.length {
		return fmt.Errorf("%s has %d bytes, not %q", t.object.Key, t.length, length)
	}
	return nil
}

// field returns the value of a header field. name is in lower case, with the line break before it and the colon after
// it.
func field(head []byte, name string) []byte {
	for {
		next := bytes.IndexByte(head, '\r')
		if next < 0 || next+len(name) > len(head) {
			return nil
		}
		head = head[next:]
		if bytes.EqualFold(head[:len(name)], []byte(name)) {
			value, _, _ := bytes.Cut(head[len(name):], []byte("\r"))
			return bytes.TrimSpace(value)
		}
		head = head[1:]
	}
}
