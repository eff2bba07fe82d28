package gateway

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

// turnBytes is the body length from which answers wait for a turn when the processors are busy.
const turnBytes = 256 << 10

// flusher is http.Flusher.
type flusher interface{ Flush() }

// Send writes the body to w, closes it, and writes the access log's line and the metrics. It writes
// exactly as many bytes as Content-Length promised, or returns an error. After an error the engine
// must abort the connection; otherwise a truncated answer could look complete.
//
// A body that is an io.WriterTo writes itself. Others are copied through a pooled buffer, and w is
// flushed whenever a read does not fill the buffer, so that bytes from S3 are not delayed by those
// still to come. Parts of a body that are in a file are sent from the file if w supports that.
func (a *Answer) Send(ctx context.Context, w io.Writer) error {
	defer a.context.close()
	if a.length >= turnBytes && a.body != nil {
		a.core.turns.Wait(ctx)
	}
	sent, err := a.sendBody(w)
	if err != nil {
		a.failure = failureOf(ctx, err)
	}
	a.core.finish(ctx, a, a.sentEarly+sent, err)
	return err
}

func (a *Answer) sendBody(w io.Writer) (sent int64, err error) {
	if a.body == nil {
		if a.text == "" {
			return 0, nil
		}
		n, err := io.WriteString(w, a.text)
		if err != nil {
			err = fmt.Errorf("%w: %w", errClientGone, err)
		}
		return int64(n), err
	}
	defer func() { _ = a.body.Close() }() // each Read has reported its errors
	if to, ok := a.body.(io.WriterTo); ok {
		sent, err = to.WriteTo(w)
	} else {
		sent, err = a.copyBody(w)
	}
	if err == nil && sent != a.length {
		err = fmt.Errorf("%w: %d bytes of %d", object.ErrBroken, sent, a.length)
	}
	return sent, err
}

func (a *Answer) copyBody(w io.Writer) (sent int64, err error) {
	file, inFile := a.body.(object.SpanReader)
	direct, sends := w.(spanWriter)
	if !inFile || !sends {
		return a.copyPieces(w, 0, nil)
	}
	spans := spanSender{to: direct, body: file}
	for sent < a.length {
		n, err := spans.send(a.length - sent)
		sent += n
		if err != nil || sent == a.length {
			return sent, err
		}
		n, err = a.copyPieces(w, sent, &spans)
		sent += n
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// copyPieces copies the body from byte from to its end. If spans is not nil, it copies one piece, because
// the next one may be in a file.
func (a *Answer) copyPieces(w io.Writer, from int64, spans *spanSender) (sent int64, err error) {
	buffer := a.core.buffers.get()
	defer a.core.buffers.put(buffer)
	flush, _ := w.(flusher)
	for left := a.length - from; sent < left; {
		piece := buffer[:min(int64(len(buffer)), left-sent)]
		n, readErr := a.readBody(piece)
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
			return sent, fmt.Errorf("body after %d bytes of %d: %w", from+sent, a.length, unexpected(readErr))
		case n < len(piece) && flush != nil:
			flush.Flush()
		}
		if spans != nil && n > 0 {
			return sent, nil
		}
	}
	return sent, nil
}

// readBody reads from the answer's body, and adds up the time if it is needed.
func (a *Answer) readBody(p []byte) (int, error) {
	if a.timing == nil {
		return a.body.Read(p)
	}
	began := time.Now()
	n, err := a.body.Read(p)
	a.timing.body += time.Since(began)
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
	abortClient = "client"
	abortSlow   = "slow"
	abortSource = "source"
)

// failureOf tells whether the client left, the client was too slow, or the source failed.
func failureOf(ctx context.Context, err error) string {
	if errors.Is(err, errTooSlow) {
		return abortSlow
	}
	if errors.Is(err, errClientGone) || ctx.Err() != nil {
		return abortClient
	}
	return abortSource
}
