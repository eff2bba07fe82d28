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

// SetBytes sets the result's body to p, which begins at that offset of the object. The result must
// not be copied while its body is read.
func (r *Result) SetBytes(offset int64, p []byte) {
	r.Offset, r.Length = offset, int64(len(p))
	if len(p) > 0 {
		r.inMemory.Reset(p)
		r.Body = &r.inMemory
	}
}

// SetBorrowedBytes is SetBytes for memory of a lender. The first Close of the body releases it. p must
// not be empty.
func (r *Result) SetBorrowedBytes(offset int64, p []byte, from Lender) {
	r.SetBytes(offset, p)
	r.inMemory.lender = from
}

// NewAnswer returns a zero Result for a hit whose bytes are in this node's memory. It reuses the caller's Lent
// if there is one. The node must then keep no pointer to the request, the result or their context.
func (r *ReadRequest) NewAnswer() *Result {
	if r.Lent == nil {
		return new(Result)
	}
	*r.Lent = Result{}
	return r.Lent
}
