package flight

import (
	"context"
	"errors"
	"io"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/retry"
)

// Unstored describes the body of a response that the client has begun to receive, and whose bytes no node stores.
type Unstored struct {
	Key object.Key
	Pin object.Pin // the version of the object; it must have a strong ETag
	// VersionID is the S3 version ID by which the version can still be read after an overwrite, or "" if there is none.
	VersionID string
	// Body is the open response body, from S3 or from another node. If it is nil, the first read sends a GET.
	Body     io.ReadCloser
	From, To int64            // the range of the object that Body covers
	Priority *object.Priority // as in Part
}

// Resuming returns a body that reads u.Body. If u.Body breaks off, the returned body gets the rest from S3 with
// If-Match, and retries until it has made no progress for Retry.StallLimit. The returned body ends with
// ctx, and closing it closes u.Body.
func (s *S3) Resuming(ctx context.Context, u Unstored) io.ReadCloser {
	own, cancel := context.WithCancel(trace.Detach(s.Context, ctx))
	r := &resuming{Unstored: u, s3: s, reader: ctx, ctx: own, cancel: cancel, unwatch: context.AfterFunc(ctx, cancel)}
	r.watch.Priority.Set(u.Priority.Kind())
	r.watch.Priority.Replace(object.KindFirst, object.KindRest)
	if u.Body != nil {
		r.request = s.NewRequest(own)
		r.watch.BeginBody(own, r.request, nil, u.To-u.From)
	}
	return r
}

// resuming is the body that Resuming returns. From is the offset of its next byte, and Body is nil between two GETs.
type resuming struct {
	Unstored
	s3      *S3
	reader  context.Context
	ctx     context.Context // ends with the reader's context, and when the node closes
	cancel  func()
	unwatch func() bool
	// request is the GET that Body comes from. The initial body has only a placeholder. Cancelling a placeholder does
	// not interrupt a read, so each read checks it first.
	request  *retry.Request
	watch    retry.Watch
	slot     object.Slot // Body's place among the limited connections to S3; may be nil
	withdraw func()      // between two reads, stops offering the slot to other requests (see offerSlot); may be nil
	failures retry.Failures
	err      error
}

// Read implements io.Reader.
func (r *resuming) Read(p []byte) (n int, err error) {
	r.keepSlot()
	for n == 0 && len(p) > 0 && r.err == nil {
		if r.Body == nil {
			err = r.open()
		} else {
			n, err = r.readBody(p)
		}
		if r.From == r.To {
			r.err = io.EOF
		} else if err != nil {
			r.err = r.retry(err)
		}
	}
	if r.slot != nil {
		r.withdraw = offerSlot(r.slot, r.closeBody)
	}
	if n > 0 {
		return n, nil
	}
	return 0, r.err
}

func (r *resuming) keepSlot() {
	if r.withdraw != nil {
		r.withdraw()
		r.withdraw = nil
	}
}

func (r *resuming) open() error {
	g, err := r.s3.part(r.ctx, object.Fetch{Key: r.Key, From: r.From, To: r.To}, r.Pin, &r.watch, object.Attempt{})
	if err == nil {
		r.Body, r.request, r.slot = g.Body, g.request, g.Slot
		r.watch.BeginBody(r.ctx, g.request, nil, g.Length)
	}
	return err
}

// readBody reads the open body once. It returns either bytes or an error, never both, so that a retry does not delay
// bytes that have already arrived.
func (r *resuming) readBody(p []byte) (int, error) {
	if r.request.Fetched == nil && r.request.IsCanceled() {
		return 0, context.Canceled
	}
	r.watch.Reading()
	n, err := r.Body.Read(p[:min(int64(len(p)), r.To-r.From)])
	r.watch.Received(n)
	r.failures.Received(n)
	if r.From += int64(n); n > 0 {
		return n, nil
	}
	return 0, err
}

// retry waits until the remaining bytes may be requested again. It returns an error if the body must fail instead.
func (r *resuming) retry(err error) error {
	r.closeBody()
	refused, isAnswer := errors.AsType[*object.OriginError](err)
	switch {
	case r.reader.Err() != nil:
		return r.reader.Err()
	case errors.Is(err, object.ErrUnreachable):
		// The node that was sending the body has failed, and S3 has not. Request the rest from S3 at once.
		return nil
	case errors.Is(err, object.ErrGone) && r.VersionID != "" && (!isAnswer || refused.Status != http.StatusNotFound):
		r.Key.Version, r.VersionID = r.VersionID, ""
		return nil
	}
	if err = r.s3.Resume(r.ctx, &r.watch, &r.failures, err); r.reader.Err() != nil {
		return r.reader.Err()
	}
	return AsOrigin(err)
}

func (r *resuming) closeBody() {
	if r.Body != nil {
		r.watch.EndBody(false)
		if r.request.Fetched == nil {
			r.Body.Close()
		}
		r.request.Close()
		r.Body, r.slot = nil, nil
	}
}

// Close implements io.Closer. It may be called more than once.
func (r *resuming) Close() error {
	r.keepSlot()
	r.closeBody()
	r.unwatch()
	r.cancel()
	return nil
}
