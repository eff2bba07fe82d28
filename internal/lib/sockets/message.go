package sockets

import (
	"errors"
	"io"
	"syscall"
)

// Message holds the unsent bytes of a write: those of First, then those of Second, and then Length bytes of a file.
type Message struct {
	First, Second  []byte
	File           uintptr // the descriptor of a file whose bytes are in the page cache, or of a pipe
	IsPipe         bool
	Offset, Length int64
}

// Send sends as much as the socket's send buffer has room for, removes those bytes from m, and returns their number.
// The error is syscall.EAGAIN if bytes are left, and io.ErrUnexpectedEOF if the file ends early.
func (m *Message) Send(fd uintptr) (sent int64, _ error) {
	for len(m.First)+len(m.Second) > 0 || m.Length > 0 {
		n, err := m.sendSome(fd)
		if err == nil {
			sent += int64(n)
			m.advance(n)
		} else if !errors.Is(err, syscall.EINTR) {
			return sent, err
		}
	}
	return sent, nil
}

// sendSome makes one system call.
func (m *Message) sendSome(fd uintptr) (int, error) {
	switch {
	case len(m.First) > 0 && len(m.Second) > 0:
		return WriteBoth(fd, m.First, m.Second)
	case len(m.First) > 0 && m.Length > 0:
		return WriteMore(fd, m.First) // sent in one packet with the file's bytes
	case len(m.First) > 0:
		return Write(fd, m.First)
	case len(m.Second) > 0:
		return Write(fd, m.Second)
	case m.IsPipe:
		return Splice(fd, m.File, int(m.Length))
	}
	n, err := SendFile(fd, m.File, m.Offset, int(m.Length))
	if n == 0 && err == nil {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func (m *Message) advance(n int) {
	k := min(n, len(m.First))
	m.First, n = m.First[k:], n-k
	k = min(n, len(m.Second))
	m.Second, n = m.Second[k:], n-k
	m.Offset, m.Length = m.Offset+int64(n), m.Length-int64(n)
}
