package flight

import (
	"sync"

	"github.com/golang/groupcache/lru"

	"rookery/internal/object"
)

const (
	// maxReadAhead is the most that is fetched ahead of one reader, in bytes. Longer reads
	// need no read-ahead.
	maxReadAhead = 8 << 20
	// sequenceReads is the read of a sequence from which on it is read ahead. Two reads in a row are
	// often neighbouring columns of a table, after which the reader jumps.
	sequenceReads = 3
	// maxReadAheads bounds the runs that read ahead at the same time.
	maxReadAheads = 32
	// maxSequences bounds the sequences that are tracked. Each needs about 150 bytes.
	maxSequences = 4096
)

// sequences finds readers that read a version range after range, so that each read begins
// where an earlier one ended. Safe for concurrent use.
type sequences struct {
	mu  sync.Mutex
	lru *lru.Cache // position → number of reads in the sequence so far
}

// position is where the next read of a sequence would begin.
type position struct {
	version versionKey
	offset  int64
}

func newSequences() *sequences { return &sequences{lru: lru.New(maxSequences)} }

// add records a read of [from, to) and returns how many bytes the reader will probably read
// next. That is 0 for the first reads, and doubles with each further read of the sequence.
func (s *sequences) add(v versionKey, from, to int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	reads := 1
	if earlier, ok := s.lru.Get(position{v, from}); ok {
		s.lru.Remove(position{v, from})
		reads += earlier.(int)
	}
	s.lru.Add(position{v, to}, reads)
	length := to - from
	if reads < sequenceReads || length > maxReadAhead {
		return 0
	}
	return min(maxReadAhead, length<<min(reads-sequenceReads, 10))
}

// readAhead fetches the chunks that the reader of a part will probably read next, and reports whether
// the reader is sequential. It stops at the end of the extent, because the next one may belong to
// another node.
func (t *Table) readAhead(b *Body) bool {
	pin, from, to := b.part.Pin, b.pos, b.part.To
	if to == pin.Size || !pin.Strong() || pin.Size <= smallBody {
		return false
	}
	ahead := t.sequences.add(b.version, from, to)
	if ahead > 0 {
		end := object.ChunkEnd(to+ahead-1, object.ExtentEnd(to-1, pin.Size))
		t.fetchAhead(want{target: b.target, ctx: b.ctx, s3: b.part.S3, from: object.ChunkEnd(to-1, pin.Size), to: end})
	}
	return ahead > 0
}

// fetchAhead starts a run for the first missing bytes of [w.from, w.to). It starts none if
// half of them are there already, so that GETs are few and long. It also starts none if
// another reader waits for these bytes: then the client reads many ranges at once, which
// needs no read-ahead.
func (t *Table) fetchAhead(w want) {
	v, half := w.version(), w.from+(w.to-w.from)/2
	for {
		if w.from = t.storedEnd(&w.target, w.from, half); w.from >= half {
			return
		}
		end, isRead := t.endOfRun(v, w.floor, w.from)
		if isRead {
			return
		}
		if end == w.from {
			break
		}
		w.from = end
	}
	if t.store.Healthy() == nil {
		t.startAhead(&w, false)
	}
}

// startAhead starts a run without a reader for the first missing bytes of [w.from, w.to). If another
// run will fetch the first byte, it starts none, unless it may and can split that run.
func (t *Table) startAhead(w *want, maySplit bool) {
	v, end := w.version(), t.endBeforeStored(&w.target, w.from, w.to)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.readAheads == maxReadAheads || t.isFetched(v, w.floor, w.from) {
		return
	}
	if other := t.findRun(v, w.floor, w.from); other != nil && (!maySplit || !other.split(w.from)) {
		return
	}
	r := t.newRun(w, w.from, end)
	r.readAhead = true
	if t.start(w.ctx, r) == nil {
		t.readAheads++
	}
}

// endOfRun returns the end of the run that will fetch the byte at offset, and whether the run
// has readers. Without a run the end is offset.
func (t *Table) endOfRun(v versionKey, floor object.PurgeIndex, offset int64) (end int64, isRead bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.findRun(v, floor, offset); r != nil {
		return r.end, r.readers > 0
	}
	return offset, false
}
