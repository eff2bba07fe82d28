package copies

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/store"
)

const (
	// popularFrom is the number of recent reads at which another node's object is copied, even if the copy evicts
	// something else.
	popularFrom = 3

	popularRows    = 4
	popularColumns = 1 << 14
	// popularAge is the number of reads after which all counts are halved, so that they
	// describe recent reads (aging as in TinyLFU, Einziger et al. 2017 §3.3).
	popularAge = 8 * popularColumns
	// The counts of small objects are halved after popularHotSets times the hot set's size has been read. The hot set
	// would evict most objects that are read less often than this before their next read.
	popularHotSets = 4
	// maxPopularWeight limits how many reads one read of a small object may count as toward popularAge. Halving all
	// counts is expensive, so it must not happen too often.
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

// countLarge counts one read of length bytes that may be copied to a disk of diskBytes, and returns the new count. The
// counts are halved at the latest when the counted reads add up to half of the disk's size. So a repeated scan over
// more data than the disk holds makes nothing popular.
func (p *popular) countLarge(h object.Hash, length, diskBytes int64) uint32 {
	return p.add(h, uint64(min(max(1, popularAge*length/max(1, diskBytes/2)), popularAge/leastReadsPerAge)))
}

// countSmall counts one read of an object of length bytes that may be copied to a hot set of hotBytes, and returns the
// new count. The smaller the hot set is, the more often the counts are halved.
func (p *popular) countSmall(h object.Hash, length, hotBytes int64) uint32 {
	weight := popularAge * length / max(1, popularHotSets*hotBytes)
	return p.add(h, uint64(min(max(1, weight), maxPopularWeight)))
}

// add counts one read of a key, and returns the key's new count. The read counts as weight reads toward popularAge, the
// number of reads at which all counts are halved.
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

// KeepHot copies another node's object into the hot set if the object is popular or the hot set has room, so that a
// popular key does not overload its owner. The copy is fresh for the TTL in the owner's result. KeepHot reads the whole
// body before the client gets any of it, so a failure can still become an error response. asked is when the owner was
// asked; no copy is kept if a list from around that time or later shows another version.
func (c *Set) KeepHot(req *object.ReadRequest, res *object.Result, asked time.Time) error {
	if !c.isWorthHot(req, res) {
		return nil
	}
	return c.entries.ReadForHot(req.Key, res, func(body []byte) {
		if !c.entries.Listed.MayContradict(req.Key, &res.Info, asked) {
			c.Store.PutHot(req.Key, &res.Info, body)
		}
		if c.entries.Listed.MayContradict(req.Key, &res.Info, asked) { // a list may have arrived meanwhile
			c.Store.DropHot(req.Key)
		}
	})
}

// isWorthHot reports whether the result is a whole object that its owner has stored, and is worth keeping in this
// node's memory. An object that S3 is still sending is only streamed through. A large object also qualifies if it comes
// from a copy on this node's disk.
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
