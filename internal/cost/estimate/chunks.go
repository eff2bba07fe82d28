package estimate

import (
	"math/bits"

	"rookery/internal/object"
)

// blockSet has a bit for each block of a chunk.
type blockSet uint16

const (
	chunkBlocks = object.ChunkBytes / object.BlockBytes
	// These rules are those of node/flight and node.
	denseMisses = 3 // the miss of a chunk that fetches its rest
	maxRefetch  = 4 // stored blocks that are fetched again to save a request

	// aheadMillis is about how long S3 takes to send the chunks that are read ahead.
	aheadMillis = 100
)

// blocksOf returns the blocks that have some of the bytes [from, to) of a chunk. It ignores bytes outside the chunk.
func blocksOf(from, to int64) blockSet {
	first, end := max(0, from)/object.BlockBytes, (min(to, object.ChunkBytes)+object.BlockBytes-1)/object.BlockBytes
	return blockRange(int(first), int(end))
}

func blockRange(first, end int) blockSet { return blockSet(1<<max(0, end)-1) &^ (1<<first - 1) }

func (b blockSet) has(block int) bool { return b&(1<<block) != 0 }

// bytes returns the bytes of the blocks in a chunk of that length.
func (b blockSet) bytes(length int64) int64 {
	n := int64(bits.OnesCount16(uint16(b))) * object.BlockBytes
	if b.has(int(length / object.BlockBytes)) {
		n -= object.BlockBytes - length%object.BlockBytes
	}
	return n
}

// plan returns the blocks of the next GET for a reader. Some of the needed blocks must be missing. all has the
// blocks of the chunk.
func (e *entry) plan(needed, all blockSet, isSparse bool) blockSet {
	start := bits.TrailingZeros16(uint16(needed &^ e.blocks))
	first, end, limit := start, start+1, bits.Len16(uint16(needed))
	if !isSparse && e.fetches+1 >= denseMisses {
		limit = bits.Len16(uint16(all))
		for at := first - 1; at >= 0 && first-at <= maxRefetch+1; at-- {
			if !e.blocks.has(at) {
				first = at
			}
		}
	}
	for at := end; at < limit && at-end <= maxRefetch; at++ {
		if !e.blocks.has(at) {
			end = at + 1
		}
	}
	return blockRange(first, end)
}

// fetched says what S3 sent of a chunk.
type fetched struct {
	gets    int
	blocks  blockSet
	isFirst bool // the reader's first block was missing
	// isComing says that the chunk was read ahead so recently that the reader waits for it.
	isComing bool
}

// readChunks simulates the reads of a Get's chunks. isCold says that the owner did not have the object's info.
func (c *cluster) readChunks(q *read, isCold bool) {
	first, end := object.ChunkOf(q.from), object.Chunks(q.to)
	isOpen := false              // a GET has reached the end of the last chunk
	reads, firstGets := 0.0, 0.0 // for how many reads this one stands, and its GETs in its first extent
	for _, p := range q.chunks {
		reads += float64(p.weight) / float64(end-first)
		if c.readCopy(q, p) {
			isOpen = false
			continue
		}
		f := c.load(q, p, isCold)
		switch extent := p.number / object.ExtentChunks * object.ExtentChunks; {
		case f.gets == 0:
		case !c.isExact: // the chunk's neighbours may not be in the sample, so it gets its share of the read
			c.used.gets += float64(p.weight) / float64(min(end, extent+object.ExtentChunks)-max(first, extent))
		case isOpen && f.isFirst && p.number != extent:
			c.used.gets += float64(f.gets - 1)
		default:
			c.used.gets += float64(f.gets)
		}
		if object.ExtentOf(p.number*object.ChunkBytes) == object.ExtentOf(q.from) {
			firstGets = c.used.gets
		}
		c.countMiss(q, p, &f)
		isOpen = f.blocks.has(chunkBlocks - 1)
	}
	c.countRevalidation(q, reads, firstGets)
	c.readAhead(q)
}

// countRevalidation adjusts the requests of a Get that stands for some reads, and has sent firstGets GETs in its first
// extent. The GET for the first missing bytes also revalidates the object.
func (c *cluster) countRevalidation(q *read, reads, firstGets float64) {
	switch {
	case q.is(strong) && firstGets > 0:
		if c.isExact {
			firstGets = 1
		}
		c.used.gets, c.used.revalidations = c.used.gets-firstGets, 0
	case q.isCheckDue && firstGets == 0 && c.used.heads == 0 && !c.isWhole(q):
		c.used.heads += reads
		c.used.revalidations += reads
	}
}

// countMiss counts a read as a miss if its first bytes come from S3, as the ledger does.
func (c *cluster) countMiss(q *read, p pick, f *fetched) {
	first := object.ChunkOf(q.from)
	switch {
	case !f.isFirst && !f.isComing:
	case !c.isExact:
		c.used.misses += float64(p.weight) / float64(object.Chunks(q.to)-first)
	case p.number == first:
		c.used.misses++
	}
}

// load reads a chunk on its owner, and fetches the missing blocks.
func (c *cluster) load(q *read, p pick, isCold bool) (f fetched) {
	hash, start := chunkID(q.key, p.number)+c.salt, p.number*object.ChunkBytes
	e, needed := entry{version: q.version}, blocksOf(q.from-start, q.to-start)
	if stored := c.disks.Find(hash); stored != nil && stored.version == q.version {
		if e = stored.entry; e.blocks&needed != 0 {
			c.disks.Read(hash)
		}
		if p.number > 0 && start <= q.from {
			f.isComing, stored.validated, e.validated = q.time-e.validated < aheadMillis, 0, 0
		}
	}
	// the GET for the info brings these bytes in any case
	if isCold && object.ExtentOf(start) == object.ExtentOf(q.from) {
		e.blocks &^= needed
	}
	if needed&^e.blocks == 0 {
		return f
	}
	f.isFirst = !e.blocks.has(bits.TrailingZeros16(uint16(needed)))
	length := int64(object.ChunkLen(q.end, p.number))
	all := blocksOf(0, length)
	if q.aheadTo != 0 {
		needed = blocksOf(q.from-start, length)
	}
	for needed&^e.blocks != 0 {
		blocks := all
		if isCold || !isSmall(q.size) {
			blocks = e.plan(needed, all, q.policy.isSparse)
		}
		c.used.bytes += float64(p.weight * blocks.bytes(length))
		e.blocks, e.fetches = e.blocks|blocks, e.fetches+1
		f.blocks, f.gets = f.blocks|blocks, f.gets+1
	}
	c.disks.put(hash, infoBytes+e.blocks.bytes(length), p.weight, e)
	return f
}

// readAhead fetches the next chunks for a sequential reader, unless the first half of them is cached.
func (c *cluster) readAhead(q *read) {
	first, end := object.Chunks(q.to), object.Chunks(q.aheadTo)
	share := 0.0 // of the GET, for each chunk
	for _, p := range q.aheadChunks {
		hash, length := chunkID(q.key, p.number)+c.salt, int64(object.ChunkLen(q.aheadTo, p.number))
		if e := c.disks.Find(hash); e != nil && e.version == q.version && e.blocks == blocksOf(0, length) {
			continue
		}
		if share == 0 && 2*(p.number-first) >= end-first {
			return
		}
		if share == 0 {
			share = 1 / float64(end-p.number)
		}
		c.used.gets += float64(p.weight) * share
		c.used.bytes += float64(p.weight * length)
		c.disks.put(hash, infoBytes+length, p.weight,
			entry{validated: q.time, version: q.version, blocks: blocksOf(0, length), fetches: 1})
	}
}
