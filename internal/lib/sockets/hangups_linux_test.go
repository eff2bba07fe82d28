package sockets_test

import (
	"net"
	"sync/atomic"
	"testing"

	"rookery/internal/lib/sockets"
	"rookery/internal/testkit"
)

// watch adds 1 to reports for each hangup that is reported of conn.
func watch(t *testing.T, h *sockets.Hangups, conn *net.TCPConn, reports *atomic.Int64) (stop func()) {
	t.Helper()
	raw, err := conn.SyscallConn()
	testkit.Must(t, err)
	stop, err = h.Watch(raw, func() { reports.Add(1) })
	testkit.Must(t, err)
	return stop
}

func TestHangupsAreReported(t *testing.T) {
	var h sockets.Hangups // each case starts it anew
	for name, hangUp := range map[string]func(near, far *net.TCPConn) error{
		"close":                     func(_, far *net.TCPConn) error { return far.Close() },
		"close of the sending side": func(_, far *net.TCPConn) error { return far.CloseWrite() },
		"reset":                     func(_, far *net.TCPConn) error { _ = far.SetLinger(0); return far.Close() },
		"shutdown of this side":     func(near, _ *net.TCPConn) error { return near.CloseRead() },
	} {
		near, far := connect(t)
		_, err := far.Write([]byte("unread"))
		var during, after atomic.Int64
		stop := watch(t, &h, near, &during)
		testkit.Must(t, err, hangUp(near, far))
		testkit.Until(t, name+" during a watch is reported", func() bool { return during.Load() == 1 })
		stop()
		stop = watch(t, &h, near, &after)
		testkit.Until(t, name+" before a watch is reported", func() bool { return after.Load() == 1 })
		stop()
	}
}

func TestOnlyHangupsOfWatchedSocketsAreReported(t *testing.T) {
	var h sockets.Hangups
	var wrong, right atomic.Int64
	near, far := connect(t)
	defer watch(t, &h, near, &wrong)()
	_, err := far.Write([]byte("the next request"))
	testkit.Must(t, err)

	near, far = connect(t)
	watch(t, &h, near, &wrong)()
	testkit.Must(t, far.Close())

	const many = 200 // more than one system call returns
	for range many {
		near, far = connect(t)
		defer watch(t, &h, near, &right)()
		testkit.Must(t, far.Close())
	}
	testkit.Until(t, "all hangups are reported", func() bool { return right.Load() == many })
	if got := wrong.Load(); got != 0 {
		t.Errorf("got %d reports for an open socket and a stopped watch, want 0", got)
	}
}
