package roundtrip

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"sync/atomic"

	"rookery/internal/lib/lazyctx"
)

// body is the body of a response on a Pool's connection. Close may be called during a Read, and interrupts it.
type body struct {
	response Response // is allocated together with its body
	conn     *conn
	ctx      context.Context
	onCancel lazyctx.Hook // closes the connection when ctx ends
	left     int64        // the number of unread bytes; -1 if the length is unknown
	chunks   io.Reader    // decodes a chunked body; nil for other bodies
	isLast   bool         // the connection must be closed after this response
	ended    atomic.Bool
	err      error // the error that the last Read returned
}

// begin completes the response, whose header has been read. If there is no body, it releases the connection.
func (b *body) begin(isHead bool) {
	res := &b.response
	if isHead || res.ContentLength == 0 {
		res.Body = http.NoBody
		b.end(true)
		return
	}
	res.Body, res.Socket, b.left = b, b.conn.socket.Socket, res.ContentLength
	res.IsBuffered = 0 < b.left && b.left <= int64(b.conn.in.Buffered())
	if res.IsChunked {
		b.chunks = httputil.NewChunkedReader(b.conn.in)
	}
}

func (b *body) Read(p []byte) (n int, err error) {
	switch {
	case b.err != nil:
		return 0, b.err
	case b.ended.Load():
		return 0, http.ErrBodyReadAfterClose
	case b.chunks != nil:
		n, b.err = b.readChunked(p)
	case b.left < 0:
		n, b.err = b.conn.in.Read(p)
	default:
		n, b.err = b.readCounted(p)
	}
	if b.err == nil {
		return n, nil
	}
	isWhole := errors.Is(b.err, io.EOF)
	if !isWhole && b.ctx.Err() != nil {
		b.err = context.Cause(b.ctx)
	}
	b.end(isWhole)
	return n, b.err
}

// readCounted reads from a body with a known length. It returns io.EOF together with the last bytes, so that the
// connection is released at once.
func (b *body) readCounted(p []byte) (int, error) {
	n, err := b.conn.in.Read(p[:min(int64(len(p)), b.left)])
	switch b.left -= int64(n); {
	case b.left == 0:
		return n, io.EOF
	case errors.Is(err, io.EOF):
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// readChunked reads from a chunked body, and discards the trailer after its last chunk.
func (b *body) readChunked(p []byte) (int, error) {
	n, err := b.chunks.Read(p)
	if errors.Is(err, io.EOF) {
		b.conn.bytesLeft = bufferBytes
		if _, err := b.conn.readFields(); err != nil {
			return n, err
		}
	}
	return n, err
}

// Close ends the body. If the body has not been read to its end, Close also closes the connection.
func (b *body) Close() error {
	b.end(false)
	return nil
}

// end gives the connection back to the pool or closes it. Only the first call has an effect.
func (b *body) end(isWhole bool) {
	if b.ended.Swap(true) {
		return
	}
	c := b.conn
	if isOpen := b.onCancel.Stop(); !isOpen || !isWhole || b.isLast || !c.isDrained() || !c.pool.keep(c) {
		c.close()
	}
	c.pool.leave()
}
