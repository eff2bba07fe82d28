package roundtrip

import (
	"errors"
	"net"
	"os"
	"time"

	"rookery/internal/lib/sockets"
)

// timedSocket is a connection below TLS, whose reads and writes fail with ErrSilent at the current request's deadline.
//
// Moving a connection's deadline costs as much as a timer, so an earlier request's deadline is left in place. When that
// deadline passes, the read or write sets the current one and tries again.
type timedSocket struct {
	*sockets.Conn
	request  Request   // nil during the TLS handshake, and while the connection is idle
	deadline time.Time // the deadline that is set on the connection
	// isSuspended makes Read fail at once with a timeout, so that a read of the TLS connection returns only the bytes
	// that TLS has buffered. The TLS connection stays usable.
	isSuspended bool
	// fd lets Write make the system call directly. It is valid only while hasFD is true, during conn.onReadable.
	fd    uintptr
	hasFD bool
}

// NetConn returns the wrapped connection.
func (s *timedSocket) NetConn() net.Conn { return s.Conn.Conn }

// updateDeadline sets the request's deadline for a wait that began at since, unless an earlier deadline is still
// pending. It returns ErrSilent if the request's deadline has passed.
func (s *timedSocket) updateDeadline(since, now time.Time) error {
	due := s.request.Deadline(since, now)
	switch {
	case !due.After(now):
		return ErrSilent
	case s.deadline.After(now) && !s.deadline.After(due):
		return nil
	}
	s.deadline = due
	return s.SetDeadline(due)
}

func (s *timedSocket) Read(p []byte) (int, error) {
	if s.isSuspended {
		return 0, os.ErrDeadlineExceeded
	}
	since := time.Now()
	for {
		n, err := s.Conn.Read(p)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if err := s.updateDeadline(since, time.Now()); err != nil {
			return n, err
		}
	}
}

func (s *timedSocket) Write(p []byte) (sent int, err error) {
	if s.hasFD {
		n, _ := sockets.Write(s.fd, p) // after an error, the ordinary write below fails too
		if sent = max(n, 0); sent == len(p) {
			return sent, nil
		}
	}
	since := time.Now()
	for {
		n, err := s.Conn.Write(p[sent:])
		sent += n
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return sent, err
		}
		if err := s.updateDeadline(since, time.Now()); err != nil {
			return sent, err
		}
	}
}
