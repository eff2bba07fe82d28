package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"rookery/internal/lib/bufferpool"
	"rookery/internal/object"
)

// Bodies that cannot write themselves are copied through buffers: large ones normally, small
// ones when the large ones have used up the configured memory.
const (
	BufferBytes      = 128 << 10
	SmallBufferBytes = 16 << 10
	// bulkBufferBytes is for long bodies, while half of the memory is free. It holds a frame from another node.
	bulkBufferBytes = 256 << 10
)

// errClientGone says that the connection failed while the body was complete.
var errClientGone = errors.New("client gone")

// ErrTooSlow is what the writer that Send gets returns if its client accepted too little for too long.
var ErrTooSlow = errors.New("client too slow")

// gatedBytes is the body length from which responses wait at the send gate when the processors are busy.
const gatedBytes = 256 << 10

// flusher is http.Flusher.
type flusher interface{ Flush() }

// Send writes the body to w, closes it, and tells the observers. It writes
// the whole body, which has as many bytes as Content-Length promised, or returns an error. After an error the server
// must abort the connection; otherwise a truncated response could look complete.
//
// A body that is an io.WriterTo writes itself. Others are copied through a pooled buffer, and w is
// flushed whenever a read does not fill the buffer, so that bytes from S3 are not delayed by those
// still to come. Parts of a body that are in a file are sent from the file if w supports that.
func (x *Exchange) Send(ctx context.Context, w io.Writer) error {
	defer x.closeContext()
	if x.length >= gatedBytes && x.body != nil {
		x.facts.core.options.SendGate.Wait(ctx)
	}
	body := bodySender{x.body, x.text, x.length, x.facts.core.buffers, x.Event.Timing}
	sent, err := body.send(w)
	if err != nil {
		x.Event.Failure = failureOf(ctx, err)
		x.objects.rememberCut(ctx, w, sent, err)
	}
	x.finish(ctx, x.sentEarly+sent, err)
	return err
}

// bodySender writes the body of one response.
type bodySender struct {
	body    io.ReadCloser // nil if text is the body
	text    string
	length  int64
	buffers *bufferpool.Pool
	timing  *Timing // nil if the waits for the body are not measured
}

func (s *bodySender) send(w io.Writer) (sent int64, err error) {
	if s.body == nil && len(s.text) > SmallBufferBytes { // a write of the whole text would copy it
		s.body = io.NopCloser(strings.NewReader(s.text))
		return s.copyPieces(w, 0, nil)
	}
	if s.body == nil {
		if s.text == "" {
			return 0, nil
		}
		n, err := io.WriteString(w, s.text)
		if err != nil {
			err = fmt.Errorf("%w: %w", errClientGone, err)
		}
		return int64(n), err
	}
	defer func() { _ = s.body.Close() }() // each Read has reported its errors
	if s.length < 0 {
		return s.copyToEnd(w)
	}
	if to, ok := s.body.(io.WriterTo); ok {
		sent, err = to.WriteTo(w)
	} else {
		sent, err = s.copyBody(w)
	}
	if err == nil && sent != s.length {
		err = fmt.Errorf("%w: %d bytes of %d", object.ErrBroken, sent, s.length)
	}
	return sent, err
}

func (s *bodySender) copyBody(w io.Writer) (sent int64, err error) {
	file, inFile := s.body.(object.SpanReader)
	direct, sends := w.(spanWriter)
	if !inFile || !sends {
		return s.copyPieces(w, 0, nil)
	}
	spans := spanSender{to: direct, body: file, timing: s.timing}
	for sent < s.length {
		n, err := spans.send(s.length - sent)
		sent += n
		if err != nil || sent == s.length {
			return sent, err
		}
		n, err = s.copyPieces(w, sent, &spans)
		sent += n
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// copyPieces copies the body from byte from to its end. If spans is not nil, it copies one piece, because
// the next one may be in a file.
func (s *bodySender) copyPieces(w io.Writer, from int64, spans *spanSender) (sent int64, err error) {
	buffer := s.buffer(s.length - from)
	defer s.buffers.Put(buffer)
	flush, _ := w.(flusher)
	for left := s.length - from; sent < left; {
		piece := buffer[:min(int64(len(buffer)), left-sent)]
		n, readErr := s.readBody(piece)
		if spans != nil && sent+int64(n) == left && !spans.sent.AreIntact() {
			return sent, errFileChanged
		}
		if n > 0 {
			wrote, err := w.Write(piece[:n])
			sent += int64(wrote)
			if err != nil {
				return sent, fmt.Errorf("%w: %w", errClientGone, err)
			}
		}
		switch {
		case readErr != nil && (!errors.Is(readErr, io.EOF) || sent < left):
			return sent, fmt.Errorf("body after %d bytes of %d: %w", from+sent, s.length, unexpected(readErr))
		case n < len(piece) && flush != nil:
			flush.Flush()
		}
		if spans != nil && n > 0 {
			return sent, nil
		}
	}
	return sent, nil
}

// copyToEnd copies a body of unknown length, and flushes each piece.
func (s *bodySender) copyToEnd(w io.Writer) (sent int64, err error) {
	buffer := s.buffers.Lease()
	defer s.buffers.Put(buffer)
	for {
		n, readErr := s.readBody(buffer)
		wrote, err := w.Write(buffer[:n])
		sent += int64(wrote)
		switch {
		case err != nil:
			return sent, fmt.Errorf("%w: %w", errClientGone, err)
		case readErr == io.EOF: //nolint:errorlint // an error that wraps io.EOF is no regular end
			return sent, nil
		case readErr != nil:
			return sent, fmt.Errorf("body after %d bytes: %w", sent, readErr)
		}
		if flush, ok := w.(flusher); ok {
			flush.Flush()
		}
	}
}

// readBody reads from the response's body, and adds up the time if it is needed.
func (s *bodySender) readBody(p []byte) (int, error) {
	if s.timing == nil {
		return s.body.Read(p)
	}
	began := time.Now()
	n, err := s.body.Read(p)
	s.timing.Body += time.Since(began)
	return n, err
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// The reasons for aborted bodies, in the log and in the metrics.
const (
	AbortClient = "client"
	AbortSlow   = "slow"
	AbortSource = "source"
)

// failureOf tells whether the client left, the client was too slow, or the source failed.
func failureOf(ctx context.Context, err error) string {
	if errors.Is(err, ErrTooSlow) {
		return AbortSlow
	}
	if errors.Is(err, errClientGone) || ctx.Err() != nil {
		return AbortClient
	}
	return AbortSource
}

// buffer returns a buffer for copying so many bytes. The caller gives it back to s.buffers.
func (s *bodySender) buffer(length int64) []byte {
	if length > BufferBytes {
		if bulk := s.buffers.Bulk(); bulk != nil {
			return bulk
		}
	}
	return s.buffers.Lease()
}
