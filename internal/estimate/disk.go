package estimate

import (
	"cmp"
	"slices"
)

// The rules of package store.
const (
	minSegmentBytes, maxSegmentBytes = 4 << 20, 64 << 20
	reserveBytes                     = 10 << 20 // for the index

	copiedFrom   = 2  // requests from which a chunk is copied out of an evicted segment
	copiedShare  = 3  // at most a third of a segment is copied
	writtenShare = 10 // and at most a tenth of all that is written
	maxRequests  = 15 // the highest count
	halveAfter   = 25 // requests for each stored chunk, after which all counts are halved
)

// maxSegments keeps the search for the least read segment short. Larger disks get larger segments.
const maxSegments = 256

// disk simulates the stores of several nodes as one. It evicts the segment that is read least, and first copies the
// chunks with the most requests per byte. That keeps more small objects than S3-FIFO does: with objects of very different
// sizes, the hit ratios of the two differ by several points.
type disk struct {
	capacity, segmentBytes int64
	used                   int64 // by all segments
	budget                 int64 // bytes that may be copied

	index  map[uint64]uint32 // hash → place in chunks
	chunks []storedChunk     // also evicted ones, for their counts

	segments       []*segment // that are full, the oldest first
	active, copies *segment

	clock, halved float64 // in requests
	newcomers     newcomers
}

type storedChunk struct {
	entry
	segment  *segment // nil if it was evicted
	weight   int64
	since    float64 // when it was stored as a newcomer
	bytes    int32
	requests uint8
	again    bool // it was requested again since then
}

func (c *storedChunk) space() int64 { return c.weight * int64(c.bytes) }

func newDisk(nodes int, diskBytes int64) *disk {
	segmentBytes := min(max(diskBytes/32, minSegmentBytes), maxSegmentBytes)
	capacity := int64(nodes) * max(0, diskBytes-reserveBytes-segmentBytes) // two segments are half empty
	return &disk{
		capacity: capacity, segmentBytes: max(segmentBytes, capacity/maxSegments), index: map[uint64]uint32{},
		active: &segment{}, copies: &segment{},
	}
}

// find returns a stored chunk, or nil. The pointer is valid until the next put.
func (d *disk) find(hash uint64) *storedChunk {
	if n, ok := d.index[hash]; ok && d.chunks[n].segment != nil {
		return &d.chunks[n]
	}
	return nil
}

func (c *storedChunk) count() { c.requests = min(c.requests+1, maxRequests) }

// read counts a read of a stored chunk.
func (d *disk) read(c *storedChunk) {
	c.count()
	d.clock += float64(c.weight)
	c.segment.heat.note(d.clock, float64(c.weight))
	d.newcomers.read(c, d.clock, d.capacity)
}

// put stores a chunk that stands for weight chunks. If it has the stored version, it replaces the stored chunk. The bytes
// of another version stay until their segment is evicted.
func (d *disk) put(hash uint64, bytes, weight int64, e entry) {
	n, ok := d.index[hash]
	if !ok {
		n = uint32(len(d.chunks))
		d.index[hash], d.chunks = n, append(d.chunks, storedChunk{})
	}
	c, grown := &d.chunks[n], bytes*weight
	if c.segment != nil && c.version == e.version {
		c.segment.bytes -= c.space()
		d.used -= c.space()
		grown -= c.space()
	}
	c.entry, c.bytes, c.weight = e, int32(bytes), weight
	if e.blocks != 0 {
		c.count()
		d.clock += float64(weight)
		d.newcomers.store(c, d.clock, d.capacity)
	}
	d.budget = min(d.budget+grown/writtenShare, d.segmentBytes)
	d.append(&d.active, n)
	for d.used > d.capacity && len(d.segments) > 0 {
		d.evict()
	}
}

// append moves a chunk to an open segment, and replaces that if it is full.
func (d *disk) append(open **segment, n uint32) {
	c, to := &d.chunks[n], *open
	if from := c.segment; from != to {
		c.segment, to.chunks = to, append(to.chunks, n)
		if from != nil {
			if from.left++; from.left > len(from.chunks)/2 {
				d.dropLeft(from)
			}
		}
	}
	if to.bytes += c.space(); to.heat.since == 0 {
		to.heat.since = d.clock
	}
	if d.used += c.space(); to.bytes >= d.segmentBytes {
		d.segments, *open = append(d.segments, to), &segment{}
		for _, n := range to.chunks {
			if c := &d.chunks[n]; c.blocks != 0 {
				to.weight += float64(c.weight)
			}
		}
	}
}

// dropLeft removes the chunks that have moved to other segments from a segment's list.
func (d *disk) dropLeft(s *segment) {
	s.chunks, s.left = slices.Clone(slices.DeleteFunc(s.chunks, func(n uint32) bool { return d.chunks[n].segment != s })), 0
}

// victim removes the least read segment from the list. The newest ones had no time to be read.
func (d *disk) victim() *segment {
	expected, during := d.newcomers.expect(d.capacity)
	least, lowest := 0, 0.0
	for i, s := range d.segments[:max(1, len(d.segments)-max(1, len(d.segments)/100))] {
		if rate := s.rate(d.clock, expected, during); i == 0 || rate < lowest {
			least, lowest = i, rate
		}
	}
	s := d.segments[least]
	d.segments = slices.Delete(d.segments, least, least+1)
	return s
}

func (d *disk) evict() {
	s := d.victim()
	d.used -= s.bytes
	popular := s.chunks[:0]
	for _, n := range s.chunks {
		if c := &d.chunks[n]; c.segment == s {
			if c.segment = nil; c.requests >= copiedFrom {
				popular = append(popular, n)
			}
		}
	}
	slices.SortFunc(popular, func(a, b uint32) int {
		one, other := &d.chunks[a], &d.chunks[b]
		return cmp.Compare(int64(other.requests)*int64(one.bytes), int64(one.requests)*int64(other.bytes))
	})
	left := min(d.budget, s.bytes/copiedShare)
	for _, n := range popular {
		if left -= d.chunks[n].space(); left < 0 {
			break
		}
		d.budget -= d.chunks[n].space()
		d.append(&d.copies, n)
	}
	if d.clock-d.halved > halveAfter*max(d.newcomers.window(d.capacity), float64(len(d.chunks))/halveAfter) {
		d.halved = d.clock
		for i := range d.chunks {
			d.chunks[i].requests /= 2
		}
	}
}
