package lists

import (
	"context"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
)

// This file keeps a second, compressed copy of each large list page that this node has fetched. The copy has at most
// about a quarter of the page's size. While a large bucket is listed, the later pages evict the earlier ones from the
// uncompressed cache. The next listing then finds the evicted pages among the compressed copies.

// compressFrom is the size of the smallest page that is compressed.
const compressFrom = 16 << 10

// compressedPage is a document whose text is compressed.
type compressedPage struct {
	*document
	plainBytes int
}

// compressedPages caches compressed list pages. documents.mu guards all fields except the codecs.
type compressedPages struct {
	encoder func() (*zstd.Encoder, error)
	decoder func() (*zstd.Decoder, error)

	pages   cache.LRU[object.Query, compressedPage]
	expires map[object.Query]time.Time
	bytes   int64
	swept   time.Time
}

func newCompressedPages() *compressedPages {
	c := &compressedPages{expires: map[object.Query]time.Time{}}
	c.encoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2),
			zstd.WithWindowSize(64<<10), zstd.WithLowerEncoderMem(true))
	})
	c.decoder = sync.OnceValues(func() (*zstd.Decoder, error) { return zstd.NewReader(nil) })
	c.pages.Removed = func(q object.Query, p compressedPage) {
		delete(c.expires, q)
		c.bytes -= p.size()
		p.release()
	}
	return c
}

// dropExpired removes expired pages, so that the uncompressed cache can use their memory.
func (c *compressedPages) dropExpired(now time.Time) {
	if now.Sub(c.swept) < timing.SweepLists {
		return
	}
	c.swept = now
	for q, at := range c.expires {
		if now.After(at) {
			c.pages.Remove(q)
		}
	}
}

// dropOlder drops the query's compressed page if that page is older than the document d. It returns false if a page
// that is at least as new as d stays cached, and true otherwise.
func (c *compressedPages) dropOlder(q object.Query, d *document) bool {
	if p, ok := c.pages.Get(q); ok && !p.Validated.Before(d.Validated) {
		return false
	}
	c.pages.Remove(q)
	return true
}

// compress caches a compressed copy of a large list page, if there is memory for the copy. The copy expires when the
// page is older than the parameter lifetime.
func (s *documents) compress(q object.Query, d *document, lifetime time.Duration) {
	if len(d.Text) < compressFrom {
		return
	}
	c := s.compressed
	encoder, err := c.encoder()
	if err != nil {
		return
	}
	small := *d.Document
	small.Text = append([]byte(nil), encoder.EncodeAll(d.Text, nil)...) // copied to drop the buffer's spare capacity
	size, limit := int64(len(small.Text))+documentOverhead, object.CompressedListBytes(2*s.maxCache)
	s.mu.Lock()
	defer s.mu.Unlock()
	if size > limit || !c.dropOlder(q, d) {
		return
	}
	for c.bytes+size > limit {
		c.pages.RemoveOldest()
	}
	s.makeRoom(size)
	if kept, err := s.add("", &small, d.purgeIndex, 0); err == nil {
		q = q.Clone()
		c.pages.Add(q, compressedPage{kept, len(d.Text)})
		c.expires[q], c.bytes = d.Validated.Add(lifetime), c.bytes+size
	}
}

// findCompressed returns the compressed copy of a list page. If a name under the list's prefix was purged after the
// page was fetched, the page is outdated, and findCompressed drops it and returns false. It also drops the other
// outdated pages of the same list, because no client will send their continuation tokens again.
func (s *documents) findCompressed(q object.Query, purges *purge.State) (p compressedPage, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.compressed
	p, ok = c.pages.Get(q)
	if !ok || purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, p.purgeIndex) {
		return p, ok
	}
	for other := range c.expires {
		if other.Key != q.Key || other.List.Prefix != q.List.Prefix {
			continue
		}
		if page, _ := c.pages.Get(other); !purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, page.purgeIndex) {
			c.pages.Remove(other)
		}
	}
	return compressedPage{}, false
}

// decompress decompresses a page, adds the result to the cache of uncompressed lists, and returns it. The caller
// releases the document. decompress returns nil if there is not enough memory.
func (s *documents) decompress(ctx context.Context, q object.Query, p compressedPage) *document {
	decoder, err := s.compressed.decoder()
	if err != nil {
		return nil
	}
	reserved, err := s.reserve(ctx, &q)
	if err != nil {
		return nil
	}
	plain := *p.Document
	if plain.Text, err = decoder.DecodeAll(p.Text, make([]byte, 0, p.plainBytes)); err != nil {
		s.budget.Release(q.Key.Bucket, reserved)
		return nil
	}
	d, err := s.add(q.Key.Bucket, &plain, p.purgeIndex, reserved)
	if err != nil {
		return nil
	}
	s.cache(q, d)
	return d
}
