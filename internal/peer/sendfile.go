package peer

import (
	"errors"
	"io"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
)

// flushWith writes the bytes that s.below has buffered, followed by either the bytes in the argument more or the file
// range in span. Afterwards the caller may reuse the buffer that it passed to s.below.Gather.
func (s *session) flushWith(more []byte, span object.Span, within time.Duration) error {
	return s.below.FlushBy(func(waiting []byte) error { return s.link.writeAll(waiting, more, span, within) })
}

// writeAll writes two byte slices and then a span of a file to the socket. The argument within is a timeout that
// applies to each wait for the other side to accept more bytes.
func (l *link) writeAll(waiting, more []byte, span object.Span, within time.Duration) error {
	var failed error
	err := l.socket.Write(func(fd uintptr) bool {
		for moved := false; len(waiting)+len(more) > 0 || span.Length > 0; {
			n, err := sendSome(fd, waiting, more, span)
			switch {
			case errors.Is(err, unix.EINTR):
				continue
			case errors.Is(err, unix.EAGAIN):
				if moved {
					_ = l.SetWriteDeadline(time.Now().Add(within)) // it fails only on a closed connection
				}
				return false
			case err != nil:
				failed = err
				return true
			case len(waiting) > 0:
				waiting, moved = waiting[n:], true
			case len(more) > 0:
				more, moved = more[n:], true
			default:
				span.Offset, span.Length, moved = span.Offset+int64(n), span.Length-int64(n), true
			}
		}
		return true
	})
	return errors.Join(err, failed)
}

// sendSome makes one system call. It sends bytes from the slice waiting. If that slice is empty, it sends from the
// slice more, and if both are empty, from the file range in span.
func sendSome(fd uintptr, waiting, more []byte, span object.Span) (int, error) {
	if len(waiting) > 0 { // WriteMore lets the kernel put these bytes into one packet with the next write
		return sockets.WriteMore(fd, waiting)
	}
	if len(more) > 0 {
		return sockets.Write(fd, more)
	}
	n, err := sockets.SendFile(fd, span.FD, span.Offset, int(span.Length))
	if n == 0 && err == nil {
		return 0, io.ErrUnexpectedEOF // the file is too short to fill the frame whose header was already sent
	}
	return n, err
}
