package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"rookery/internal/serve"
)

// Timeouts say how long a server waits for slow clients. The time of a whole answer is not limited,
// since an object may have 5 TiB.
type Timeouts struct {
	// Header limits the TLS handshake, and the time from the first byte of a request to the end of
	// its header.
	Header time.Duration
	// Idle is how long a connection without requests is kept.
	Idle time.Duration
	// Stall is how long a client may accept no bytes of an answer.
	Stall time.Duration
	// MinRate is the lowest rate, in bytes a second, at which a client may read an answer. It may fall
	// behind by Stall, or by the time for burstBytes at this rate if that is longer. 0: any rate, if
	// each piece of up to 128 KiB is accepted within Stall.
	MinRate int64
}

// burstBytes is how much a client's kernel may accept at once. With a full receive buffer it asks for
// more when a sixteenth is free (Linux's buffer grows to 6 MiB by itself), and this side's kernel
// buffers 128 KiB. In between a client that reads steadily looks like one that has stopped.
const burstBytes = 512 << 10

// DefaultTimeouts has the default timeouts. Idle is longer than load balancers keep idle connections
// (usually 60 s), so that the balancer closes them first. With this Stall and MinRate a client may
// be as slow as it likes until a resource runs short (see serve.SlowReaders).
var DefaultTimeouts = Timeouts{Header: 10 * time.Second, Idle: 2 * time.Minute, Stall: time.Minute, MinRate: 2 << 10}

// orDefault replaces the zero value by DefaultTimeouts.
func (p Timeouts) orDefault() Timeouts {
	if p == (Timeouts{}) {
		return DefaultTimeouts
	}
	return p
}

// toleratesSlow reports whether slow clients are only ended when a resource runs short.
func (p *Timeouts) toleratesSlow() bool {
	return p.Stall == DefaultTimeouts.Stall && p.MinRate == DefaultTimeouts.MinRate
}

// slack is how far a client may fall behind MinRate.
func (p *Timeouts) slack() time.Duration { return max(p.Stall, p.worth(burstBytes)) }

// worth is the time for n bytes at MinRate.
func (p *Timeouts) worth(n int64) time.Duration {
	if p.MinRate == 0 {
		return 0
	}
	return time.Duration(float64(n) / float64(p.MinRate) * float64(time.Second))
}

// pieceBytes is the largest write under one deadline.
const pieceBytes = serve.BufferBytes

// writeTimer measures how long writes to one client block. Time spent waiting for S3 does not count. Bytes
// count as accepted when the kernel, or a load balancer, has taken them.
type writeTimer struct {
	timeouts Timeouts
	now      func() time.Time
	slow     *serve.SlowReaders // nil before the first answer
	reader   serve.SlowReader

	// behind is how much longer the writes have taken than MinRate allows for their bytes.
	behind time.Duration
}

// start resets the timer for an answer. end must abort a blocked write.
func (p *writeTimer) start(g *Gateway, x *serve.Exchange, end func()) {
	p.behind, p.slow = 0, g.core.SlowReaders()
	p.reader.Reset(x, end)
}

// begin starts a wait for the client. until is the deadline; the zero time if the client may be slow.
func (p *writeTimer) begin() (now, until time.Time) {
	now = p.now()
	if p.slow != nil {
		p.slow.Enter(&p.reader)
	}
	return now, p.deadlineFrom(now)
}

// isPatient reports whether the writes have no deadline.
func (p *writeTimer) isPatient() bool { return p.slow != nil && p.timeouts.toleratesSlow() }

func (p *writeTimer) deadlineFrom(now time.Time) time.Time {
	if p.isPatient() {
		return time.Time{}
	}
	return now.Add(p.timeouts.slack() - p.behind)
}

// end ends a wait in which the client accepted n bytes.
func (p *writeTimer) end(started, until time.Time, n int64, err error) error {
	now := p.now()
	took := now.Sub(started)
	if p.slow != nil {
		p.slow.Leave(&p.reader)
		if p.reader.WasEnded() { // its resources are promised to others, even if the last bytes were accepted
			return errors.Join(fmt.Errorf("%w: ended after %s to free resources", serve.ErrTooSlow, took), err)
		}
	}
	if p.isPatient() {
		return err
	}
	err = p.took(took, n, err)
	if err != nil && !now.Before(until) {
		return fmt.Errorf("%w: %s behind: %w", serve.ErrTooSlow, p.behind, err)
	}
	return err
}

// took counts n bytes for which the writer waited.
func (p *writeTimer) took(wait time.Duration, n int64, err error) error {
	p.behind += wait
	if err != nil {
		return err
	}
	p.behind = max(0, p.behind-p.timeouts.worth(n))
	if p.timeouts.MinRate == 0 {
		p.behind = 0
	}
	return nil
}

// timedWriter writes to a client through net/http, with the time limits of its writeTimer.
type timedWriter struct {
	writeTimer
	w      http.ResponseWriter
	bundle *bundleConn // nil if writes are not buffered
	// cuts: the deadline ends the stream even between writes, as in HTTP/2.
	cuts bool
	left int64 // bytes of the body that have not been written; negative for an unknown length
}

// writerOf returns the writer for the body of a response.
func (g *Gateway) writerOf(w http.ResponseWriter, r *http.Request, x *serve.Exchange) *timedWriter {
	out := &timedWriter{w: w, bundle: bundleOf(r, x), cuts: r.ProtoMajor == 2, left: x.Length()}
	out.timeouts, out.now = g.timeouts, time.Now
	out.start(g, x, out.cut)
	if out.cuts {
		out.reader.Conn = connOf(r)
	}
	if x.Length() == 0 && !out.isPatient() {
		out.deadline(out.deadlineFrom(time.Now())) // otherwise the first piece of the body sets it
	}
	return out
}

// begin also sets the deadline for a write, if w supports deadlines.
func (p *timedWriter) begin() (now, until time.Time) {
	now, until = p.writeTimer.begin()
	if !until.IsZero() {
		p.deadline(until)
	}
	return now, until
}

// cut aborts a blocked write.
func (p *timedWriter) cut() { p.deadline(time.Unix(1, 0)) }

func (p *timedWriter) deadline(t time.Time) {
	if w, ok := p.w.(interface{ SetWriteDeadline(time.Time) error }); ok {
		_ = w.SetWriteDeadline(t) // fails only on a dead connection
	}
}

func (p *timedWriter) end(started, until time.Time, n int64, err error) error {
	p.left -= n
	err = p.writeTimer.end(started, until, n, err)
	if err == nil && p.cuts && p.left != 0 && !p.isPatient() {
		p.deadline(time.Time{})
	}
	return err
}

func (p *timedWriter) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		piece := b[n:min(n+pieceBytes, len(b))]
		started, until := p.begin()
		wrote, failed := p.w.Write(piece)
		err = p.end(started, until, int64(wrote), failed)
		n += wrote
	}
	return n, err
}

// Flush sends the bytes that net/http and the bundle have buffered.
func (p *timedWriter) Flush() {
	if p.slow != nil {
		p.slow.Enter(&p.reader)
		defer p.slow.Leave(&p.reader)
	}
	if w, ok := p.w.(http.Flusher); ok {
		w.Flush()
	}
	_ = p.bundle.release() // the next write returns the error
}
