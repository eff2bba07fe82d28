package peer

import (
	"context"
	"time"

	"rookery/internal/object"
)

// promptTime is how long the client waits for a response before it starts to watch the request's context for
// cancellation. The actual wait may be up to twice as long. Watching a context costs timers and allocations, and cache
// hits avoid that cost because they arrive within promptTime.
const promptTime = 20 * time.Millisecond

// startPrompt returns the state for one request on conn, as start does. Unlike start, it watches ctx for cancellation
// only once the response is late or turns out to be long.
func (c *Client) startPrompt(ctx context.Context, conn *conn) *body {
	if conn.link.Socket == nil {
		return c.start(ctx, conn)
	}
	b := &body{client: c, node: conn.node, conn: conn, ctx: ctx}
	conn.link.slow = b
	conn.link.extendRead(time.Now().Add(promptTime), promptTime)
	return b
}

// watch arranges for the connection to be closed when the context ends, and starts the FirstByte timeout.
func (b *body) watch() {
	if b.stop != nil || b.conn == nil {
		return
	}
	b.conn.link.slow = nil
	b.stop = context.AfterFunc(b.ctx, b.conn.abort)
	b.expect(b.client.opts.FirstByte, time.Time{})
}

// unwatch undoes watch. It returns false if the context has already ended and closed the connection.
func (b *body) unwatch() bool {
	if b.stop != nil {
		return b.stop()
	}
	b.conn.link.slow = nil
	return true
}

// expect sets the read deadline to deadline, or to d from now if deadline is zero. It does nothing before watch has
// been called, because until then the connection keeps the short deadline that startPrompt has set.
func (b *body) expect(d time.Duration, deadline time.Time) {
	if b.stop == nil {
		return
	}
	if deadline.IsZero() {
		deadline = time.Now().Add(d)
	}
	// This fails only on a closed connection, and then the read returns a better error.
	_ = b.conn.SetReadDeadline(deadline)
}

// result builds the object.Result for a response whose head announces a body. If the whole body is in the first frame,
// this method verifies the body and keeps it in memory, so that the connection is free at once. Otherwise the returned
// Body streams from the connection. If reading the first frame fails, Body.Read returns the error.
func (b *body) result(h *head, req *object.ReadRequest) *object.Result {
	b.left, b.length, b.key = h.length, h.length, req.Key
	b.unchecked = b.conn.unchecked && req.Relayed && sizeOf(&h.info, req) > b.client.opts.UncheckedAbove
	whole := b.receiveWhole()
	a := h.newResult(req, whole != nil)
	if whole != nil {
		a.SetBorrowedBytes(h.offset, whole, b)
	} else {
		b.pauses = readerPauses{isResumable: h.isResumable(req), since: b.client.opts.Now()}
		b.watch()
		b.beginSplicing(h)
		a.Body = b
	}
	return a
}

// newResult returns the result for a head, without a body. isInMemory says that the body has already arrived. If the
// result is all that the reader needs, newResult uses the memory in req.Lent. Any other result must be allocated,
// because the node may give it a body that keeps the read's context.
func (h *head) newResult(req *object.ReadRequest, isInMemory bool) (res *object.Result) {
	isWhole := isInMemory && h.length == h.info.Size && h.length > 0
	isComplete := isWhole || req.HeadOnly
	if req.Key.Variant != "" { // the job that makes a variant may outlive the read
		isComplete = isWhole && h.outcome == object.Hit
	}
	if isComplete && req.Pin == nil {
		res = req.NewAnswer()
	} else {
		res = new(object.Result)
	}
	h.fill(res, req)
	return res
}

// receiveWhole reads and returns a body that consists of a single frame. It returns nil for other bodies, or if there
// is no memory for the frame.
func (b *body) receiveWhole() []byte {
	c := b.client
	lacksBuffer := b.length > smallBufferBytes && c.isShortOfBuffers()
	if b.length > maxDataBytes || lacksBuffer {
		return nil
	}
	if err := b.nextFrame(time.Time{}); err != nil {
		_ = b.fail(err) // fail stores the error, and Read returns it later
		return nil
	}
	if int64(b.data.left) < b.length {
		return nil
	}
	whole := b.room(b.data.left)[:b.length]
	if _, err := b.receive(whole, time.Time{}); err != nil {
		return nil
	}
	c.refuseBlocks(b)
	return whole
}

// Release implements object.Lender. It frees the buffer that holds the bytes that receiveWhole has returned.
func (b *body) Release() { b.release() }
