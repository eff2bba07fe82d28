package retry

import (
	"context"
	"sync/atomic"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
)

// Origin sends reads to one bucket's S3.
type Origin interface {
	// Head returns the object's info.
	Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error)
	// Get starts one GET. The caller closes the response's Body, which returns exactly Length bytes or an error.
	Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error)
}

// Call describes a HEAD or a GET.
type Call struct {
	Origin  Origin
	IsHead  bool
	Fetch   object.Fetch // a HEAD uses only the key
	Attempt object.Attempt
}

// Request is one attempt of a Call, and holds its response. It has the attempt's only cancellable context, which the
// Watch, the origin and the node's closing all cancel. A request stays open until Close is called.
type Request struct {
	Info    *object.Info    // the response to a HEAD
	Fetched *object.Fetched // the response to a GET

	call    Call
	err     error
	ctx     lazyctx.Context
	retries *Retries
	watch   atomic.Pointer[Watch]  // the last Watch that has timed the request; nil if none has
	credit  atomic.Pointer[Credit] // of the replica that got the request; nil without s3.hedge
	index   int                    // the position in watchdog.open, or -1 once closed; guarded by watchdog.mu
}

// NewRequest returns an open request, which is cancelled when ctx ends or the node closes. It sends nothing. A caller
// needs it only to let a Watch time a body that does not come from Send.
func (r *Retries) NewRequest(ctx context.Context) *Request {
	q := &Request{retries: r}
	// If ctx ends only when the node closes, q need not watch it, because the watchdog cancels all requests then.
	if ctx.Done() == r.watchdog.node.Done() {
		q.ctx.InitOwned(ctx)
	} else {
		q.ctx.Init(ctx)
	}
	r.watchdog.add(q)
	return q
}

// Send sends a request, hedges it if it is slow, and returns the request that has got the first response. The caller
// closes that request, unless there is an error. The request and its body end when ctx ends or the node closes.
//
// w supplies the Priority and the Wait of the attempt. If w is nil, the request serves a single reader, and only
// s3.hedge can hedge it.
func (r *Retries) Send(ctx context.Context, call Call, w *Watch) (*Request, error) {
	if w == nil {
		w = &Watch{isUnshared: true}
	} else {
		call.Attempt.Priority, call.Attempt.Wait = &w.Priority, &w.Wait
	}
	q := r.NewRequest(ctx)
	q.call = call
	w.beginHeader(ctx, q)
	q.send()
	if winner := w.endHeader(q); winner != nil {
		q.Close()
		q = winner
	}
	if q.err != nil {
		q.Close()
		return nil, q.err
	}
	return q, nil
}

// send calls the origin, and stores the result in q.
func (q *Request) send() {
	c, a := &q.call, q.call.Attempt
	a.Sender = q
	q.retries.CountRequest()
	if c.IsHead {
		q.Info, q.err = c.Origin.Head(&q.ctx, c.Fetch.Key, a)
		return
	}
	q.Fetched, q.err = c.Origin.Get(&q.ctx, c.Fetch, a)
}

// Cancel implements object.Sender. It also interrupts a read of the body.
func (q *Request) Cancel(cause error) { q.ctx.Cancel(cause) }

// IsCanceled reports whether the request's context has ended.
func (q *Request) IsCanceled() bool { return q.ctx.Err() != nil }

// Queued implements object.Sender.
func (q *Request) Queued(waits bool) {
	if w := q.watch.Load(); w != nil {
		w.queued(waits)
	}
}

// Close closes the body of a GET, and ends the request.
func (q *Request) Close() {
	if q.err == nil && q.Fetched != nil {
		q.Fetched.Body.Close()
	}
	q.retries.watchdog.remove(q)
	q.ctx.Cancel(nil)
}
