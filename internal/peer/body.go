package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"rookery/internal/object"
)

const (
	// drainBytes is how much of an abandoned response the client reads and discards in order to reuse the connection.
	// If those bytes do not arrive within drainTime, it closes the connection.
	drainBytes = 128 << 10
	drainTime  = 250 * time.Millisecond
)

var errBodyClosed = errors.New("read of a closed body")

// body is the client's side of one request and its response. It owns the connection until the response is complete. It
// holds a small buffer only while that buffer has unread bytes.
type body struct {
	client *Client
	node   string
	conn   *conn           // nil once the response has ended or failed
	ctx    context.Context // the request's context
	stop   func() bool     // stops ctx from closing conn; nil until ctx is watched
	closed bool
	left   int64 // bytes not yet received
	length int64 // length of the body; 0 if the response has none
	key    object.Key
	data   data // the current data frame
	blocks bool // the body may arrive in frameBlocks, and is counted in Client.blockReaders

	pauses readerPauses
	meter  *meter // measures how fast the node sends the body; nil if the speed is not measured
	// unchecked is set if the body may arrive in frames without CRCs. splices is set if Span may move the bytes of such
	// frames into a pipe without copying them.
	unchecked, splices bool
	piped              piped
	// mayResend allows the request to be sent again on a new connection, if this connection stays silent while the node
	// responds on its other connections. mayResend is cleared when the head of the response arrives.
	mayResend bool

	buf     []byte // the pooled buffer that holds pending; nil if no bytes are pending
	pending []byte // verified but unread bytes; part of buf
	err     error  // the error that Read returns once the pending bytes have been read
}

// start returns the state for one request on conn. The connection is closed if ctx ends before the response does.
func (c *Client) start(ctx context.Context, conn *conn) *body {
	return &body{
		client: c, node: conn.node, conn: conn, ctx: ctx,
		stop: context.AfterFunc(ctx, conn.abort),
	}
}

// Read returns only verified bytes. It returns io.EOF only after the whole body.
func (b *body) Read(p []byte) (int, error) {
	if b.piped.pipe != nil {
		return b.readPiped(p)
	}
	if len(b.pending) == 0 && b.err == nil && len(p) > 0 {
		n, err := b.receive(p, time.Time{})
		if n > 0 || err != nil {
			return n, err
		}
	}
	n := copy(p, b.pending)
	b.consume(n)
	if n == 0 && len(p) > 0 {
		return 0, b.err
	}
	return n, nil
}

// Close ends the response. If the unread rest is short and arrives quickly, Close discards it and returns the
// connection to the pool. Otherwise Close closes the connection. It always returns nil.
func (b *body) Close() error {
	if b.closed {
		return nil
	}
	b.closed = true
	if b.conn != nil && b.left <= drainBytes {
		deadline := time.Now().Add(drainTime)
		for b.err == nil {
			_, _ = b.receive(nil, deadline)
			b.release()
		}
	}
	b.finish(false)
	b.release()
	b.releasePipe()
	b.client.refuseBlocks(b)
	b.err = errBodyClosed
	return nil
}

// receive reads the next bytes of the body. A data frame is verified in pieces, each of which has its own CRC or tag.
// If at least one piece fits into p, receive reads as many whole pieces as fit, and returns the number of bytes.
// Otherwise it reads one piece into b.pending, and returns 0. The rest of the frame stays in the connection. An error
// is also stored in b.err.
//
// After the last data frame, receive also reads the end frame. That way a body that fails at its end is never mistaken
// for complete, and the connection is free before the caller gets the last bytes.
func (b *body) receive(p []byte, deadline time.Time) (int, error) {
	if err := b.nextFrame(deadline); err != nil {
		return 0, b.fail(err)
	}
	n := b.data.fitting(len(p))
	direct := n > 0
	if !direct {
		n = min(b.data.left, max(b.data.each, pieceBytes))
		p = b.room(n)
	}
	if err := b.readData(p[:n], deadline); err != nil {
		return 0, b.fail(err)
	}
	if b.count(n); b.left == 0 {
		if err := b.nextFrame(deadline); err != nil {
			return 0, b.fail(err)
		}
		b.err = io.EOF
	}
	if !direct {
		b.pending = p[:n]
		return 0, nil
	}
	return n, nil
}

// count records that n more bytes of the current frame have been received.
func (b *body) count(n int) {
	b.left -= int64(n)
	if b.left > 0 {
		b.pauses.since = b.client.opts.Now()
	}
	b.client.counters.countBytes(int64(n), b.data.kind)
}

