package peer

import (
	"context"
	"errors"
	"io"
	"os"
	"runtime"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// A batch combines the requests that a busy client sends to one node at the same moment. The requests share one
// connection and one write, and their responses share writes too. The goroutine of the first request yields so that
// other requests can join, and then does the exchange for all of them. The node that receives the batch returns only
// cache hits with small bodies. The client resends every other request separately. It also resends all remaining
// requests if the batch fails or is late. A batch therefore needs no keep-alives and no flow control, and does not
// affect a node's liveness. Batching pauses while few requests are hits, and while packets are lost.

const (
	// skipsForRefusal sets how long batching pauses after a batch that had more misses than hits. Each miss in excess
	// of the hits makes skipsForRefusal later requests bypass batching. A workload of misses or large objects therefore
	// sends few useless batches.
	skipsForRefusal = 16
	// skipsForFailure is how many requests bypass batching after a batch has failed or timed out, which happens on a
	// link with a long round trip. The number doubles with each further failure, but it doubles at most maxFailures
	// times.
	skipsForFailure = 512
	maxFailures     = 4
	// skipsForLoss is how many requests bypass batching after a lost packet. TCP delivers in order, so a lost packet
	// delays all later hits of its batch. Pausing for this many requests keeps the delayed hits far below 1 % of all
	// requests.
	skipsForLoss = 16 << 10
)

// batcher forms the batches for one node. Safe for concurrent use.
type batcher struct {
	mu       sync.Mutex
	forming  *batch // the batch that new requests can still join; nil if there is none
	underWay int    // number of requests, batched or not, that wait for the head of their response
	// wasJoined is true if the last batch had several requests.
	wasJoined bool
	skips     int // how many more requests must bypass batching
	failures  int // consecutive batches that have failed
}

// batch holds the requests of one batch. Once done is closed, results holds each request's result, or nil for a request
// that got no result.
type batch struct {
	requests []*object.ReadRequest
	results  [maxBatch]*object.Result
	done     chan struct{}
	room     [maxBatch]*object.ReadRequest
}

// isForBatch reports whether a request could be a small hit, and uses only features that batches support.
func isForBatch(ctx context.Context, req call) bool {
	if req.Pin != nil || req.Key.Variant != "" || req.flags != (opFlags{}) || req.Prewarm ||
		req.PassedOver || req.PurgeMark.Applied != 0 || req.CacheControl.Strict() {
		return false
	}
	isLong := req.Range.Kind == object.FromTo && req.Range.Last-req.Range.First >= maxHitBytes
	// A read that is part of a trace is not batched. A read that only asks how long the owner waited for S3 may be
	// batched, because a hit never waits for S3.
	return !isLong && observedBy(ctx).remote == trace.Remote{}
}

// enter counts a request as under way. If batching is likely to help, enter also adds the request to the batch that is
// being formed, and returns that batch and the request's index in the batch. Otherwise b is nil. The caller calls leave
// once the head of the response has arrived.
func (q *batcher) enter(req *object.ReadRequest) (b *batch, index int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.underWay++
	if q.forming == nil {
		if q.skips > 0 {
			q.skips--
			return nil, 0
		}
		// Do not batch the only request under way. On an idle node, waiting for more requests to join would cost more
		// time than a batch saves.
		if q.underWay == 1 && !q.wasJoined {
			return nil, 0
		}
		q.forming = &batch{done: make(chan struct{})}
		q.forming.requests = q.forming.room[:0]
	}
	b = q.forming
	if b.requests = append(b.requests, req); len(b.requests) == maxBatch {
		q.forming = nil
	}
	return b, len(b.requests) - 1
}

func (q *batcher) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.underWay--
}

// seal closes a batch to further requests, and reports whether the batch has more than one request.
func (q *batcher) seal(b *batch) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.forming == b {
		q.forming = nil
	}
	q.wasJoined = len(b.requests) > 1
	return q.wasJoined
}

