package store

import (
	"sync/atomic"

	"rookery/internal/object"
)

// largeBody accounts for a body of more than HotMax bytes. Its memory counts against the hot set's limit until the
// last entry and the last reader have released it. Otherwise slow readers could keep any number of evicted bodies.
// The methods do nothing on nil.
type largeBody struct {
	set   *hotSet
	bytes int64
	refs  atomic.Int64
}

// newLargeBody returns nil for a small body. The result has no references, and is not counted yet.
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

// retain adds the reference of an entry.
func (b *largeBody) retain() {
	if b != nil {
		b.refs.Add(1)
	}
}

// lend adds the reference of a reader. It returns nil if the body has been released meanwhile.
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

// Lend keeps a large Body within the hot set's limit while the caller reads it, even if the object is evicted. The
// caller releases the result. It is nil if there is nothing to release, as for a small Body.
func (o *HotObject) Lend() object.Lender { return o.large.lend() }
