package gateway

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/serve"
)

// uploadBody is the body of a request that net/http reads. A client that sends nothing for the time of
// Timeouts.Stall, or falls behind Timeouts.MinRate, is cut off. While S3 accepts nothing, nothing is read, so that
// time does not count. When a resource runs short, the time that a client is behind counts as its wait, so that single
// bytes do not keep its place.
type uploadBody struct {
	io.Reader
	timeouts Timeouts
	now      func() time.Time
	// behind is how much longer the reads have taken than MinRate allows for their bytes.
	behind time.Duration
	late   *time.Timer // calls cut; runs while a read waits for the client
	slow   *serve.SlowReaders
	sender serve.SlowReader
	isRead atomic.Bool // net/http has returned the end of the body

	mu      sync.Mutex
	control *http.ResponseController // nil after end, since net/http uses the connection for the next request
}

// uploadOf returns the body of a write. The caller calls end before the handler returns.
func (g *Gateway) uploadOf(w http.ResponseWriter, r *http.Request, x *serve.Exchange) *uploadBody {
	if len(r.TransferEncoding) > 0 {
		r.Header["Transfer-Encoding"] = r.TransferEncoding // net/http has removed it, and clients may sign it
	}
	if r.ContentLength == 0 && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		// net/http sends this only when a body is read. Without it, botocore mistakes the next answer on the
		// connection.
		w.WriteHeader(http.StatusContinue)
	}
	b := &uploadBody{Reader: r.Body, timeouts: g.timeouts, now: time.Now, control: http.NewResponseController(w)}
	b.late = time.AfterFunc(time.Hour, b.cut)
	b.late.Stop()
	b.slow, b.sender.Conn = g.core.SlowReaders(), connOf(r)
	b.sender.SetSender(x, b.cut)
	return b
}

// Read may still be called after end, by the goroutine that sends the body to S3.
func (b *uploadBody) Read(p []byte) (int, error) {
	started := b.now()
	b.late.Reset(min(b.timeouts.Stall, b.timeouts.slack()-b.behind))
	b.slow.EnterBehind(&b.sender, b.behind)
	n, err := b.Reader.Read(p)
	b.slow.Leave(&b.sender)
	b.late.Stop()
	b.isRead.Store(errors.Is(err, io.EOF))
	if b.sender.WasEnded() { // its resources are promised to others, even if bytes have arrived
		return 0, os.ErrDeadlineExceeded
	}
	b.behind = max(0, b.behind+b.now().Sub(started)-b.timeouts.worth(int64(n)))
	if b.timeouts.MinRate == 0 {
		b.behind = 0
	}
	return n, err
}

// cut ends a read that waits for the client.
func (b *uploadBody) cut() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.control != nil {
		_ = b.control.SetReadDeadline(time.Unix(1, 0)) // fails only on a dead connection
	}
}

func (b *uploadBody) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.control = nil
}

// hasLeft implements serve.Request.HasLeft.
func hasLeft(r *http.Request) bool {
	tcp := tcpOf(connOf(r))
	if tcp == nil {
		return false
	}
	socket, err := tcp.SyscallConn()
	return err != nil || closedByClient(socket)
}
