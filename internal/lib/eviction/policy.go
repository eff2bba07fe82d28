// Package eviction decides which segment of a full disk is evicted next. The store follows it, and so do the models
// behind "rookery estimate" and "rookery savings --what-if". It holds no chunks and does no I/O.
//
// The policy is S3-FIFO (Yang et al., SOSP 2023) on whole segments. New chunks go to segments on probation. When the
// oldest of these is evicted, the cache copies its chunks that were read to the main segments, and the others leave a
// ghost. A miss that has a ghost skips probation. The oldest main segment is treated alike. Three rules are added:
//
//   - A segment of which more than half was read is renewed instead: it becomes the newest main one, without a copy.
//   - The share of the disk for probation follows the misses of chunks that were evicted just before, as in ARC
//     (Megiddo and Modha, FAST 2003). With a fixed tenth, a working set that shifts lost up to 10 points, and new
//     objects that are read again up to 20.
//   - While the misses belong to a loop (package loops), the cache keeps what it has, and evicts the newest segment.
//
// Time is a count of requests, so a quiet night evicts nothing.
// A point is a percentage point of the hit ratio.
//
// # What counts as a read
//
// The policy records only whether a chunk was read, and not how often. It forgets these reads when it renews the
// chunk's segment. Three kinds of read count less, or not at all:
//
//   - The read that caused the fetch does not count.
//   - A read of a chunk on probation does not count if it comes too soon. Clients must first request 1/32 of the disk's
//     size after the last write to the chunk's segment. Earlier reads come from a herd, or from one reader of small
//     ranges, so they do not show that the chunk is popular.
//   - A hit in memory gets the object copied when its segment is evicted, but does not help to renew that segment.
//
// # Public traces
//
// With 512 MiB of disk and objects of 256 KiB, a real node comes within one point of the best simulated policy (FIFO,
// LRU, SIEVE, S3-FIFO, ARC or W-TinyLFU). It saves:
//
//   - 58.3 % of the requests in a sample with half of the objects of web07 (headissue GmbH, Jens Wilke, CC BY 4.0).
//   - 67.8 % of 45,000 requests in a sample with a quarter of the objects of P6 (Megiddo and Modha, FAST 2003).
//
// The policy's constants were tuned in a model of a disk with 30 segments. The model ran the loads of make bench-ratio,
// and 25 samples of public traces with two disk sizes each.
//
// # Where the policy loses
//
// The simpler alternative is to evict the segment with the lowest read rate. The two were compared on samples of 19
// public traces, with a disk that holds a tenth or a third of their objects. The policy is 1.0 points better on
// average, but loses in two cases:
//
//   - It loses about 2 points on multi2 and multi3 (Jiang and Zhang, SIGMETRICS 2002), which mix loops with other
//     reads. Keeping a loop's unread data 2.5 times as long would halve the loss. But the next data set would then wait
//     almost four epochs for room, instead of one and a half.
//   - It loses up to 3 points on three other traces. The loss depends on the keys, because their hashes decide when a
//     loop is detected.
//
// # Reasons for the rules
//
//   - Segments are renewed, because the model otherwise loses 3 points on P6, and writes a tenth more bytes.
//   - Some reads do not count, because the model otherwise loses 0.3 points on average, and writes more bytes.
//   - Loops have their own rules, because a loop otherwise gets no hits. Real traces that contain a loop lose up to 30
//     points without them.
//   - The policy does not count requests, because counting them in a sketch gives no more hits. LHD (NSDI 2018) even
//     loses up to 10 points on loops.
package eviction

import (
	"sync"
	"sync/atomic"

	"rookery/internal/lib/loops"
)

const (
	// WrittenShare is how many bytes the cache may copy for each new byte.
	WrittenShare = 0.38
	// At most 1/copiedShare of a victim's bytes are copied, the smallest chunks first.
	copiedShare = 2

	// While probation is far above its target, as it is on a disk that has just filled up, a segment is renewed if more
	// than 1/surplusShare of it was read. Otherwise a scan would replace everything that is read only now and then.
	surplusShare = 8
	// An older main segment of which at most 1/unusedShare was read goes first while probation has less
	// than 1/spareShare of the disk. So new objects replace those that nobody reads any more, and a scan takes no more
	// than that.
	unusedShare, spareShare = 32, 3

	// A segment on probation counts as unread if at most 1/unreadShare of it was read, because that much can be copied.
	// Any segment does after latelyFills times as many requests as the disk has chunks.
	unreadShare, latelyFills = 4, 2
	// firstTarget and mostTarget are shares of the disk for probation.
	firstTarget, mostTarget = 0.1, 0.95
	// targetStep is by how many times its size a miss of a chunk that was just evicted moves the target.
	targetStep = 24
	// mostStep keeps the target of a cache with few chunks from jumping about.
	mostStep = 0.008
	// A chunk of more than largeFactor times the average size needs a read on probation, even if it has a ghost. It
	// would take the place of several others.
	largeFactor = 1.25
	// averageOver is the number of chunks that the average size covers.
	averageOver = 1 << 16
)

