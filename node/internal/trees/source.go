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

// source requests the bytes [from, to) from a relay's parent. The result may contain only the beginning of that range.
type source func(ctx context.Context, from, to int64) (*object.Result, error)

// sourceOf returns a function that requests bytes from the node o.Parent. This node may store the bytes, so it needs
// their checksums. The function therefore sets ReadRequest.Relayed to false, which makes the parent send them.
func (t *Trees) sourceOf(o *Order) source {
	return func(ctx context.Context, from, to int64) (*object.Result, error) {
		req := *o.Request
		req.Range.First, req.Range.Last, req.Relayed = from, to-1, false
		// If this is not the first request for the part, the response to the client has begun. Tell the owner so by
		// setting Consumed above 0, which makes the owner keep retrying S3 after a failure.
		if from > o.Part.From {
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

// sendToParent sends this node's request to its parent, and cancels the request if no bytes arrive in time. The
// connection's own timeout is not enough, because it waits five times as long for a parent that is reachable but sends
// no bytes.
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

// parentBody is the body of a parent's response. It cancels the request if one Read waits for longer than
// timing.ParentWait.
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
