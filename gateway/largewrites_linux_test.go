package gateway

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

func TestWhichClientsAreFast(t *testing.T) {
	const piece = 128 << 10
	for name, c := range map[string]struct {
		waits []time.Duration // one for each 2 MiB
		want  bool
	}{
		"at first":       {nil, false},
		"100 MiB/s":      {[]time.Duration{time.Second / 800}, true},
		"8 MiB/s":        {[]time.Duration{time.Second / 64, time.Second / 64}, false},
		"fast then slow": {[]time.Duration{0, 0, 0, time.Second / 8}, false},
		"slow then fast": {[]time.Duration{time.Hour, 0}, true},
	} {
		var l largeWrites
		l.count(4*piece, 0) // the buffers accept this much from any client
		for _, wait := range c.waits {
			for range 16 {
				l.count(piece, wait)
			}
		}
		if got := l.lead >= fastLead; got != c.want {
			t.Errorf("%s: the client is fast: got %t, want %t", name, got, c.want)
		}
	}
}

// stoppedDownload is a response of downloadBytes to a client that was fast, and now reads nothing.
type stoppedDownload struct {
	*frontSocket
	server, client net.Conn
	done           chan error
}

const downloadBytes = 2 << 20

func stopDownload(t *testing.T, slots chan struct{}, slow *serve.SlowReaders, timeouts Timeouts) *stoppedDownload {
	t.Helper()
	path := filepath.Join(t.TempDir(), "segment")
	testkit.Must(t, os.WriteFile(path, make([]byte, downloadBytes), 0o600))
	file, err := os.Open(path)
	testkit.Must(t, err)
	ln := ports.Listen(t)
	d := &stoppedDownload{frontSocket: new(frontSocket), done: make(chan error, 1)}
	d.client, err = net.Dial("tcp", ln.Addr().String())
	testkit.Must(t, err)
	d.server, err = ln.Accept()
	testkit.Must(t, errors.Join(err, ln.Close()))
	tcp := d.server.(*net.TCPConn)
	testkit.Must(t, tcp.SetWriteBuffer(downloadBytes))
	d.open(tcp, sockets.Of(tcp), timeouts)
	d.setLimit(sockets.UnsentBytes)
	d.slow, d.large = slow, largeWrites{slots: slots, lead: 2 * fastLead}
	d.reader.Reset(new(serve.Exchange), d.cut)
	waiting, fd := slow.Len(), file.Fd()
	go func() {
		defer file.Close()
		var err error
		var sent, n int64
		for ; sent < downloadBytes && err == nil; sent += n {
			n, err = d.write(nil, nil, object.Span{FD: fd, Offset: sent, Length: downloadBytes - sent})
		}
		d.done <- errors.Join(err, d.restoreLimit())
	}()
	t.Cleanup(func() { d.client.Close(); d.server.Close() })
	testkit.Until(t, "the response waits for its client", func() bool { return slow.Len() > waiting })
	return d
}

func (d *stoppedDownload) unsent(t *testing.T) (n int) {
	var failed error
	testkit.Must(t, d.socket.Control(func(fd uintptr) { n, failed = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD) }))
	testkit.Must(t, failed)
	return n
}

func TestOnlyAFewStoppedClientsHoldLargeWrites(t *testing.T) {
	slots, slow := make(chan struct{}, 2), serve.NewSlowReaders(time.Now)
	var all []*stoppedDownload
	for i := range 6 {
		d := stopDownload(t, slots, slow, DefaultTimeouts)
		if unsent := d.unsent(t); i >= cap(slots) && unsent > 2*sockets.UnsentBytes {
			t.Errorf("client %d has no slot, but %d unsent bytes, want at most %d", i, unsent, 2*sockets.UnsentBytes)
		}
		all = append(all, d)
	}
	if len(slots) != cap(slots) {
		t.Fatalf("%d slots are held while the clients read nothing, want %d", len(slots), cap(slots))
	}
	all[0].client.Close()
	<-all[0].done
	for _, d := range all[1:] {
		_, err := io.CopyN(io.Discard, d.client, downloadBytes)
		testkit.Must(t, errors.Join(err, <-d.done))
	}
	if len(slots) != 0 {
		t.Errorf("%d slots are held after the responses, want none", len(slots))
	}
}

func TestAnAbortedResponseDiscardsItsLargeWrites(t *testing.T) {
	var minutes atomic.Int64
	slots := make(chan struct{}, 1)
	slow := serve.NewSlowReaders(func() time.Time { return time.Unix(60*minutes.Load(), 0) })
	d := stopDownload(t, slots, slow, DefaultTimeouts)
	testkit.Until(t, "the response is aborted", func() bool {
		minutes.Add(1)
		return slow.EndSlowest()
	})
	if err := <-d.done; !errors.Is(err, serve.ErrTooSlow) || len(slots) != 0 {
		t.Errorf("got %v with %d slots in use, want ErrTooSlow and none", err, len(slots))
	}
	d.server.Close()
	if _, err := io.Copy(io.Discard, d.client); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the client got %v, want a reset", err)
	}
}

func TestAClientWithADeadlineGetsNoLargeWrites(t *testing.T) {
	slots := make(chan struct{}, 1)
	stopDownload(t, slots, serve.NewSlowReaders(time.Now), Timeouts{Stall: time.Hour})
	if len(slots) != 0 {
		t.Error("the response holds a slot, want none")
	}
}
