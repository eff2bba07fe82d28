package sockets_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/lib/sockets"
)

func TestConnTransfersMoreThanTheBuffersHold(t *testing.T) {
	const size = 16 << 20
	want := pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: size}.Bytes(0, size)
	for name, pair := range map[string]func() (near, far net.Conn){
		"with a socket": func() (near, far net.Conn) { return connect(t) }, "without": net.Pipe,
	} {
		near, far := pair()
		sent := make(chan error)
		go func() {
			_, err := io.Copy(sockets.NewConn(near), bytes.NewReader(want)) // it checks the count of the one Write
			sent <- errors.Join(err, near.Close())
		}()
		got, err := io.ReadAll(sockets.NewConn(far))
		if err = errors.Join(err, <-sent); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes and %v, want the %d bytes that were sent", name, len(got), err, size)
		}
	}
}

func TestConnReturnsTheErrorsOfPackageNet(t *testing.T) {
	for _, c := range []struct {
		cause       func(near, far net.Conn) error
		read, write error
	}{
		{
			func(near, _ net.Conn) error { return near.SetDeadline(time.Unix(1, 0)) },
			os.ErrDeadlineExceeded, os.ErrDeadlineExceeded,
		},
		{func(near, _ net.Conn) error { return near.Close() }, net.ErrClosed, net.ErrClosed},
		{
			func(_, far net.Conn) error { return errors.Join(far.(*net.TCPConn).SetLinger(0), far.Close()) },
			syscall.ECONNRESET, syscall.EPIPE,
		},
	} {
		near, far := connect(t)
		conn := sockets.NewConn(near)
		if err := c.cause(near, far); err != nil {
			t.Fatal(err)
		}
		check := func(n int, err, want error) {
			if _, isOfNet := errors.AsType[*net.OpError](err); n != 0 || !isOfNet || !errors.Is(err, want) {
				t.Errorf("got %d bytes and %v, want a net.OpError with %v", n, err, want)
			}
		}
		n, err := conn.Read(make([]byte, 1))
		check(n, err, c.read)
		n, err = conn.Write(make([]byte, 1))
		check(n, err, c.write)
	}
}
