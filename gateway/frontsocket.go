package gateway

import (
	"errors"
	"io"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
)

// frontSocket writes to a client with the same timeouts as timedWriter. It reads the clock and sets
// a deadline only when the socket's send buffer is full, which most answers never see.
type frontSocket struct {
	writeTimer
	socket   syscall.RawConn
	fd       uintptr               // the socket's descriptor during onReadable, while it cannot be closed; else 0
	deadline func(time.Time) error // for writes
	writable func(fd uintptr) bool // s.onWritable
	large    largeWrites

	// The write in progress.
	left    sockets.Message
	sent    int64
	failed  error
	waits   bool
	started time.Time // when the send buffer was full
	until   time.Time // the deadline; zero for none
	cut     func()    // s.cutOff
}

func (s *frontSocket) open(tcp tcpConn, socket syscall.RawConn, timeouts Timeouts) {
	s.socket, s.deadline, s.writable = socket, tcp.SetWriteDeadline, s.onWritable
	s.cut = s.cutOff
	s.writeTimer.timeouts, s.writeTimer.now = timeouts, time.Now
}

// cutOff aborts a blocked write.
func (s *frontSocket) cutOff() { _ = s.deadline(time.Unix(1, 0)) }

// write sends first, second and the span, and returns the number of bytes sent. Without an error it may
// send only one piece of second or the span, and nothing of the span if its file was truncated.
func (s *frontSocket) write(first, second []byte, span object.Span) (int64, error) {
	s.left, s.sent, s.failed, s.waits = span.After(first, second), 0, nil, false
	s.liftLimit(&span)
	var err error
	// A small answer nearly always fits into the send buffer, so the runtime's poller is not needed first.
	if small := s.fd != 0 && len(second) == 0 && span.Length == 0; !small || !s.onWritable(s.fd) {
		err = s.socket.Write(s.writable)
	}
	s.left.First, s.left.Second = nil, nil
	if err == nil {
		err = s.failed
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil // the caller reads the rest from elsewhere
	}
	if !s.waits {
		s.large.count(s.sent, 0)
		return s.sent, s.writeTimer.took(0, s.sent, err)
	}
	s.large.count(s.sent, time.Since(s.started))
	err = s.writeTimer.end(s.started, s.until, s.sent, err)
	_ = s.deadline(time.Time{}) // fails only on a dead connection
	return s.sent, err
}

// onWritable sends what the send buffer has room for. It returns false if bytes are left. Then the runtime's
// poller calls it again when there is room.
func (s *frontSocket) onWritable(fd uintptr) bool {
	n, err := s.left.Send(fd)
	if s.sent += n; errors.Is(err, unix.EAGAIN) {
		s.wait()
		return false
	}
	s.failed = err
	return true
}

// wait starts the client's time limit for a blocked write, which covers at most one piece of second or the span.
func (s *frontSocket) wait() {
	if !s.waits {
		s.waits = true
		s.left.Second = s.left.Second[:min(len(s.left.Second), pieceBytes)]
		s.left.Length = min(s.left.Length, pieceBytes)
		s.started, s.until = s.writeTimer.begin()
		if !s.until.IsZero() {
			_ = s.deadline(s.until) // fails only on a dead connection
		}
	}
}

// closedByClient reports whether the client has closed its end of the connection, even if there are
// unread bytes.
func closedByClient(socket syscall.RawConn) (closed bool) {
	err := socket.Control(func(fd uintptr) {
		poll := []unix.PollFd{{Fd: int32(fd), Events: pollClosed}}
		_, err := unix.Poll(poll, 0)
		closed = err == nil && poll[0].Revents != 0
	})
	return closed || err != nil
}
