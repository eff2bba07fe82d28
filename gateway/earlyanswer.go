package gateway

import (
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/object"
)

const (
	// blanksAfter is the age of a request from which S3's blanks begin its answer. An answer that is complete before
	// then has its length and X-Rookery-Purge in the header.
	blanksAfter = 5 * time.Second
	// blankEvery is the interval of the blanks that a client gets.
	blankEvery = time.Second
)

// earlyAnswer is a 200 that begins before the result of a write is known, as S3's does (S3 API reference,
// "CompleteMultipartUpload"). The client gets the XML declaration, then blanks while S3 works and the cluster purges,
// and then the result or an error document. After an error Answer.Status is the error's, so that the logs and the
// metrics count a failure.
//
// The blanks have a goroutine of their own: a client that reads nothing must not delay the purge.
type earlyAnswer struct {
	w http.ResponseWriter
	r *http.Request

	cancel  context.CancelFunc // nil until the answer has begun
	sending sync.WaitGroup
	sent    int64 // bytes of the body; read it after stop
}

// hasBegun is false for nil.
func (e *earlyAnswer) hasBegun() bool { return e != nil && e.cancel != nil }

// beginEarly sends a 200 with the fields of S3's header, unless it has done so before. The caller calls r.early.stop.
func (a *Answer) beginEarly(r *Request, header []object.Field) {
	e := r.early
	if e.hasBegun() {
		return
	}
	a.answered, a.kept = a.core.now(), r.BodyBytes >= 0
	a.exposeAsS3(header)
	a.Header = a.appendIDs(append(slices.DeleteFunc(fieldsOfWrite(header), isNamed("Content-Type")),
		object.Field{Name: "Content-Type", Value: "application/xml"}, object.Field{Name: "Trailer", Value: purgeField}))
	a.core.prepareHeader(e.w, e.r, a)
	e.w.WriteHeader(http.StatusOK)
	ctx, cancel := context.WithCancel(e.r.Context())
	e.cancel = cancel
	limit := a.core.patience.slack()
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

// write sends text at once. After an error the write of the document fails too, and Answer.Send reports that.
func (e *earlyAnswer) write(text string, limit time.Duration) error {
	control := http.NewResponseController(e.w)
	_ = control.SetWriteDeadline(time.Now().Add(limit)) // fails only on a dead connection
	defer func() { _ = control.SetWriteDeadline(time.Time{}) }()
	n, err := io.WriteString(e.w, text)
	e.sent += int64(n)
	if err != nil {
		return err
	}
	return control.Flush()
}

// stop ends the blanks and waits for their goroutine.
func (e *earlyAnswer) stop() {
	if e.hasBegun() {
		e.cancel()
		e.sending.Wait()
	}
}

// finish turns a complete answer into the rest of this one: the document without its declaration, and the trailer.
func (e *earlyAnswer) finish(a *Answer) {
	if strings.HasPrefix(a.text, "<?xml") {
		_, a.text, _ = strings.Cut(a.text, "?>")
	}
	a.length, a.sentEarly = int64(len(a.text)), e.sent
	if i := slices.IndexFunc(a.Header, isNamed(purgeField)); i >= 0 {
		e.w.Header().Set(purgeField, a.Header[i].Value)
	}
}