// learn uses the outcome of a batch to decide how many requests bypass batching before the next batch.
func (q *batcher) learn(b *batch, err error) {
	hits := 0
	for _, res := range b.results[:len(b.requests)] {
		if res != nil {
			hits++
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case err == nil:
		q.skips, q.failures = q.skips+skipsForRefusal*max(0, len(b.requests)-2*hits), 0
	case q.skips == 0: // a failure during a pause is ignored, so that concurrent failures count only once
		q.skips, q.failures = skipsForFailure<<q.failures, min(q.failures+1, maxFailures)
	}
}

// pause makes at least the next skips requests bypass batching.
func (q *batcher) pause(skips int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.skips = max(q.skips, skips)
}

// batcherOf returns the batcher for a node.
func (c *Client) batcherOf(node string) *batcher {
	q, ok := c.batchers.Load(node)
	if !ok {
		q, _ = c.batchers.LoadOrStore(node, new(batcher))
	}
	return q.(*batcher)
}

// openInBatch returns the result of a request in a batch, or nil if the request must be sent separately. b may be nil.
func (c *Client) openInBatch(node string, q *batcher, b *batch, index int) *object.Result {
	if b == nil {
		return nil
	}
	if index > 0 {
		<-b.done
		return b.results[index]
	}
	defer close(b.done)
	runtime.Gosched()
	if !q.seal(b) || c.isShortOfBuffers() {
		return nil
	}
	conn := c.pool.getIdle(node)
	if conn == nil {
		return nil // the requests are sent separately, which opens new connections
	}
	err := c.exchangeBatch(conn, b)
	if err == nil && conn.link.hasNewGaps() {
		q.pause(skipsForLoss)
	}
	if q.learn(b, err); err != nil {
		c.pool.drop(conn)
	} else {
		c.pool.put(conn, c.opts.Now())
	}
	return b.results[0]
}

// exchangeBatch sends a batch, and reads the response to each of its requests. The timeout for the responses is between
// promptTime and twice promptTime.
func (c *Client) exchangeBatch(conn *conn, b *batch) error {
	if !conn.batches {
		return nil
	}
	// conn.records normally passes only one TLS record at a time from the socket to TLS, because the bytes after a
	// record may be body bytes that bypass TLS. The responses to a batch are sent entirely in TLS, so lift that
	// restriction while reading them.
	defer conn.records.passAll()()
	conn.link.extendRead(time.Now().Add(promptTime), promptTime)
	sent, err := c.sendBatch(conn, b.requests)
	// conn.link holds the batch back, and normally writes it at the start of the next read from the socket. If an
	// unexpected frame was already buffered, no such read happens. So always flush the link afterwards.
	defer conn.link.flush()
	for i := 0; i < sent && err == nil; i++ {
		b.results[i], err = c.readHit(conn, b.requests[i])
	}
	if err == nil {
		c.liveness.heard(conn.node)
	}
	return err
}

// sendBatch sends as many of the requests as fit into a frame, and returns their number.
func (c *Client) sendBatch(conn *conn, requests []*object.ReadRequest) (sent int, err error) {
	buf := c.buffers.Large()
	defer c.buffers.Put(buf)
	frame, fits := beginFrame(buf[:0], frameBatch), true
	for sent < len(requests) && fits {
		if frame, fits = appendToBatch(frame, requests[sent]); fits {
			sent++
		}
	}
	if sent == 0 {
		return 0, nil
	}
	if frame = endFrame(frame, 0); conn.link.hold(len(frame)) {
		_, err = conn.Write(frame)
		return sent, err
	}
	return sent, conn.send(frame, promptTime)
}

// readHit reads the frame for one request of a batch. The result is nil if the owner has no hit.
func (c *Client) readHit(conn *conn, req *object.ReadRequest) (*object.Result, error) {
	if err := conn.readPromptly(conn.header[:]); err != nil {
		return nil, err
	}
	t, length, err := parseHeader(&conn.header)
	if err = errors.Join(err, t.mustBe(frameHit)); err != nil || length == 0 {
		return nil, err
	}
	b := &body{client: c}
	payload := b.room(length)
	var h head
	if err = conn.readPromptly(payload[:length]); err == nil {
		h, payload, err = decodeHit(payload[:length], req)
	}
	if err != nil {
		b.release()
		return nil, err
	}
	return c.resultOfHit(conn.node, &h, req, payload, b), nil
}

// resultOfHit builds the result for one cache hit in a batch, and counts the hit in the metrics. The result's body is
// not copied: it stays in lender's buffer until the result is released.
func (c *Client) resultOfHit(node string, h *head, req *object.ReadRequest, bytes []byte, lender *body) *object.Result {
	res := h.newResult(req, true)
	res.Owner = node
	c.reused.Inc()
	c.batched.Inc()
	if len(bytes) == 0 {
		lender.release()
		return res
	}
	res.SetBorrowedBytes(h.offset, bytes, lender)
	c.counters.countBytes(h.length, frameHit)
	if c.opts.Received != nil {
		c.opts.Received(node, req.Key, h.length)
	}
	return res
}

// readPromptly reads until p is full. If the read deadline passes while the socket has unread bytes, the other node has
// responded in time and only this goroutine ran late. readPromptly then extends the deadline and continues.
func (c *conn) readPromptly(p []byte) error {
	for {
		n, err := io.ReadFull(c, p)
		if p = p[n:]; !errors.Is(err, os.ErrDeadlineExceeded) || !c.link.hasUnread() {
			return err
		}
		c.link.extendRead(time.Now().Add(promptTime), promptTime)
	}
}
