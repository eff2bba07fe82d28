package node

import (
	"encoding/binary"
	"sync/atomic"

	"rookery/internal/object"
)

const (
	// popularFrom is the number of recent reads from which another node's object is copied,
	// even if the copy replaces something else.
	popularFrom = 3

	popularRows    = 4
	popularColumns = 1 << 14
	// popularAge is the number of reads after which all counts are halved, so that they
	// describe recent reads (aging as in TinyLFU, Einziger et al. 2017 §3.3).
	popularAge = 8 * popularColumns
	// popularHotSets is how many times the hot set's size is read before the counts of small objects are halved. The
	// hot set would drop most objects that are read more rarely before their next read.
	popularHotSets = 4
	// maxPopularWeight limits how much one read ages the counts, because halving them takes time.
	maxPopularWeight = 32
)

// popular counts recent reads by key in a count-min sketch of 256 KiB. A count may be too high,
// but never too low. Safe for concurrent use.
type popular struct {
	reads  atomic.Uint64
	counts [popularRows][popularColumns]atomic.Uint32
}

// count adds one read of a key and returns the new count.
func (p *popular) count(h object.Hash) uint32 { return p.add(h, 1) }

// countSmall is like count, for an object of length bytes that may be copied to a hot set of hotBytes. The
// smaller the hot set is, the sooner reads are no longer recent.
func (p *popular) countSmall(h object.Hash, length, hotBytes int64) uint32 {
	weight := popularAge * length / max(1, popularHotSets*hotBytes)
	return p.add(h, uint64(min(max(1, weight), maxPopularWeight)))
}

// add adds one read of a key. It brings the next aging closer by weight reads.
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
