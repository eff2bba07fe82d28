package lists

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

const (
	// listBytes is the memory that is reserved before S3 sends a list, and otherBytes is the memory that is reserved
	// before S3 sends any other document. The few documents that are larger reserve the rest once they have arrived.
	listBytes  = 1 << 20
	otherBytes = 256 << 10
	// documentOverhead is the memory that a cached document needs besides its text.
	documentOverhead = 512
)

// documents caches lists. It also limits the memory of all documents (S3's XML responses to queries), including
// documents that are only being sent to clients. Cached lists may use up to half of that memory. It is safe for
// concurrent use.
type documents struct {
	budget   *flight.Budget
	maxCache int64 // the most bytes that cached lists may use, compressed or not

	mu         sync.Mutex
	cached     cache.LRU[object.Query, *document] // the uncompressed lists
	cacheBytes int64
	compressed *compressedPages
}

// newDocuments returns an empty cache that limits the memory of all documents to maxBytes. If maxBytes is 0, memory is
// unlimited and no lists are cached.
func newDocuments(maxBytes int64, set *metrics.Set) *documents {
	const noLimit = 1 << 60
	limit := max(cmp.Or(maxBytes, noLimit), listBytes)
	s := &documents{maxCache: maxBytes / 2, budget: flight.NewBudget(limit, listBytes)}
	s.compressed = newCompressedPages()
	s.cached.Removed = func(_ object.Query, d *document) {
		s.cacheBytes -= d.size()
		d.release()
	}
	set.NewGauge("rookery_document_bytes", func() float64 { return float64(s.budget.Held()) })
	return s
}

// document is S3's response to a query, held in memory. It is reference-counted, and the last release frees its memory.
type document struct {
	*object.Document
	purgeIndex object.PurgeIndex // the position in the purge log just before the request to S3
	refs       atomic.Int32
	budget     *flight.Budget
	bucket     string // the bucket that is charged for the memory; "" if the document is cached
}

func (d *document) size() int64 { return int64(len(d.Text)) + documentOverhead }

func (d *document) hold() *document {
	d.refs.Add(1)
	return d
}

func (d *document) release() {
	if d.refs.Add(-1) == 0 {
		d.budget.Release(d.bucket, d.size())
	}
}

// reserve waits for enough memory for a typical document, and returns the number of bytes reserved.
func (s *documents) reserve(ctx context.Context, q *object.Query) (int64, error) {
	bytes := int64(otherBytes)
	if q.IsList() {
		bytes = listBytes
	}
	bounded, cancel := context.WithTimeout(ctx, timing.DocumentMemoryWait)
	defer cancel()
	if s.budget.Acquire(bounded, q.Key.Bucket, bytes) != nil {
		if ctx.Err() != nil {
			return 0, flight.ErrClosed
		}
		return 0, fmt.Errorf("no memory for another document: %w", object.ErrBusy)
	}
	return bytes, nil
}

// add wraps the parameter from in a reference-counted document with one reference. reserved is the number of bytes that
// the caller has reserved, and add adjusts that reservation to the document's actual size.
func (s *documents) add(
	bucket string, from *object.Document, purgeIndex object.PurgeIndex, reserved int64,
) (*document, error) {
	d := &document{Document: from, purgeIndex: purgeIndex, budget: s.budget, bucket: bucket}
	if more := d.size() - reserved; more <= 0 {
		s.budget.Release(bucket, -more)
	} else if !s.budget.Extend(bucket, more) {
		s.budget.Release(bucket, reserved)
		return nil, fmt.Errorf("no memory for a document of %d bytes: %w", len(from.Text), object.ErrBusy)
	}
	return d.hold(), nil
}

// get returns a cached list, which the caller releases. It returns nil if the list is not cached, or if a name under
// the list's prefix was purged after the list was fetched.
func (s *documents) get(q object.Query, purges *purge.State) *document {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, ok := s.cached.Get(q)
	if !ok {
		return nil
	}
	if !purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, d.purgeIndex) {
		s.cached.Remove(q)
		return nil
	}
	return d.hold()
}

// cache adds a list to the cache. It does nothing if a newer list is already cached for the same query.
func (s *documents) cache(q object.Query, d *document) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found, ok := s.cached.Get(q); ok {
		if found.Validated.After(d.Validated) {
			return
		}
		s.cached.Remove(q)
	}
	s.compressed.dropOlder(q, d)
	s.compressed.dropExpired(d.Validated)
	if d.size() > s.maxCache {
		return
	}
	s.makeRoom(d.size())
	s.cacheBytes += d.size()
	s.budget.Move(d.bucket, "", d.size())
	d.bucket = ""
	s.cached.Add(q.Clone(), d.hold())
}

// makeRoom evicts lists until the cache has room for the given number of bytes. It evicts uncompressed lists first.
// size must not exceed maxCache. The caller holds mu.
func (s *documents) makeRoom(size int64) {
	for s.cacheBytes+s.compressed.bytes+size > s.maxCache {
		if s.cached.Len() > 0 {
			s.cached.RemoveOldest()
		} else {
			s.compressed.pages.RemoveOldest()
		}
	}
}