// nextFrame waits for the next data frame or for the end frame. If the current data frame still has unread bytes,
// nextFrame only renews the read deadline. After the end frame it returns nil if the body is complete, and the owner's
// error otherwise; in both cases the connection can be reused.
func (b *body) nextFrame(deadline time.Time) error {
	b.pauses.end(b.client.opts.Now)
	if b.data.left > 0 {
		b.expect(b.patience(), deadline)
		return nil
	}
	b.meter.beginGap()
	t, length, err := b.header(deadline)
	_ = b.meter.endWait(0) // endWait returns no error for a wait without bytes
	if err != nil {
		return noEOF(err)
	}
	isCheckedData := t == frameData || t == frameClear || t == frameBlocks || t == frameSealed
	isAllowedUnchecked := t == frameUnchecked && b.unchecked
	if isCheckedData || isAllowedUnchecked {
		sums, err := b.conn.beginData(&b.data, t, length, b.left)
		if err != nil {
			return err
		}
		return b.fill(sums, inTLS, deadline)
	}
	buf := b.client.buffers.Large()
	defer b.client.buffers.Put(buf)
	payload, err := b.payload(frameEnd, t, length, buf, deadline)
	if err != nil {
		return err
	}
	f := fieldsOf(payload)
	failure := f.failure()
	endsEarly := failure == nil && b.left > 0
	if !f.Done() || endsEarly {
		return fmt.Errorf("%w: end, with %d bytes missing", errFrame, b.left)
	}
	b.finish(true)
	return failure
}

// readData reads the next bytes of the data frame and verifies them.
func (b *body) readData(p []byte, deadline time.Time) error {
	for rest := p; len(rest) > 0; {
		b.meter.beginWait()
		n, err := b.readSome(rest, b.data.kind.channel(), deadline)
		if err := cmp.Or(err, b.meter.endWait(n)); err != nil {
			return noEOF(err)
		}
		rest = rest[n:]
	}
	if b.data.kind == frameSealed {
		return b.open(p)
	}
	err := b.data.verify(p)
	if err != nil && b.data.each > pieceBytes {
		b.client.distrustBlocks()
	}
	return err
}

// open verifies and decrypts p in place. p holds whole pieces of a frameSealed, which the owner has encrypted outside
// of TLS.
func (b *body) open(p []byte) error {
	spare := b.client.buffers.Large()
	defer b.client.buffers.Put(spare)
	first := b.data.piece
	b.data.left, b.data.piece = b.data.left-len(p), first+len(p)/pieceBytes
	return b.conn.sealer.open(p, first, spare)
}

// fail ends the exchange with an error. It returns the error that every further Read will return.
func (b *body) fail(err error) error {
	if b.conn != nil {
		if !b.closed && b.pauses.shouldResume() && errors.Is(err, os.ErrDeadlineExceeded) {
			err = object.ErrInterrupted
		}
		err = unreachable(b.ctx, err)
		b.finish(false)
	}
	b.release()
	b.err = fmt.Errorf("peer %s: %w", b.node, err)
	if errors.Is(err, object.ErrInterrupted) {
		b.client.retried.Inc()
	} else {
		b.client.counters.fail(err)
	}
	return b.err
}

// finish ends the exchange. The argument whole says that the response was read completely. In that case the connection
// returns to the pool, unless the end of b.ctx has already closed it. In all other cases the connection is closed.
func (b *body) finish(whole bool) {
	if b.conn == nil {
		return
	}
	conn, isOpen := b.conn, b.unwatch()
	b.conn = nil
	b.meter.record()
	if b.splices {
		conn.records.sparing = false
	}
	if received := b.client.opts.Received; received != nil && b.length > 0 {
		received(b.node, b.key, b.length-b.left)
	}
	if isOpen && whole {
		b.client.pool.put(conn, b.client.opts.Now())
	} else {
		b.client.pool.drop(conn)
	}
}

// room takes a buffer from the pool and stores it in b.buf. The buffer holds received bytes that the body's reader
// cannot accept at once.
func (b *body) room(bytes int) []byte {
	b.release()
	if bytes > smallBufferBytes {
		b.buf = b.client.buffers.Lease()
	} else {
		b.buf = b.client.buffers.Small()
	}
	return b.buf
}

// consume removes the first n pending bytes.
func (b *body) consume(n int) {
	if b.pending = b.pending[n:]; len(b.pending) == 0 {
		b.release()
	}
}

// release returns the buffer to its pool and drops the pending bytes.
func (b *body) release() {
	if b.buf != nil {
		b.client.buffers.Put(b.buf)
		b.buf, b.pending = nil, nil
	}
}
