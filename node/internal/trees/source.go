package trees

import (
	"context"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

var errStalled = fmt.Errorf("the parent has sent no bytes for %v: %w", timing.ParentWait, object.ErrUnreachable)

// source opens the first bytes of [from, to) at the parent.
type source func(ctx context.Context, from, to int64) (*object.Result, error)

// sourceOf returns the source that reads from the order's parent. The relay stores the bytes, so it requests them with
// checksums.
func (t *Trees) sourceOf(o *Order) source {
	return func(ctx context.Context, from, to int64) (*object.Result, error) {
		req := *o.Request
		req.Range.First, req.Range.Last, req.Relayed = from, to-1, false
		if from > o.Part.From { // the client's response has begun, so the owner must not give up on S3
			req.Consumed = max(req.Consumed, 1)
		}
		send := t.remote.Send
		if req.Tree.Role = object.TreeRoot; o.Parent != o.Owner {
			req.Tree.Role, req.OnlyIfHave, send = object.TreeChild, true, t.sendToParent
		}
		res, err := send(ctx, o.Parent, &req)
		if err == nil && (res.Offset != from || res.Length <= 0 || res.Length > to-from) {
			res.CloseBody()
			return nil, object.ErrUnreachable
		}
		return res, err
	}
}

// sendToParent sends a child's request, and cancels it if no bytes arrive in time. The connection's own timeout would
// be five times as long for a parent that is still responsive.
func (t *Trees) sendToParent(ctx context.Context, parent string, req *object.ReadRequest) (*object.Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	stalled := time.AfterFunc(timing.RelayWait+timing.ParentWait, func() { cancel(errStalled) })
	res, err := t.remote.Send(ctx, parent, req)
	if stalled.Stop(); err != nil || res.Body == nil {
		cancel(nil)
		return res, err
	}
	res.Body = &parentBody{res.Body, stalled, cancel}
	return res, nil
}

// parentBody is a body whose request ends if a read waits for too long.
type parentBody struct {
	io.ReadCloser
	stalled *time.Timer
	cancel  context.CancelCauseFunc
}

// Read implements io.Reader.
func (b *parentBody) Read(p []byte) (int, error) {
	b.stalled.Reset(timing.ParentWait)
	defer b.stalled.Stop()
	return b.ReadCloser.Read(p)
}

// Close implements io.Closer.
func (b *parentBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
