package peer

import (
	"os"
	"time"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
)

// This file receives frames without CRCs (frameUnchecked). The kernel moves their bytes with splice(2), through a pipe,
// from the owner's socket to the socket of the S3 client that this node serves. After sending, the owner checks that
// its files were unchanged, and reports the result in the end frame. The last byte of a body is not spliced, and Read
// returns it only after the end frame has arrived. A bad body therefore never looks complete.

// piped holds the bytes of a body that have been received into a pipe.
type piped struct {
	pipe   *sockets.Pipe // nil if length is 0
	length int
}

// beginSplicing lets the method Span move the body's bytes with splice(2), if the response is a cache hit. For any
// other response the owner may have to wait for S3, so the body must go through Read, where such waits are measured.
func (b *body) beginSplicing(h *head) {
	if b.unchecked && h.outcome == object.Hit && b.conn != nil && b.conn.link.Socket != nil {
		b.splices, b.conn.records.sparing = true, true
	}
}

// Span implements object.SpanReader. Span may block until the owner sends more bytes. That wait never depends on S3,
// because only cache hits are spliced. If an error occurs, the next Read returns the error.
func (b *body) Span(most int64) object.Span {
	if b.piped.pipe == nil && b.splices && b.err == nil && len(b.pending) == 0 && b.left > 1 {
		if err := b.receivePiped(); err != nil {
			_ = b.fail(err)
		}
	}
	if b.piped.pipe == nil {
		return object.Span{}
	}
	return object.Span{FD: b.piped.pipe.Out, IsPipe: true, Length: min(most, int64(b.piped.length))}
}

// Skip implements object.SpanReader.
func (b *body) Skip(n int64) {
	if b.piped.length -= int(n); b.piped.length == 0 {
		b.releasePipe()
	}
}

// receivePiped moves the next bytes into a pipe, for splicing. It does nothing if the bytes belong to a frame with
// CRCs, if some of the bytes have already been read from the socket into a buffer, or if no pipe is free.
func (b *body) receivePiped() error {
	if err := b.nextFrame(time.Time{}); err != nil {
		return err
	}
	if b.data.kind != frameUnchecked || b.conn.records.kept != nil {
		return nil
	}
	if b.piped.pipe = b.client.pipes.get(); b.piped.pipe == nil {
		return nil
	}
	most := int(min(int64(b.data.left), b.left-1, pipeBytes))
	splice := func(fd uintptr, _ []byte) (int, error) { return sockets.Splice(b.piped.pipe.In, fd, most) }
	for last := b.client.opts.Now(); ; {
		b.meter.beginWait()
		n, err := b.conn.link.Receive(nil, splice)
		tooSlow := b.meter.endWait(n)
		if err == nil {
			b.piped.length = n
			b.data.left -= n
			b.count(n)
			return tooSlow
		}
		if !b.mayWaitLonger(err, last) {
			b.releasePipe()
			return noEOF(err)
		}
	}
}

// readPiped serves a Read from the bytes that are still in the pipe.
func (b *body) readPiped(p []byte) (int, error) {
	n, err := b.piped.pipe.Read(p)
	b.Skip(int64(n))
	return n, os.NewSyscallError("read", err)
}

func (b *body) releasePipe() {
	if b.piped.pipe != nil {
		b.client.pipes.put(b.piped.pipe, b.piped.length == 0)
		b.piped = piped{}
	}
}
