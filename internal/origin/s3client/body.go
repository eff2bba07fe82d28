package s3client

import (
	"fmt"
	"io"
	"math"
	"net/http/httptrace"
	"syscall"

	"rookery/internal/lib/sockets"
)

// leastWindow is how much S3 may always send ahead of a body's reader.
const leastWindow = 256 << 10

// body returns exactly the promised bytes, or an error.
type body struct {
	from     io.ReadCloser
	skip     int64 // bytes to discard before the promised ones
	left     int64
	exchange *exchange
	conn     *lenientConn // nil if it is not known
	window   sockets.Window
	stopAt   int64 // the value of left up to which S3 may send
	closeAt  int64 // the value of left at which the reader will close the body
	observer httptrace.ClientTrace
}

func (b *body) gotConn(info httptrace.GotConnInfo) { b.conn = lenientOf(info.Conn) }

// openWindow makes Limit work for a long body. Until that is called, S3 may send all of it.
func (b *body) openWindow() bool {
	if b.conn == nil || b.left <= leastWindow {
		return false
	}
	if socket, ok := b.conn.Conn.(syscall.Conn); ok {
		b.window.Socket, _ = socket.SyscallConn() // nil after an error
	}
	b.window.Least, b.stopAt = leastWindow, -math.MaxInt32
	return true
}

// Limit implements object.Window.
func (b *body) Limit(bytes, left int64) {
	b.stopAt, b.closeAt = b.left-bytes, max(0, b.left-left)
	b.limitSocket()
}

func (b *body) limitSocket() {
	if b.left > 0 { // afterwards the connection belongs to another request
		b.window.Limit(b.left-b.stopAt, max(0, b.left-b.closeAt))
	}
}

func (b *body) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	if skip := b.skip; skip > 0 {
		b.skip, b.left = 0, b.left+skip
		if _, err := io.CopyN(io.Discard, b, skip); err != nil {
			return 0, err
		}
	}
	x := b.exchange
	x.silence.arm()
	n, err := b.from.Read(p[:min(int64(len(p)), b.left)])
	x.silence.disarm()
	x.receive(n)
	if b.left -= int64(n); b.window.Received(n) {
		b.limitSocket()
	}
	switch {
	case b.left == 0:
		return n, io.EOF
	case err == nil:
		return n, nil
	case x.caller.Err() != nil:
		return n, x.caller.Err()
	case x.silenced():
		return n, fmt.Errorf("origin's body ended %d bytes early: %w: %w", b.left, io.ErrUnexpectedEOF, ErrSilent)
	}
	return n, fmt.Errorf("origin's body ended %d bytes early: %w: %s", b.left, io.ErrUnexpectedEOF, err.Error())
}

// Close keeps the connection for reuse if the body was read to its end, and closes it otherwise.
func (b *body) Close() error {
	err := b.from.Close()
	b.exchange.silence.disarm()
	b.exchange.cancel(nil)
	return err
}
