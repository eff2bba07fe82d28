package store

import (
	"sync/atomic"

	"rookery/internal/object"
)

// largeBody counts the references to a body of more than HotMax bytes. The body counts against the hot set's limit
// until all entries of the hot set and all readers have released the body. Otherwise slow readers could keep any number
// of evicted bodies in memory. The methods do nothing on a nil largeBody.
type largeBody struct {
	set   *hotSet
	bytes int64
	refs  atomic.Int64
}

// newLargeBody returns the largeBody for body, or nil if body is small. The result has no references, and does not
// count against the hot set's limit yet.
func (h *hotSet) newLargeBody(body []byte) *largeBody {
	if len(body) <= HotMax {
		return nil
	}
	return &largeBody{set: h, bytes: int64(cap(body))}
}

func (b *largeBody) size() int64 {
	if b == nil {
		return 0
	}
	return b.bytes
}

// retain adds a reference for an entry of the hot set.
func (b *largeBody) retain() {
	if b != nil {
		b.refs.Add(1)
	}
}

// lend adds a reference for a reader. It returns nil if the last reference has already been released.
func (b *largeBody) lend() object.Lender {
	for b != nil {
		refs := b.refs.Load()
		if refs == 0 {
			break
		}
		if b.refs.CompareAndSwap(refs, refs+1) {
			return b
		}
	}
	return nil
}

// Release drops one reference, and implements object.Lender.
func (b *largeBody) Release() {
	if b != nil && b.refs.Add(-1) == 0 {
		b.set.used.Add(-b.bytes)
	}
}

// Lend makes a large Body count against the hot set's limit while the caller reads it, even if the object is evicted.
// The caller must release the result. Lend returns nil if there is nothing to release, as for a small Body.
func (o *HotObject) Lend() object.Lender { return o.large.lend() }
