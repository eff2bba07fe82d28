package peer

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"rookery/internal/lib/bufferpool"
	"rookery/internal/lib/sockets"
)

// maxHeldBytes is the length of the longest message that a link buffers until its next Read. It leaves room for TLS
// overhead, so that the encrypted message fits into a small buffer.
const maxHeldBytes = smallBufferBytes - 64

// link is the socket below TLS. It makes an exchange of short messages cost only one write and one read system call.
//
// A Read of package net always begins with a read system call. Right after a request has been sent, that call is
// wasted, because the reply cannot have arrived yet. So a link holds the outgoing message back until the next Read.
// That Read registers with the runtime's poller, writes the message, and then waits for the reply before it reads.
//
// One goroutine may read while another one writes, except while the link is holding a message back.
type link struct {
	*sockets.Conn // without a socket, the link writes every message at once
	buffers       *bufferpool.Pool
	stall         time.Duration // time limit for writing a message that was held back
	// slow is notified when an exchange turns out to be slow, and may be nil. The link calls slow.watch when a Read
	// reaches its deadline, or when the socket's send buffer is full. The watch method must set a new read deadline,
	// and must set this field to nil. The Read then continues.
	slow interface{ watch() }

	held      []byte    // the outgoing message that is held back until the next Read; nil if there is none
	heldSent  int       // bytes of held that have been written
	readUntil time.Time // the read deadline, if extendRead has set it
	gaps      uint32    // the value of sockets.Gaps at the last call of hasNewGaps

	onReady func(fd uintptr, p []byte) (int, error) // the method value l.transfer, allocated once
}

func newLink(raw net.Conn, b *bufferpool.Pool, stall time.Duration) *link {
	l := &link{Conn: sockets.NewConn(raw), buffers: b, stall: stall}
	l.onReady = l.transfer
	return l
}

// hold makes the link buffer the next message until the next Read or flush. length is the message's length. hold
// returns false if the message will be written at once instead.
func (l *link) hold(length int) bool {
	if l.Socket == nil || length > maxHeldBytes {
		return false
	}
	l.held = l.buffers.Small()[:0]
	return true
}

func (l *link) Write(p []byte) (int, error) {
	if l.held == nil {
		return l.Conn.Write(p)
	}
	l.held = append(l.held, p...)
	return len(p), nil
}

// flush writes the unsent rest of the message that hold has buffered. If the write fails, flush closes the connection,
// so that the next Read fails too.
func (l *link) flush() {
	if l.held == nil {
		return
	}
	defer l.release()
	if l.slow != nil {
		l.slow.watch()
	}
	_ = l.SetWriteDeadline(time.Now().Add(l.stall)) // it fails only on a closed connection
	if _, err := l.Conn.Write(l.held[l.heldSent:]); err != nil {
		l.Close()
	}
}

func (l *link) release() {
	l.buffers.Put(l.held)
	l.held, l.heldSent = nil, 0
}

// Read first writes the message that hold has buffered, if there is one, and then reads from the socket.
func (l *link) Read(p []byte) (int, error) {
	if l.Socket == nil || len(p) == 0 {
		return l.Conn.Read(p)
	}
	for {
		n, err := l.Receive(p, l.onReady)
		switch {
		case l.slow != nil && errors.Is(err, os.ErrDeadlineExceeded):
			l.slow.watch()
		case l.held != nil:
			l.flush()
		default:
			return n, err
		}
	}
}

// transfer writes the message that hold has buffered, or reads from the socket if there is no such message.
func (l *link) transfer(fd uintptr, p []byte) (int, error) {
	if l.held == nil {
		return sockets.Read(fd, p)
	}
	n, _ := sockets.Write(fd, l.held[l.heldSent:]) // the error is ignored: Read then calls flush, which retries
	if l.heldSent += max(n, 0); l.heldSent < len(l.held) {
		return 0, nil
	}
	l.release()
	return 0, syscall.EAGAIN // wait for the reply
}

// hasUnread reports whether the socket has received bytes that are still unread. Callers check this after a timeout:
// with thousands of runnable goroutines, a Read may run so late that it times out although the bytes arrived in time.
// The link may be nil.
func (l *link) hasUnread() (yes bool) {
	if l == nil || l.Socket == nil {
		return false
	}
	_ = l.Socket.Control(func(fd uintptr) { // it fails only on a closed connection
		n, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
		yes = err == nil && n > 0
	})
	return yes
}

// hasNewGaps reports whether incoming packets have been lost since the last call.
func (l *link) hasNewGaps() bool {
	before := l.gaps
	if l.Socket != nil {
		_ = l.Socket.Control(func(fd uintptr) { l.gaps = sockets.Gaps(fd) }) // it fails only on a closed connection
	}
	return l.gaps != before
}

// SetReadDeadline implements net.Conn.
func (l *link) SetReadDeadline(t time.Time) error {
	l.readUntil = time.Time{}
	return l.Conn.SetReadDeadline(t)
}

// extendRead makes sure that the read deadline is no earlier than the argument need. If the deadline has to move,
// extendRead sets it to need.Add(slack), so that most of the following calls do not have to reset the timer.
func (l *link) extendRead(need time.Time, slack time.Duration) {
	if l.readUntil.Before(need) {
		l.readUntil = need.Add(slack)
		_ = l.Conn.SetReadDeadline(l.readUntil) // fails only on a closed connection, where the read fails too
	}
}
