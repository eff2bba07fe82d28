package object

// Span is a piece of an open file with the next bytes of a body.
type Span struct {
	// FD is the file's descriptor. Read it with an explicit offset, since many readers share it.
	FD     uintptr
	Offset int64
	// Length is in bytes; 0 if the next bytes are only available from Read.
	Length int64
	// Source can check the bytes again after they were sent; nil if the receiver verifies them.
	Source SpanSource
	// Generation is for Source: it identifies the state of the file in which the bytes were verified.
	Generation uint64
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
