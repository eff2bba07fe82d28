// Package bufferpool lends the buffers through which bodies are copied, and keeps their memory near a limit.
package bufferpool

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"unsafe"
)

// Pool has buffers of three sizes: small, large and bulk. The caller returns each buffer with Put. Safe for concurrent
// use.
type Pool struct {
	// Used is the number of bytes that are lent. A caller may add other memory that counts against the limit.
	Used atomic.Int64

	limit              int64
	small, large, bulk size
}

type size struct {
	bytes int
	free  sync.Pool // holds pointers to the first bytes, because storing a slice would allocate
}

// New returns a pool with the given sizes and limit, in bytes. A limit of 0 means no limit.
func New(small, large, bulk int, limit int64) *Pool {
	p := &Pool{limit: cmp.Or(limit, math.MaxInt64)}
	p.small.bytes, p.large.bytes, p.bulk.bytes = small, large, bulk
	return p
}

// Small returns a small buffer, regardless of the limit.
func (p *Pool) Small() []byte { return p.lend(&p.small, math.MaxInt64) }

// Large returns a large buffer for brief use, regardless of the limit.
func (p *Pool) Large() []byte { return p.lend(&p.large, math.MaxInt64) }

// Lease returns a large buffer, or a small one if a large one would exceed the limit.
func (p *Pool) Lease() []byte {
	if b := p.lend(&p.large, p.limit); b != nil {
		return b
	}
	return p.Small()
}

// Bulk returns a bulk buffer, or nil if that would exceed half of the limit.
func (p *Pool) Bulk() []byte { return p.lend(&p.bulk, p.limit/2) }

func (p *Pool) lend(s *size, limit int64) []byte {
	if p.Used.Add(int64(s.bytes)) > limit {
		p.Used.Add(-int64(s.bytes))
		return nil
	}
	if first, ok := s.free.Get().(*byte); ok {
		return unsafe.Slice(first, s.bytes)
	}
	return make([]byte, s.bytes)
}

// Put takes a buffer back. It may have any length, but must have its original capacity.
func (p *Pool) Put(b []byte) {
	p.Used.Add(-int64(cap(b)))
	for _, s := range [...]*size{&p.small, &p.large, &p.bulk} {
		if s.bytes == cap(b) {
			s.free.Put(unsafe.SliceData(b))
		}
	}
}
