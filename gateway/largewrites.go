package gateway

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
)

// This file lifts the limit on a socket's unsent bytes while a fast client downloads from a file, so that the download
// needs fewer system calls and wake-ups. A client that then stops leaves those bytes in the kernel. So each such
// response holds one of a few slots, until its socket is within the usual limit again.

const (
	// largeWriteBytes is the lifted limit.
	largeWriteBytes = 4 << 20
	// minLargeSpan is the shortest span for which the limit is lifted.
	minLargeSpan = 4 * sockets.UnsentBytes
	// A client is fast once it is fastLead ahead of fastRate, in bytes a second. That takes more bytes than the buffers
	// of a client that reads nothing can hold.
	fastRate = 10 << 20
	fastLead = 100 * time.Millisecond
)

// largeWrites is the state of one connection.
type largeWrites struct {
	slots   chan struct{} // shared by all connections; has an element for each slot in use
	lead    time.Duration // how far the client is ahead of fastRate
	hasSlot bool
}

// count records that the client has accepted n bytes, for which the node has waited.
func (l *largeWrites) count(n int64, waited time.Duration) {
	l.lead = min(max(l.lead+time.Duration(n)*time.Second/fastRate-waited, 0), 2*fastLead)
}

// liftLimit lifts the limit before a span is sent, if the client is fast and a slot is free. A client with a deadline
// keeps the limit, because its progress would show too seldom if it slowed down.
func (s *frontSocket) liftLimit(span *object.Span) {
	if s.large.hasSlot || span.Length < minLargeSpan || s.large.lead < fastLead || !s.isPatient() {
		return
	}
	select {
	case s.large.slots <- struct{}{}:
		s.large.hasSlot = true
		s.setLimit(largeWriteBytes)
	default:
	}
}

// restoreLimit ends a response with large writes. It waits until the socket is within the usual limit, and then frees
// the slot. If the response has been aborted, closing the socket will discard the unsent bytes instead.
func (s *frontSocket) restoreLimit() (err error) {
	if !s.large.hasSlot {
		return nil
	}
	s.setLimit(sockets.UnsentBytes)
	if !s.reader.WasEnded() {
		started, until := s.writeTimer.begin()
		err = s.writeTimer.end(started, until, 0, s.socket.Write(isWritable))
	}
	if s.reader.WasEnded() {
		err = errors.Join(err, s.socket.Control(discardAtClose))
	}
	s.large.hasSlot = false
	<-s.large.slots
	return err
}

// setLimit ignores errors, which occur only on a dead connection.
func (s *frontSocket) setLimit(bytes int) {
	_ = s.socket.Control(func(fd uintptr) { _ = sockets.LimitUnsent(fd, bytes) })
}

// isWritable also makes the kernel wake the runtime's poller when the socket becomes writable.
func isWritable(fd uintptr) bool {
	for {
		if n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0); !errors.Is(err, unix.EINTR) {
			return n != 0
		}
	}
}

func discardAtClose(fd uintptr) {
	_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}) // as in setLimit
}
