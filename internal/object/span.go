package object

import (
	"slices"

	"rookery/internal/lib/sockets"
)

// Span is a piece of an open file with the next bytes of a body.
type Span struct {
	// FD is the file's descriptor. Read it with an explicit offset, since many readers share it.
	FD     uintptr
	Offset int64
	// IsPipe says that FD is a pipe, which has no offsets. Each of its bytes can be sent only once.
	IsPipe bool
	// Length is in bytes; 0 if the next bytes are only available from Read.
	Length int64
	// Source can check the bytes again after they were sent; nil if the receiver verifies them.
	Source SpanSource
	// Generation is for Source: it identifies the state of the file in which the bytes were verified.
	Generation uint64
}

// After returns the message for a socket that has the bytes of first and second, and then those of the span.
func (s *Span) After(first, second []byte) sockets.Message {
	return sockets.Message{
		First: first, Second: second, File: s.FD, IsPipe: s.IsPipe, Offset: s.Offset, Length: s.Length,
	}
}

// SpanSource is the stored data that a Span is a part of.
type SpanSource interface {
	// IsIntact reports whether the file still has the right bytes for a span or its beginning. It may be
	// called after the body has moved on or was closed.
	IsIntact(Span) bool
}

// SpanReader is a body with some of its bytes in a file, from which the kernel can send them
// without a copy. Only one goroutine at a time may use it.
type SpanReader interface {
	// Span returns the position of the next bytes, at most max. The file stays open until the next
	// call of Skip, Read or Close.
	Span(max int64) Span
	// Skip moves the body forward by n bytes of the last Span, after they were sent.
	Skip(n int64)
}

// maxSentSpans is how many spans are kept until they are checked. Half of them are far more bytes than
// the buffers of a socket hold.
const maxSentSpans = 256

// SentSpans is the spans of one body that were sent and must still be checked.
//
// The kernel does not copy a span: the socket refers to the file's pages until the bytes have left. A
// write to the file therefore changes bytes that were already sent. So the spans are checked again
// before the end of the body is sent, and a receiver that may have wrong bytes gets no complete body.
type SentSpans struct {
	unchecked []Span // the oldest first
}

// Add records a span that was sent. If there are too many, it checks and drops the older half, and
// returns false if one of these was changed.
func (s *SentSpans) Add(span Span) bool {
	if span.Source == nil {
		return true
	}
	if s.unchecked = append(s.unchecked, span); len(s.unchecked) < maxSentSpans {
		return true
	}
	intact := areIntact(s.unchecked[:maxSentSpans/2])
	s.unchecked = slices.Delete(s.unchecked, 0, maxSentSpans/2)
	return intact
}

// AreIntact reports whether the files still have the bytes that were sent from them.
func (s *SentSpans) AreIntact() bool { return areIntact(s.unchecked) }

func areIntact(spans []Span) bool {
	return !slices.ContainsFunc(spans, func(span Span) bool { return !span.Source.IsIntact(span) })
}
