package gateway

import (
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/serve/upload"
)

// blankEvery is the interval of the blanks that a client gets.
const blankEvery = time.Second

// earlyAnswer is a 200 that begins before the result of a write is known, as S3's does (S3 API reference,
// "CompleteMultipartUpload"). The client gets the XML declaration, then blanks while S3 works and the cluster purges,
// and then the result or an error document. After an error the exchange's status is the error's, so that the logs and
// the metrics count a failure.
//
// The blanks have a goroutine of their own: a client that reads nothing must not delay the purge.
type earlyAnswer struct {
	gateway *Gateway
	w       http.ResponseWriter
	r       *http.Request

	reader  serve.SlowReader
	cancel  context.CancelFunc // nil until the answer has begun
	sending sync.WaitGroup
	sent    int64 // bytes of the body; read it after Stop
}

// HasBegun is false for nil.
func (e *earlyAnswer) HasBegun() bool { return e != nil && e.cancel != nil }

// Begin sends a 200 with the header of x, and starts the blanks.
func (e *earlyAnswer) Begin(x *serve.Exchange) {
	e.gateway.prepareHeader(e.w, e.r, x)
	e.w.WriteHeader(http.StatusOK)
	ctx, cancel := context.WithCancel(e.r.Context())
	e.cancel = cancel
	control := http.NewResponseController(e.w)
	e.reader.Reset(x, func() { _ = control.SetWriteDeadline(time.Unix(1, 0)) }) // fails only on a dead connection
	e.reader.Conn = connOf(e.r)
	limit := e.gateway.timeouts.slack()
	e.sending.Go(func() { e.sendBlanks(ctx, limit) })
}

// sendBlanks sends the declaration first, since XML allows nothing before it. limit is how long a write may block.
func (e *earlyAnswer) sendBlanks(ctx context.Context, limit time.Duration) {
	tick := time.NewTicker(blankEvery)
	defer tick.Stop()
	for text := xml.Header; e.write(text, limit) == nil; text = " " {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// write sends text at once. After an error the write of the document fails too, and Exchange.Send reports that.
func (e *earlyAnswer) write(text string, limit time.Duration) error {
	control := http.NewResponseController(e.w)
	_ = control.SetWriteDeadline(time.Now().Add(limit)) // fails only on a dead connection
	defer func() { _ = control.SetWriteDeadline(time.Time{}) }()
	slow := e.gateway.core.SlowReaders()
	slow.Enter(&e.reader)
	defer slow.Leave(&e.reader)
	n, err := io.WriteString(e.w, text)
	e.sent += int64(n)
	if err != nil {
		return err
	}
	return control.Flush()
}

// Stop ends the blanks and waits for their goroutine.
func (e *earlyAnswer) Stop() {
	if e.HasBegun() {
		e.cancel()
		e.sending.Wait()
	}
}

// finish turns a complete answer into the rest of this one: the document without its declaration, and the trailer.
func (e *earlyAnswer) finish(x *serve.Exchange) {
	x.ContinueEarly(e.sent)
	isPurge := func(f object.Field) bool { return f.Name == upload.PurgeField }
	if i := slices.IndexFunc(x.Header, isPurge); i >= 0 {
		e.w.Header().Set(upload.PurgeField, x.Header[i].Value)
	}
}
