package flight

import (
	"context"
	"math/bits"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

const (
	// maxReadAhead limits the bytes that are fetched ahead of one reader. Reads longer than this get no read-ahead.
	maxReadAhead = 8 << 20
	// sequenceReads is how many consecutive reads start the read-ahead. Two would be too few, because two consecutive
	// reads are often neighbouring columns of a table, after which the reader jumps.
	sequenceReads = 3
	// maxSequences limits how many sequences of consecutive reads are tracked. Each needs about 150 bytes.
	maxSequences = 4096
)

// sequences detects sequential readers: readers whose read of a version begins where an earlier read ended. Safe for
// concurrent use.
type sequences struct {
	mu    sync.Mutex
	reads cache.LRU[position, int] // for each sequence, the number of its reads so far
}

// position is where the next read of a sequence would begin.
type position struct {
	version versionKey
	offset  int64
}

// add records a read of [from, to) and returns how many bytes the reader will probably read next. The result is 0 until
// the sequence has sequenceReads reads, and then doubles with each further read of the sequence.
func (s *sequences) add(v versionKey, from, to int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	reads := 1
	if earlier, ok := s.reads.Get(position{v, from}); ok {
		s.reads.Remove(position{v, from})
		reads += earlier
	}
	s.reads.Add(position{v, to}, reads)
	length := to - from
	if reads < sequenceReads || length > maxReadAhead {
		return 0
	}
	return min(maxReadAhead, length<<min(reads-sequenceReads, 10))
}

// readAhead prefetches the chunks that the reader of b will probably read next, and reports whether the reader is
// reading sequentially. The prefetch stops at the end of the extent, because the next extent may belong to another
// node.
func (t *Table) readAhead(b *Body) bool {
	pin, from, to := b.part.Pin, b.pos, b.part.To
	if to == pin.Size || !pin.Strong() || pin.Size <= smallBody {
		return false
	}
	ahead := t.sequences.add(b.version, from, to)
	if ahead > 0 {
		start := object.ChunkEnd(to-1, pin.Size)
		end := object.ChunkEnd(to+ahead-1, object.ExtentEnd(to-1, pin.Size))
		t.fetchAhead(missing{target: b.target, ctx: b.ctx, s3: b.part.S3, kind: object.KindAhead, from: start, to: end})
	}
	return ahead > 0
}

// fetchAhead starts a fetch for the first missing bytes of [m.from, m.to). It does nothing if the first half of the
// range is already stored or being fetched, so that GETs are few and long. It also does nothing if another reader waits
// for these bytes. That suggests a client that reads many ranges at once, and such a client needs no read-ahead.
func (t *Table) fetchAhead(m missing) {
	v, half := m.version(), m.from+(m.to-m.from)/2
	for {
		if m.from = t.storedEnd(&m.target, m.from, half); m.from >= half {
			return
		}
		end, isRead := t.endOfFetch(v, m.mark, m.from)
		if isRead {
			return
		}
		if end == m.from {
			break
		}
		m.from = end
	}
	if t.store.Accepts(m.key, m.pin.Size) {
		t.startAhead(&m, false)
	}
}

// startAhead starts a prefetch (a fetch without a reader) for the first missing bytes of [m.from, m.to). Normally it
// does nothing if another fetch covers the byte at m.from. If maySplit is set, startAhead tries to split that other
// fetch, and takes over its bytes from m.from on.
func (t *Table) startAhead(m *missing, maySplit bool) {
	v, end := m.version(), t.blocksOf(&m.target).endBeforeStored(m.from, m.to)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isFetched(v, m.mark, m.from) {
		return
	}
	if other := t.findFetch(v, m.mark, m.from); other != nil && (!maySplit || !other.split(m.from)) {
		return
	}
	m.readAhead = true
	_, _ = t.startFor(m, m.from, end) // startFor fails only if the node is closed
}

// endOfFetch returns the end of the fetch that will reach the byte at offset, and whether the fetch has readers. If no
// fetch will reach that byte, the returned end equals offset.
func (t *Table) endOfFetch(v versionKey, mark object.PurgeIndex, offset int64) (end int64, isRead bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.findFetch(v, mark, offset); f != nil {
		return f.end, f.demand.readers > 0
	}
	return offset, false
}

const (
	// PartBytes is the size of the parts of a large object that are fetched in parallel. The size of an extent is a
	// multiple of PartBytes.
	PartBytes = 8 << 20
	// SlowChunk is the time that a chunk takes to arrive at 400 MB/s. A connection that is faster than this gains
	// nothing from parallel fetches, because it delivers a whole part before a new request would get its first byte.
	SlowChunk = timing.SlowChunk
	// minSplit is how many bytes a fetch must have left before its later bytes are moved to a parallel GET. A split
	// saves no time for fewer bytes, because receiving this many bytes takes about as long as waiting for the new GET's
	// response.
	minSplit = 4 << 20
)

// FetchParts prefetches the missing bytes of p in parallel, with one fetch for each PartBytes, for a reader that will
// reach them later. It does not wait for the fetches. It covers only the first extent of p, and starts no fetch while
// memory is short or the disk is failing.
func (t *Table) FetchParts(ctx context.Context, p Part) {
	if !p.Pin.Strong() || p.From >= p.To {
		return
	}
	m := missing{target: target{p.Key, p.Pin, p.PurgeMark}, ctx: ctx, s3: p.S3, kind: object.KindAhead}
	end := object.BlockEnd(object.ExtentEnd(p.From, p.To)-1, p.Pin.Size)
	isStorable := t.store.Accepts(p.Key, p.Pin.Size)
	for from := object.BlockStart(p.From); from < end && t.HalfFree() && isStorable; from = m.to {
		m.to = min(from-from%PartBytes+PartBytes, end)
		if m.from = t.storedEnd(&m.target, from, m.to); m.from < m.to {
			t.startAhead(&m, p.S3.hasSpare())
		}
	}
}

// waits is a bit mask that records which of a fetch's last four chunks were slow to arrive from S3. One slow chunk
// proves little, because a busy CPU can delay a chunk too. A busy CPU does not delay most chunks, however, because
// their bytes are already waiting in the socket.
type waits uint8

// add records how long the reads of a chunk took.
func (w *waits) add(took time.Duration) {
	*w = *w << 1 & 0b1111
	if took >= SlowChunk {
		*w |= 1
	}
}

// isStarved reports whether the connection to S3 is the fetch's bottleneck: at least three of the last four chunks were
// slow to arrive.
func (w waits) isStarved() bool { return bits.OnesCount8(uint8(w)) >= 3 }
