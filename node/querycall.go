package node

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
)

// queryCall is one query to S3 that several clients share. Until it is sent, all clients with the
// same query join it. Afterwards only those join that accept an older answer. The others share the
// next queryCall, which waits for this one.
type queryCall struct {
	bucket   *bucket       // of the first client
	fetched  chan struct{} // closed when err is set
	done     chan struct{} // closed when document is set too, and all nodes have its entries
	prev     *queryCall    // to wait for; nil if there is none
	document *document     // held until the last client has left
	err      error

	fetch  *trace.Fetch
	ctx    context.Context // ends with the node, or when all clients have left
	cancel context.CancelFunc

	// Guarded by Node.mu:

	clients  int
	answered bool
	cache    bool
	sent     time.Time // zero until then
	note     object.Note
}

// fetchDocument returns the answer to a query that is in progress, or to a new one. The caller
// releases the document.
func (n *Node) fetchDocument(ctx context.Context, b *bucket, q *object.Query, w queryNeed) (d *document, joined bool, err error) {
	if err := n.gate.Enter(); err != nil {
		return nil, false, err
	}
	defer n.gate.Leave()
	c, joined, err := n.enterQuery(ctx, b, q, w)
	if err != nil {
		return nil, false, err
	}
	defer n.leaveQuery(c, q)
	wait := c.fetch.Await(ctx, joined)
	defer wait.End()
	select {
	case <-c.done:
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	if c.err != nil {
		return nil, joined, c.err
	}
	return c.document.hold(), joined, nil
}

// enterQuery joins the query in progress, or starts a new one.
func (n *Node) enterQuery(ctx context.Context, b *bucket, q *object.Query, w queryNeed) (c *queryCall, joined bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c = n.queries[*q]
	if c != nil && (c.sent.IsZero() || n.isRecentEnough(c, q, w)) {
		c.clients++
		c.cache = c.cache || w.cache
		return c, true, nil
	}
	if n.ctx.Err() != nil {
		return nil, false, flight.ErrClosed
	}
	next := &queryCall{bucket: b, fetched: make(chan struct{}), done: make(chan struct{}), prev: c, clients: 1, cache: w.cache}
	ctx, next.fetch = trace.Share(n.ctx, ctx, "fetch")
	next.ctx, next.cancel = context.WithCancel(ctx)
	n.queries[*q] = next
	n.work.Go(func() { n.answerQuery(next, *q) })
	return next, false, nil
}

// isRecentEnough reports whether a client may join a query that has been sent: it is not too old,
// and nothing with its prefix was purged since. The caller holds Node.mu.
func (n *Node) isRecentEnough(c *queryCall, q *object.Query, w queryNeed) bool {
	return w.maxAge > 0 && n.now().Sub(c.sent) < w.maxAge && n.purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, c.note)
}

// leaveQuery removes a client. A query without clients ends.
func (n *Node) leaveQuery(c *queryCall, q *object.Query) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.clients--; c.clients > 0 {
		return
	}
	if !c.answered {
		c.cancel()
		n.removeQuery(c, q)
	} else if c.document != nil {
		c.document.release()
	}
}

// removeQuery removes a query, so that the next client starts a new one. The caller holds Node.mu.
func (n *Node) removeQuery(c *queryCall, q *object.Query) {
	if n.queries[*q] == c {
		delete(n.queries, *q)
	}
}

// answerQuery asks S3 and wakes all clients.
func (n *Node) answerQuery(c *queryCall, q object.Query) {
	defer c.cancel()
	d, err := n.queryS3(c, &q)
	c.err = err
	close(c.fetched)
	if d != nil {
		n.announceDocument(d, q.Key, c.sent)
	}
	c.fetch.End(err)
	n.mu.Lock()
	defer n.mu.Unlock()
	c.document, c.answered = d, true
	n.removeQuery(c, &q)
	if d != nil {
		if c.cache {
			n.documents.cache(q, d)
		}
		if c.clients == 0 {
			d.release()
		}
	}
	close(c.done)
}

// queryS3 sends a query to S3, and retries it. If the previous query failed temporarily, it returns
// that error, to avoid more load on S3.
func (n *Node) queryS3(c *queryCall, q *object.Query) (*document, error) {
	if c.prev != nil {
		<-c.prev.fetched
		if failed, ok := errors.AsType[*object.OriginError](c.prev.err); ok && failed.Temporary() {
			return nil, c.prev.err
		}
		c.prev = nil
	}
	reserved, err := n.documents.reserve(c.ctx, q)
	if err != nil {
		return nil, err
	}
	for failures := 1; ; failures++ {
		c.bucket.s3.CountRequest()
		note := n.markQuerySent(c)
		answer, err := c.bucket.Origin.Query(c.ctx, *q)
		if err == nil {
			return n.documents.add(q.Key.Bucket, answer, note, reserved)
		}
		if c.bucket.s3.Retry(c.ctx, failures, err) != nil {
			n.documents.free(q.Key.Bucket, reserved)
			return nil, flight.AsOrigin(err)
		}
	}
}

// markQuerySent must be called before each request. It returns the note for the answer.
func (n *Node) markQuerySent(c *queryCall) object.Note {
	n.mu.Lock()
	defer n.mu.Unlock()
	c.sent, c.note = n.now(), n.purges.Note()
	return c.note
}
