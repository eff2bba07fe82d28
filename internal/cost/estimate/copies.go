package estimate

import (
	"math/bits"

	"rookery/internal/cost/forecast"
	"rookery/internal/object"
)

// popularFrom is the number of recent reads from which a node copies a chunk of another node, as in package copies.
const popularFrom = 3

// readCopy reports whether the client's node has a copy of another node's chunk. If not, it counts the bytes that come
// from another zone, and copies the chunk if it is popular.
func (c *cluster) readCopy(q *read, p pick) bool {
	if c.node == c.owner || c.node >= c.watched {
		return false
	}
	start := p.number * object.ChunkBytes
	moved := min(q.to, start+object.ChunkBytes) - max(q.from, start)
	if !isSmall(q.size) {
		copied, hasCopy := c.useCopy(q, p)
		if hasCopy {
			return true
		}
		moved += copied
	}
	c.countTransfer(p.weight * moved)
	return false
}

// mayCopy reports whether copies have less than their share of the disks, or of all that was written to full disks.
func (c *cluster) mayCopy() bool {
	return c.copied < c.copyShare*max(float64(c.Nodes)*float64(c.diskBytes), c.disks.written)
}

// useCopy counts a read of a large object's chunk on a node that does not own it. copied are the bytes of a new copy.
// Copies are stored and evicted like all other chunks.
func (c *cluster) useCopy(q *read, p pick) (copied int64, hasCopy bool) {
	hash, start := chunkID(q.key, p.number)+saltOf(c.Zones+c.node), p.number*object.ChunkBytes
	needed, e := blocksOf(q.from-start, q.to-start), entry{version: q.version}
	if stored := c.disks.Find(hash); stored != nil && stored.version == q.version {
		e = stored.entry
	}
	if needed&^e.blocks == 0 {
		return 0, c.disks.Read(hash)
	}
	length := int64(object.ChunkLen(q.end, p.number))
	block := hash + uint64(bits.TrailingZeros16(uint16(needed)))
	if c.remoteReads.count(block, p.weight*needed.bytes(length)) < popularFrom || !c.mayCopy() {
		return 0, false
	}
	copied, e.blocks = needed.bytes(length), e.blocks|needed
	// The watched nodes stand for all. The hash decides whether the weight is rounded up or down.
	weight := (p.weight*int64(c.Nodes) + int64(below(hash, c.watched))) / int64(c.watched)
	c.copied += float64(weight * copied)
	c.disks.put(hash, infoBytes+e.blocks.bytes(length), weight, e)
	return copied, false
}

// remoteReads counts the recent reads of other nodes' chunks, by the block at which they begin. Like a node, it halves
// all counts whenever half of the disks' size was read.
type remoteReads struct {
	counts      *forecast.Cache[agedCount] // each has the size of its read
	read, halve int64                      // in bytes
}

type agedCount struct{ reads, halvings int64 }

func newRemoteReads(diskBytes int64) remoteReads {
	return remoteReads{counts: forecast.NewCache[agedCount](diskBytes), halve: max(diskBytes/2, 1)}
}

// count counts a read of so many bytes, and returns the new count.
func (r *remoteReads) count(block uint64, bytes int64) int64 {
	r.read += bytes
	now := agedCount{reads: 1, halvings: r.read / r.halve}
	if before := r.counts.Get(block); before != nil {
		now.reads += before.reads >> (now.halvings - before.halvings)
	}
	r.counts.Put(block, bytes, now)
	return now.reads
}
