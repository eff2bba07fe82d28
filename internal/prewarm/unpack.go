package prewarm

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
)

// maxListLines limits the time for a list whose lines are empty or left out, and so do not count as objects.
// Rows of an inventory reach MaxListBytes first.
const maxListLines = 50_000_000

var (
	errTooManyBytes = fmt.Errorf("the list is longer than %d bytes when it is unpacked: use several lists",
		MaxListBytes)
	errTooManyLines = fmt.Errorf("the list has more than %d lines when it is unpacked: use several lists", maxListLines)
)

// textSize is the size of all files of a list so far, after they were unpacked.
type textSize struct{ bytes, lines int64 }

// check returns an error if the size exceeds a limit.
func (s *textSize) check() error {
	switch {
	case s.bytes > MaxListBytes:
		return errTooManyBytes
	case s.lines > maxListLines:
		return errTooManyLines
	}
	return nil
}

// unpack returns the text of a body that may be compressed with gzip, and adds what is read of it to size. The
// text ends with an error when ctx ends or size exceeds a limit.
func unpack(ctx context.Context, body io.Reader, size *textSize) (io.Reader, error) {
	// A few kilobytes of gzip unpack to a few megabytes at most, but any number of them may unpack to
	// nothing. So ctx is checked before the bytes are unpacked.
	from := bufio.NewReader(&cancellableReader{ctx, body})
	if start, _ := from.Peek(2); string(start) != "\x1f\x8b" { // an error comes again with the next read
		return &measuredReader{from, size}, nil
	}
	text, err := gzip.NewReader(from)
	if err != nil {
		return nil, err
	}
	return &measuredReader{text, size}, nil
}

// cancellableReader fails after its context has ended. A body from the cache does not do that itself.
type cancellableReader struct {
	ctx  context.Context
	from io.Reader
}

// Read implements io.Reader.
func (r *cancellableReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}

// measuredReader adds what it reads to size, and fails when that exceeds a limit.
type measuredReader struct {
	from io.Reader
	size *textSize
}

// Read implements io.Reader.
func (r *measuredReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.size.bytes += int64(n)
	r.size.lines += int64(max(bytes.Count(p[:n], []byte{'\n'}), bytes.Count(p[:n], []byte{'\r'})))
	if tooLarge := r.size.check(); tooLarge != nil {
		return 0, tooLarge
	}
	return n, err
}
