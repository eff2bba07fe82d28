package estimate

import (
	"rookery/internal/cost/forecast"
	"rookery/internal/lib/disksize"
	"rookery/internal/lib/eviction"
)

const (
	reserveBytes = 6 << 20 // what a store keeps free for its index
	// maxSegments keeps the choice of a victim short. Larger disks get larger segments.
	maxSegments = 256
)

// disk simulates the stores of several nodes as one.
type disk struct {
	*eviction.Model[storedChunk]
	realSegmentBytes int64   // of one node
	written          float64 // bytes so far
}

type storedChunk struct {
	entry
	inMemory uint64 // the object's hash in the nodes' memory; 0 if it never was there
}

func newDisk(nodes int, diskBytes int64, memory *forecast.Cache[entry]) *disk {
	segmentBytes := disksize.Segment(diskBytes)
	// there is room for one more, and two are half empty
	capacity := int64(nodes) * max(0, diskBytes-reserveBytes-2*segmentBytes)
	m := eviction.NewModel[storedChunk](capacity, max(segmentBytes, capacity/maxSegments))
	m.IsInMemory = func(c *storedChunk) bool { return c.inMemory != 0 && memory.WasRead(c.inMemory) }
	return &disk{Model: m, realSegmentBytes: segmentBytes}
}

// put stores a chunk that stands for weight chunks. If it has the stored version, it replaces the stored chunk. The
// bytes of another version stay until their segment is evicted.
func (d *disk) put(hash uint64, bytes, weight int64, e entry) {
	bytes += bytes * bytes / (2 * d.realSegmentBytes) // its share of the end of a segment, where no chunk fits
	next := storedChunk{entry: e}
	if old := d.Find(hash); old != nil && old.version == e.version {
		next.inMemory = old.inMemory
		d.written -= float64(d.Free(hash))
	}
	d.written += float64(bytes * weight)
	d.Put(eviction.Chunk{Hash: hash, Bytes: bytes, Weight: weight}, next, e.blocks != 0)
}
