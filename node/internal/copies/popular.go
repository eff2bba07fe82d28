package copies

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/store"
)

const (
	// popularFrom is the number of recent reads at which an object counts as popular. A popular object of another node
	// is copied even if the copy evicts something else.
	popularFrom = 3

	popularRows    = 4
	popularColumns = 1 << 14
	// popularAge is the number of reads after which all counts are halved, so that they
	// describe recent reads (aging as in TinyLFU, Einziger et al. 2017 §3.3).
	popularAge = 8 * popularColumns
	// The read counts of small objects are halved each time that the bytes read add up to popularHotSets times the size
	// of the hot set (the cache in memory). An object that is read less than once in that period would usually be
	// evicted from the hot set before its next read.
	popularHotSets = 4
	// maxPopularWeight caps the weight of one read of a small object. The weights of reads add up, and all counts are
	// halved when the sum reaches popularAge. Halving is expensive, so the cap keeps it from happening too often.
	maxPopularWeight = 32
	// leastReadsPerAge is the minimum number of chunk reads between two halvings of the counts. It can be low, because
	// a chunk read is itself expensive compared with a halving.
	leastReadsPerAge = 16
)

// popular counts recent reads by key in a count-min sketch of 256 KiB. A count may be too high,
// but never too low. Safe for concurrent use.
type popular struct {
	reads  atomic.Uint64
	counts [popularRows][popularColumns]atomic.Uint32
}

// countLarge counts one read of bytes that may be copied to the disk, and returns the new count. length is the size of
// the read, and diskBytes is the size of the disk. All counts are halved at the latest when the counted reads add up to
// half of diskBytes. So a repeated scan over more data than the disk holds makes nothing popular.
func (p *popular) countLarge(h object.Hash, length, diskBytes int64) uint32 {
	return p.add(h, uint64(min(max(1, popularAge*length/max(1, diskBytes/2)), popularAge/leastReadsPerAge)))
}

// countSmall counts one read of an object that may be copied to the hot set (the cache in memory), and returns the new
// count. length is the size of the object, and hotBytes is the size of the hot set. The smaller the hot set is, the
// more often all counts are halved.
func (p *popular) countSmall(h object.Hash, length, hotBytes int64) uint32 {
	weight := popularAge * length / max(1, popularHotSets*hotBytes)
	return p.add(h, uint64(min(max(1, weight), maxPopularWeight)))
}

// add increases a key's read count by one, and returns the new count. The argument weight only affects aging: all
// counts are halved each time that the weights of all reads add up to popularAge.
func (p *popular) add(h object.Hash, weight uint64) uint32 {
	if p.reads.Add(weight)%popularAge < weight {
		p.age()
	}
	least := ^uint32(0)
	for row := range p.counts {
		column := binary.LittleEndian.Uint32(h[4*row:]) % popularColumns
		least = min(least, p.counts[row][column].Add(1))
	}
	return least
}

// age halves all counts. A read that is counted at the same time may be lost.
func (p *popular) age() {
	for row := range p.counts {
		for column := range p.counts[row] {
			if count := &p.counts[row][column]; count.Load() > 0 {
				count.Store(count.Load() / 2)
			}
		}
	}
}

// KeepHot copies another node's object into the hot set (the cache in memory), so that a popular key does not overload
// its owner. It makes the copy if the object is popular or the hot set has room. The copy is fresh for the TTL in the
// owner's result. KeepHot reads the whole body before the client gets any bytes, so a failure can still become an error
// response. The argument asked is when the request was sent to the owner. No copy is kept if a listing from around that
// time or later shows another version.
func (c *Set) KeepHot(req *object.ReadRequest, res *object.Result, asked time.Time) error {
	if !c.isWorthHot(req, res) {
		return nil
	}
	return c.entries.ReadForHot(req.Key, res, func(body []byte) {
		if !c.entries.Listed.MayContradict(req.Key, &res.Info, asked) {
			c.Store.PutHot(req.Key, &res.Info, body)
		}
		if c.entries.Listed.MayContradict(req.Key, &res.Info, asked) { // check again: a listing may have arrived
			c.Store.DropHot(req.Key)
		}
	})
}

// isWorthHot reports whether a result is worth keeping in this node's memory. The result must be a whole object that
// comes from its owner's cache, or a whole large object that comes from a copy on this node's disk. An object that S3
// is still sending does not qualify, and is only streamed to the client.
func (c *Set) isWorthHot(req *object.ReadRequest, res *object.Result) bool {
	whole := res.Length == res.Info.Size && res.Length > 0 && c.Store.FitsHot(req.Key, res.Length)
	stored := res.Outcome == object.Hit || res.Outcome == object.Revalidated
	isLargeCopy := res.Source == object.SourceDisk && res.Length > store.HotMax
	isOthers := res.Source == object.SourcePeer || isLargeCopy
	if !whole || !stored || !isOthers || res.TTL <= 0 || !res.Info.Strong() {
		return false
	}
	return c.popularKeys.countSmall(req.Key.Hash(), res.Length, c.hotBytes) >= popularFrom ||
		c.Store.HotHasRoom(res.Length)
}
