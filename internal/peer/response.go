package peer

import (
	"cmp"
	"context"
	"errors"
	"io"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

var errBodyLong = errors.New("the body is longer than the announced length")

// respond answers one request. It returns false if the connection must be closed.
func (s *session) respond(own *responseContext, r *request) bool {
	if !s.server.opts.Member(s.peer) || s.server.opts.CouncilID() != s.council || !s.trusted() {
		return false // close the connection; the client reconnects, and the new handshake tells it the reason
	}
	if r.read == nil {
		return s.respondToBatch(r.batch)
	}
	s.server.counters.requests.Inc()
	own.client = r.client
	var ctx context.Context = own
	if r.budget > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.budget)
		defer cancel()
	}
	var times *trace.Times
	if r.timed {
		times = new(trace.Times)
	}
	ctx, span := s.server.opts.Tracer.Continue(ctx, r.remote, times, "answer a node")
	defer span.End(nil)
	span.Text(trace.Node, s.peer)
	w := &reply{session: s, own: own, ctx: ctx, req: r.read, times: times}
	defer w.release()
	defer s.server.responses.Add(-1)
	if n, most := s.server.responses.Add(1), s.server.maxResponses.Load(); most > 0 && n > most {
		s.server.shed.Inc()
		return w.fail(object.ErrBusy)
	}
	s.startKeepalive()
	defer s.stopKeepalive()
	return w.open(r)
}

// open gets the result from the handler, and sends it. It returns false if the connection must be closed.
func (w *reply) open(r *request) bool {
	op, err := call{r.read, r.flags}.operation()
	if err != nil {
		return w.fail(err)
	}
	a, err := w.session.server.opts.Handler.Perform(w.ctx, op)
	if err != nil {
		return w.fail(err)
	}
	if a.Body != nil {
		defer a.Body.Close()
	}
	if a.Length > 0 && !a.InMemory() {
		w.own.streaming()
	}
	w.chooseFrames(a, r)
	return w.send(a, r)
}

// failBody handles an error from reading the body. Usually it sends the error to the client. The exception is
// object.ErrGone for a request that names no version (it has no Pin), before any frame has been sent. That error means
// that the first cached bytes were damaged, and S3 has since replaced the object. The handler has the newer version by
// now, so failBody calls the handler again, but only once.
func (w *reply) failBody(err error, r *request) bool {
	if !errors.Is(err, object.ErrGone) || w.left || w.req.Pin != nil || w.isSecond {
		return w.fail(err)
	}
	w.out, w.file, w.isSecond = w.out[:0], nil, true
	return w.open(r)
}

// gatedBytes is the smallest body length at which a response must first wait for ServerOptions.SendGate. The gate
// limits how many large bodies are sent at once while the CPUs are busy.
const gatedBytes = 256 << 10

// reply writes one response. It collects frames in the buffer out, so that one write carries all the frames that are
// ready. It takes that buffer from the pool only when there is something to write, so a response that waits for S3
// holds no buffer.
type reply struct {
	session  *session
	own      *responseContext
	ctx      context.Context // the handler's context, derived from own
	req      *object.ReadRequest
	out      []byte       // frames that are not sent yet; nil until the first frame is built
	left     bool         // a frame has been sent, so an error can no longer go into the head
	times    *trace.Times // time spent waiting for S3; nil unless the client has asked for it
	isSecond bool         // failBody has already retried the request once

	// These fields are used when the object's bytes are sent outside of TLS.
	clearFrom, clearTo int              // the range within out that is sent outside of TLS
	span               object.Span      // a range of a file, which is sent after the frames in out
	file               fileBody         // the body that span belongs to; nil if nothing is sent from a file
	unchecked          bool             // the bytes are sent without CRCs
	sent               object.SentSpans // the file ranges that were sent without CRCs
	pos                int64            // position of the next byte in the object
}

// begin takes a buffer for w.out from the pool, unless the reply already has one.
func (w *reply) begin() {
	if w.out == nil {
		w.out = w.session.server.buffers.Lease()[:0]
	}
}

func (w *reply) release() {
	if w.out != nil {
		w.session.server.buffers.Put(w.out)
		w.out = nil
	}
}

// awaitTurn waits at the gate if the response has a large body for a client.
func (w *reply) awaitTurn(a *object.Result, r *request) {
	if gate := w.session.server.opts.SendGate; gate != nil && a.Length >= gatedBytes && !isUrgent(r.read) {
		gate.Wait(w.ctx)
	}
}

