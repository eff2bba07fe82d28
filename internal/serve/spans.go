package serve

import (
	"errors"
	"fmt"
	"slices"

	"rookery/internal/object"
)

// spanWriter sends part of a file without copying it. It may send only the beginning, without an error.
// It sends nothing if the file was truncated.
type spanWriter interface {
	WriteSpan(object.Span) (int64, error)
}

// errFileChanged ends a body of which the client may have received wrong bytes.
var errFileChanged = errors.New("a file of the cache was changed while its bytes were sent")

// maxUnchecked is how many spans are kept until they are checked. Half of them are far more bytes than
// the buffers of a socket hold.
const maxUnchecked = 256

// spanSender sends the parts of one body that are in files.
//
// The kernel does not copy a span: the socket refers to the file's pages until the bytes have left. A
// write to the file therefore changes bytes that were already sent. So the spans are checked again
// before the end of the body is sent, and a client that may have wrong bytes gets no complete body.
type spanSender struct {
	to        spanWriter
	body      object.SpanReader
	unchecked []object.Span // the oldest first
}

// send sends the following bytes for as long as they are in a file. left is the rest of the body.
func (s *spanSender) send(left int64) (sent int64, err error) {
	for sent < left {
		span := s.body.Span(left - sent)
		if span.Length == 0 {
			break
		}
		if sent+span.Length == left && !s.isIntact() {
			return sent, errFileChanged
		}
		n, err := s.to.WriteSpan(span)
		s.body.Skip(n)
		sent += n
		switch {
		case err != nil:
			return sent, fmt.Errorf("%w: %w", errClientGone, err)
		case n == 0, sent == left:
			return sent, nil
		}
		span.Length = n
		if !s.add(span) {
			return sent, errFileChanged
		}
	}
	return sent, nil
}

// add records a span that was sent. If there are too many, it checks and drops the older half, and
// returns false if one of these was changed.
func (s *spanSender) add(span object.Span) bool {
	if s.unchecked = append(s.unchecked, span); len(s.unchecked) < maxUnchecked {
		return true
	}
	intact := areIntact(s.unchecked[:maxUnchecked/2])
	s.unchecked = slices.Delete(s.unchecked, 0, maxUnchecked/2)
	return intact
}

// isIntact reports whether the files still have the bytes that were sent from them.
func (s *spanSender) isIntact() bool { return areIntact(s.unchecked) }

func areIntact(spans []object.Span) bool {
	return !slices.ContainsFunc(spans, func(span object.Span) bool {
		return span.Source != nil && !span.Source.IsIntact(span)
	})
}
