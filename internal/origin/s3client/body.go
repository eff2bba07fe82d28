package s3client

import (
	"fmt"
	"io"
	"syscall"

	"rookery/internal/lib/sockets"
)

// body is a response body that returns exactly the expected number of bytes, or an error.
type body struct {
	from     io.ReadCloser
	skip     int64 // bytes to discard before the requested range
	left     int64
	exchange *exchange
	socket   syscall.RawConn // the socket that the body arrives on; nil if unknown
}

// Unread implements object.Socket.
func (b *body) Unread() (bytes int64) {
	if b.socket != nil {
		// Control fails if the socket is closed, and the result then stays 0.
		_ = b.socket.Control(func(fd uintptr) { bytes = int64(sockets.Unread(fd)) })
	}
	return bytes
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
	b.left -= int64(n)
	switch {
	case b.left == 0:
		return n, io.EOF
	case err == nil:
		return n, nil
	case x.caller.Err() != nil:
		return n, x.caller.Err()
	case x.silenced(err):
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