// send writes a whole response. It returns false if the connection must be closed.
func (w *reply) send(a *object.Result, r *request) bool {
	w.awaitTurn(a, r)
	if a.Length == 0 {
		// Without a body, the head is the last frame, and the client may send its next request as soon as it has the
		// head. w.head sends a long head at once, so mark the response as ending before calling w.head.
		w.own.ending()
	}
	if sent, err := w.head(a); err != nil {
		return w.fail(err)
	} else if !sent {
		return false
	}
	if a.Length == 0 {
		return w.flushLast()
	}
	if a.Body == nil {
		return w.fail(io.ErrUnexpectedEOF)
	}
	for left := a.Length; left > 0; {
		n, err := w.next(a.Body, left)
		if err != nil {
			return w.failBody(err, r)
		}
		w.pos, left = w.pos+n, left-n
		span := w.span
		mustFlush := left > 0 || span.Length > 0
		if mustFlush && !w.flush(false) {
			return false
		}
		if !w.sent.Add(span) {
			return w.fail(errFileChanged)
		}
	}
	if err := drained(a.Body, w.session.spare[:]); err != nil || !w.sent.AreIntact() {
		return w.fail(cmp.Or(err, errFileChanged))
	}
	w.end(nil)
	return w.flushLast()
}

// head appends the head frame to w.out. A head that is longer than usualHeadBytes would leave no room for data in
// w.out, so it is sent at once instead. sent is false if the connection must be closed.
func (w *reply) head(a *object.Result) (sent bool, err error) {
	w.begin()
	buf := w.session.server.buffers.Large()
	defer w.session.server.buffers.Put(buf)
	var waited *waits
	if w.times != nil {
		waited = new(waitsOf(w.times))
	}
	frame, err := appendHead(beginFrame(buf[:0], frameHead), a, w.req.Pin == nil, waited)
	if err != nil {
		return true, err
	}
	frame = endFrame(frame, 0)
	if len(frame) > usualHeadBytes {
		w.left = true
		return w.session.send(parcel{frames: frame}) == nil, nil
	}
	w.out = append(w.out, frame...)
	return true, nil
}

func (w *reply) end(err error) {
	start := len(w.out)
	w.out = endFrame(appendFailure(beginFrame(w.out, frameEnd), err), start)
}

// fail sends an error instead of the rest of the response. An error from S3 is sent with its status and message. For
// most other errors only a numeric code is sent, and this node's log has the details.
func (w *reply) fail(err error) bool {
	s := w.session
	switch {
	case errors.Is(err, errFileChanged) || !w.sent.AreIntact():
		// A cache file changed while it was being sent, so the client may have received wrong bytes. Send
		// errFileChanged, because it is the only error that stops the client from resuming the body on another node.
		err = errFileChanged
	case errors.Is(w.ctx.Err(), context.DeadlineExceeded):
		err = errTimeUp
	}
	kind := kindOf(err)
	s.server.counters.errors[kind].Inc()
	if w.ctx.Err() == nil && isFault(kind, err) {
		s.server.opts.Log.Warn("answer a peer",
			"peer", s.peer, "key", w.req.Key.String(), "request", w.req.RequestID, "err", err)
	}
	w.begin()
	w.out, w.clearFrom, w.clearTo = w.out[:0], 0, 0
	if w.left {
		w.end(err)
	} else {
		w.out = appendMarker(appendIndex(beginFrame(w.out, frameHead), err), err)
		w.out = endFrame(appendFailure(w.out, err), 0)
	}
	return w.flushLast()
}

// isFault reports whether the owner should log an error. The owner logs its own failures and the 5xx responses of S3.
// It does not log an error that comes from its cache, because it has logged that error before.
func isFault(kind string, err error) bool {
	if origin, ok := errors.AsType[*object.OriginError](err); ok {
		return origin.Status >= 500 && origin.Remembered == 0 && !origin.Unsent
	}
	return kind == "unreachable" || kind == "canceled" || kind == "broken" || kind == "file_changed"
}

// flushLast sends the last frames of the response.
func (w *reply) flushLast() bool { return w.flush(!w.own.ending()) }

// flush sends the collected frames. It returns false if the connection must be closed.
func (w *reply) flush(beforeRead bool) bool {
	if len(w.out) == 0 {
		return true
	}
	err := w.session.send(parcel{
		frames: w.out, clearFrom: w.clearFrom, clearTo: w.clearTo, span: w.span, beforeRead: beforeRead,
	})
	if w.span.Length > 0 {
		w.file.Skip(w.span.Length)
	}
	w.out, w.clearFrom, w.clearTo, w.span, w.left = w.out[:0], 0, 0, object.Span{}, true
	return err == nil
}

// drained checks that a body ends after its announced length, without an error.
func drained(body io.Reader, room []byte) error {
	switch _, err := io.ReadAtLeast(body, room, 1); {
	case err == nil:
		return errBodyLong
	case errors.Is(err, io.EOF):
		return nil
	default:
		return err
	}
}
