package object

import "bytes"

// bytesBody is a body in memory. It writes itself in one piece (io.WriterTo).
type bytesBody struct {
	bytes.Reader
	lender Lender // nil if the bytes are not borrowed
}

// Lender owns the memory of a body, and reuses it after Release.
type Lender interface{ Release() }

func (b *bytesBody) Close() error {
	if lender := b.lender; lender != nil {
		*b = bytesBody{}
		lender.Release()
	}
	return nil
}

// SetBytes sets the answer's body to p, which begins at that offset of the object. The answer must
// not be copied while its body is read.
func (a *Result) SetBytes(offset int64, p []byte) {
	a.Offset, a.Length = offset, int64(len(p))
	if len(p) > 0 {
		a.inMemory.Reset(p)
		a.Body = &a.inMemory
	}
}

// SetBorrowedBytes is SetBytes for memory of a lender. The first Close of the body releases it. p must
// not be empty.
func (a *Result) SetBorrowedBytes(offset int64, p []byte, from Lender) {
	a.SetBytes(offset, p)
	a.inMemory.lender = from
}

// NewAnswer returns a zero Answer for a hit whose bytes are in this node's memory. It reuses the caller's Lent
// if there is one. The node must then keep no pointer to the ask, the answer or their context.
func (a *ReadRequest) NewAnswer() *Result {
	if a.Lent == nil {
		return new(Result)
	}
	*a.Lent = Result{}
	return a.Lent
}
