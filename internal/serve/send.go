package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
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
// exactly as many bytes as Content-Length promised, or returns an error. After an error the server
// must abort the connection; otherwise a truncated response could look complete.
//
// A body that is an io.WriterTo writes itself. Others are copied through a pooled buffer, and w is
// flushed whenever a read does not fill the buffer, so that bytes from S3 are not delayed by those
// still to come. Parts of a body that are in a file are sent from the file if w supports that.
func (x *Exchange) Send(ctx context.Context, w io.Writer) error {
	defer x.context.close()
	if x.length >= gatedBytes && x.body != nil {
		x.core.options.SendGate.Wait(ctx)
	}
	sent, err := x.sendBody(w)
	if err != nil {
		x.Event.Failure = failureOf(ctx, err)
	}
	x.finish(ctx, x.sentEarly+sent, err)
	return err
}

func (x *Exchange) sendBody(w io.Writer) (sent int64, err error) {
	if x.body == nil {
		if x.text == "" {
			return 0, nil
		}
		n, err := io.WriteString(w, x.text)
		if err != nil {
			err = fmt.Errorf("%w: %w", errClientGone, err)
		}
		return int64(n), err
	}
	defer func() { _ = x.body.Close() }() // each Read has reported its errors
	if to, ok := x.body.(io.WriterTo); ok {
		sent, err = to.WriteTo(w)
	} else {
		sent, err = x.copyBody(w)
	}
	if err == nil && sent != x.length {
		err = fmt.Errorf("%w: %d bytes of %d", object.ErrBroken, sent, x.length)
	}
	return sent, err
}

func (x *Exchange) copyBody(w io.Writer) (sent int64, err error) {
	file, inFile := x.body.(object.SpanReader)
	direct, sends := w.(spanWriter)
	if !inFile || !sends {
		return x.copyPieces(w, 0, nil)
	}
	spans := spanSender{to: direct, body: file}
	for sent < x.length {
		n, err := spans.send(x.length - sent)
		sent += n
		if err != nil || sent == x.length {
			return sent, err
		}
		n, err = x.copyPieces(w, sent, &spans)
		sent += n
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// copyPieces copies the body from byte from to its end. If spans is not nil, it copies one piece, because
// the next one may be in a file.
func (x *Exchange) copyPieces(w io.Writer, from int64, spans *spanSender) (sent int64, err error) {
	buffer := x.core.buffers.get()
	defer x.core.buffers.put(buffer)
	flush, _ := w.(flusher)
	for left := x.length - from; sent < left; {
		piece := buffer[:min(int64(len(buffer)), left-sent)]
		n, readErr := x.readBody(piece)
		if spans != nil && sent+int64(n) == left && !spans.isIntact() {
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
			return sent, fmt.Errorf("body after %d bytes of %d: %w", from+sent, x.length, unexpected(readErr))
		case n < len(piece) && flush != nil:
			flush.Flush()
		}
		if spans != nil && n > 0 {
			return sent, nil
		}
	}
	return sent, nil
}

// readBody reads from the response's body, and adds up the time if it is needed.
func (x *Exchange) readBody(p []byte) (int, error) {
	if x.Event.Timing == nil {
		return x.body.Read(p)
	}
	began := time.Now()
	n, err := x.body.Read(p)
	x.Event.Timing.Body += time.Since(began)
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
