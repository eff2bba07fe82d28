package video

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// indexes caches the indexes of sources, so that a film is parsed once and not for each segment. It is safe for
// concurrent use.
type indexes struct {
	pool     *worker.Pool
	maxBytes func() int64

	mu      sync.Mutex
	kept    cache.LRU[indexID, *mp4.Index]
	bytes   int64
	reading map[indexID]chan struct{} // closed when the read has ended
}

// indexID has the source's purge index, because S3 may have other bytes under the same ETag after a purge.
type indexID struct {
	source   object.Hash
	version  string
	purges   object.PurgeIndex
	maxIndex int64
}

func newIndexes(pool *worker.Pool, maxBytes func() int64) *indexes {
	c := &indexes{pool: pool, maxBytes: maxBytes, reading: map[indexID]chan struct{}{}}
	c.kept.Removed = func(_ indexID, index *mp4.Index) { c.bytes -= index.Memory() }
	return c
}

// of returns the index of a source. One job at a time reads it. If that one fails or is cancelled, the next tries with
// its own source.
func (c *indexes) of(ctx context.Context, source *object.Original, maxIndex int64) (*mp4.Index, error) {
	id := indexID{source.Key.Hash(), versionOf(source.Info), source.Info.PurgeIndex, maxIndex}
	for {
		index, other := c.getOrBegin(id)
		if index != nil {
			return index, nil
		}
		if other == nil {
			index, err := c.read(ctx, source, maxIndex)
			c.end(id, index)
			return index, err
		}
		select {
		case <-other:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// getOrBegin returns the cached index, or else another job's read. If there is neither, the caller must call end.
func (c *indexes) getOrBegin(id indexID) (*mp4.Index, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if index, ok := c.kept.Get(id); ok {
		return index, nil
	}
	other := c.reading[id]
	if other == nil {
		c.reading[id] = make(chan struct{})
	}
	return nil, other
}

// end keeps an index unless it is nil. The newest stays even if it alone is above the bound.
func (c *indexes) end(id indexID, index *mp4.Index) {
	maxBytes := c.maxBytes()
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.reading[id])
	delete(c.reading, id)
	if index == nil {
		return
	}
	c.kept.Add(id, index)
	c.bytes += index.Memory()
	for c.bytes > maxBytes && c.kept.Len() > 1 {
		c.kept.RemoveOldest()
	}
}

// read reserves memory for the worst file within its limits. So it first tries limits that most films meet, and whose
// reservation fits into the smallest derive.memory.
func (c *indexes) read(ctx context.Context, source *object.Original, maxIndex int64) (*mp4.Index, error) {
	index, err := c.readWithin(ctx, source, mp4.Limits{MoovBytes: min(maxIndex, 8<<20), Samples: 1_000_000})
	if errors.Is(err, mp4.ErrTooLarge) {
		return c.readWithin(ctx, source, mp4.Limits{MoovBytes: maxIndex})
	}
	return index, err
}

func (c *indexes) readWithin(ctx context.Context, source *object.Original, limits mp4.Limits) (*mp4.Index, error) {
	held, err := c.pool.Reserve(ctx, limits.ReadMemory(source.Info.Size), source.OnQueued)
	if err != nil {
		return nil, err
	}
	defer held.Release()
	return mp4.Read(ctx, rangesOf(source), source.Info.Size, limits)
}

// rangesOf reads ranges of a source through the cache.
func rangesOf(source *object.Original) mp4.Ranges {
	return func(ctx context.Context, p []byte, offset int64) error {
		if len(p) == 0 {
			return nil
		}
		last := offset + int64(len(p)) - 1
		body, err := source.Open(ctx, object.Range{Kind: object.FromTo, First: offset, Last: last})
		if err != nil {
			return err
		}
		defer body.Close()
		if _, err := io.ReadFull(body, p); err != nil {
			return fmt.Errorf("read %d bytes at %d: %w", len(p), offset, err)
		}
		return nil
	}
}