// Chunk is a chunk that is stored or evicted.
type Chunk struct {
	Hash  uint64
	Bytes int64
	// Weight is for how many such chunks it stands. It is 1, except in a sample.
	Weight int64
}

// Request says why a chunk is stored.
type Request uint8

const (
	// ByReader means that a reader has got the chunk.
	ByReader Request = iota
	// AheadOfReader means that its reader has yet to read it from the cache.
	AheadOfReader
	// ForLater means that it is prewarmed. It skips probation.
	ForLater
)

// Policy is the state of one cache. It is safe for concurrent use, but only one goroutine at a time may choose victims.
type Policy struct {
	capacity int64
	loops    loops.Detector
	fill     atomic.Int64 // how many chunks the capacity has room for
	passing  passingRoom

	mu            sync.Mutex
	chunks, bytes int64 // of recent misses
	ghosts        ghosts
	target        float64 // the share of the disk for probation
	inLoop        bool
}

// New returns the policy for a cache of capacity bytes. Its ghosts take at most memory bytes.
func New(capacity, memory int64) *Policy {
	capacity = max(capacity, 1)
	return &Policy{capacity: capacity, ghosts: newGhosts(capacity, memory), target: firstTarget}
}

// Hit counts a request for a stored chunk. It seldom takes a lock.
func (p *Policy) Hit(hash uint64, now int64) { p.loops.Hit(hash, now) }

// IsNew reports whether a segment was written so shortly before that a read says nothing: it comes from a herd, or
// from a reader of small ranges.
func (p *Policy) IsNew(s *Segment, now int64) bool {
	return !s.isMain.Load() && now-s.wrote.Load() <= p.fill.Load()/loops.NewShare
}

// IsUnread reports whether a segment was written before a time, and nothing that was read shortly before that or since
// would be lost with it.
func (p *Policy) IsUnread(s *Segment, at int64) bool {
	if s.wrote.Load() > at || p.IsNew(s, at) {
		return false
	}
	fill := p.fill.Load()
	isOld := fill > 0 && at-max(s.wrote.Load(), s.readAt.Load()) > latelyFills*fill
	isHardlyRead := !s.isMain.Load() && !s.wasRead(unreadShare) && !p.isReadQuickly(s, at)
	return isOld || isHardlyRead
}

// isReadQuickly reports whether more than 1/unreadShare of a segment would be read, at its rate so far, within as many
// requests as the disk has chunks.
func (p *Policy) isReadQuickly(s *Segment, at int64) bool {
	fill := p.fill.Load()
	age := at - s.wrote.Load() - fill/loops.NewShare // earlier reads are not recorded
	return float64(s.read.Load())*float64(fill)*unreadShare > float64(s.bytes)*float64(age)
}

// Miss counts the request for a chunk that is stored now, and reports whether it goes to a main segment.
func (p *Policy) Miss(c Chunk, request Request, now int64) (isMain bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.chunks, p.bytes = p.chunks+c.Weight, p.bytes+c.Weight*c.Bytes; p.chunks >= averageOver*c.Weight {
		p.chunks, p.bytes = p.chunks/2, p.bytes/2
	}
	fill := int64(float64(p.capacity) * float64(p.chunks) / float64(max(p.bytes, 1)))
	if fill != p.fill.Load() { // hits read it
		p.fill.Store(fill)
	}
	switch size := (loops.Size{Chunks: fill / c.Weight, Time: fill}); request {
	case ForLater:
		return true
	case AheadOfReader:
		p.loops.MissAhead(c.Hash, now, size)
	case ByReader:
		p.loops.Miss(c.Hash, now, size)
	}
	if g, ok := p.ghosts.find(c.Hash); ok && g.isRecent && !p.inLoop {
		step := min(targetStep*float64(c.Weight*c.Bytes)/float64(p.capacity), mostStep)
		if g.wasMain {
			step = -step
		}
		p.target = min(max(p.target+step, 0), mostTarget)
	}
	return p.skipsProbation(c)
}

// SkipsProbation reports whether a reader's miss of a chunk would go to a main segment. It counts nothing.
func (p *Policy) SkipsProbation(c Chunk) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.skipsProbation(c)
}

func (p *Policy) skipsProbation(c Chunk) bool {
	_, ok := p.ghosts.find(c.Hash)
	return ok && !p.inLoop && float64(c.Bytes*p.chunks) <= largeFactor*float64(p.bytes)
}

// HasGhost reports whether a chunk was evicted lately.
func (p *Policy) HasGhost(hash uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ok := p.ghosts.find(hash)
	return ok
}

// Evicted records that a chunk of a victim was not copied.
func (p *Policy) Evicted(from *Segment, c Chunk) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ghosts.add(c, from.isMain.Load())
}

// InLoop reports whether the last victim was chosen for a loop. The cache should then leave no main segment open,
// because little would fill it.
func (p *Policy) InLoop() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inLoop
}
