package store

import (
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"
)

// filter is a Bloom filter of the index keys of all records. It answers most lookups of missing records without reading
// the index, and has no false negatives. Keys cannot be removed from a Bloom filter, so the filter is rebuilt from the
// index once more keys have been added than it was sized for. Until the first build, mayHave always returns true.
type filter struct {
	max     int64        // the filter's memory limit in bytes
	counted atomic.Int64 // the number of keys at the last build

	// writing ensures that a rebuild of the filter misses no key. A goroutine that stores a key holds the read lock
	// from before it adds the key to the filter until the key is in the index. The method begin takes the write lock to
	// set the field next. After that, every key is either already in the index, or will be added to next by the
	// goroutine that stores it.
	writing sync.RWMutex
	now     atomic.Pointer[bloom] // the filter that lookups use
	next    atomic.Pointer[bloom] // the filter that is being built, or nil
}

// mayHave reports whether the index may have the key.
func (f *filter) mayHave(key []byte) bool {
	b := f.now.Load()
	return b == nil || b.mayHave(xxh3.Hash(key))
}

// mayBeJoint reports whether the index may have a joint entry of which key names one part.
func (f *filter) mayBeJoint(key []byte) bool {
	b := f.now.Load()
	return isInSlots(key) && (b == nil || b.mayHave(xxh3.Hash(key[1:infoKeyBytes])))
}

// add adds the keys of entries to the filter. Call add before they are written to the index, and call the method added
// after the write.
func (f *filter) add(entries []indexEntry) {
	f.writing.RLock()
	for _, b := range [...]*bloom{f.now.Load(), f.next.Load()} {
		for i := 0; b != nil && i < len(entries); i++ {
			b.addEntry(entries[i])
		}
	}
}

func (f *filter) added() { f.writing.RUnlock() }

// room returns the number of keys that fit into the filter's memory limit.
func (f *filter) room() int64 { return 8 * f.max / bitsPerKey }

// IndexLoad returns the number of records, divided by the number of records that the index's memory is sized for. A
// result above 1 means that the memory is too small: the higher the result, the more misses have to read the index. The
// store counts the records at the start, and again whenever many records have been added.
func (s *Store) IndexLoad() float64 {
	ix := s.db.readable()
	if ix == nil {
		return 0
	}
	return float64(ix.filter.counted.Load()) / float64(max(ix.filter.room(), 1))
}

// isDue reports whether the filter must be built or rebuilt.
func (f *filter) isDue() bool {
	b := f.now.Load()
	return b == nil || b.keys.Load() > b.sizedFor
}

// begin starts a rebuild. It returns an empty Bloom filter that is sized for the given number of keys, and that also
// receives every key that is added from now on. begin returns nil if another filter is being built.
func (f *filter) begin(keys int64) *bloom {
	b := newBloom(keys, f.max)
	f.writing.Lock()
	defer f.writing.Unlock()
	if !f.next.CompareAndSwap(nil, b) {
		return nil
	}
	return b
}

// end finishes the rebuild that the method begin started. built is the complete new filter, or nil if the rebuild was
// cancelled.
func (f *filter) end(built *bloom) {
	f.writing.Lock()
	if built != nil {
		f.now.Store(built)
	}
	f.next.Store(nil)
	f.writing.Unlock()
}

const (
	// bitsPerKey gives a false positive rate of one in a hundred.
	bitsPerKey = 10
	bloomBits  = 6 // how many bits are set for each key
	lineWords  = 8 // 64-bit words in a cache line
	// minKeys is the number of keys that the smallest filter is sized for. That filter takes 20 KiB.
	minKeys = 16 << 10
)

// bloom is a blocked Bloom filter: all bits of a key are in the same cache line.
type bloom struct {
	words    []atomic.Uint64
	keys     atomic.Int64 // how many keys were added; a key that is added twice counts twice
	sizedFor int64        // the number of keys above which the filter is rebuilt
}

func newBloom(keys, maxBytes int64) *bloom {
	keys = max(keys, minKeys)
	lines := max(min(keys*bitsPerKey/8, maxBytes)/8/lineWords, 1)
	return &bloom{words: make([]atomic.Uint64, lines*lineWords), sizedFor: keys}
}

// line returns the index of the first word of a hash's cache line.
func (b *bloom) line(hash uint64) int {
	n, _ := bits.Mul64(hash, uint64(len(b.words)/lineWords))
	return int(n) * lineWords
}

// addEntry adds an entry's key. For a joint entry it also adds the object's hash, which stands for the chunk.
func (b *bloom) addEntry(e indexEntry) {
	if b.add(xxh3.Hash(e.key)); isJoint(e.value) {
		b.add(xxh3.Hash(e.key[1:]))
	}
}

func (b *bloom) add(hash uint64) {
	line := b.line(hash)
	for range bloomBits {
		hash = hash*0x9e3779b97f4a7c15 + 1
		if word, bit := &b.words[line+int(hash>>61)], uint64(1)<<(hash>>55&63); word.Load()&bit == 0 {
			word.Or(bit)
		}
	}
	b.keys.Add(1)
}

func (b *bloom) mayHave(hash uint64) bool {
	line := b.line(hash)
	for range bloomBits {
		hash = hash*0x9e3779b97f4a7c15 + 1
		if b.words[line+int(hash>>61)].Load()&(1<<(hash>>55&63)) == 0 {
			return false
		}
	}
	return true
}

// isRecord reports whether an index key belongs to a record.
func isRecord(key []byte) bool { return key[0] == infoPrefix || key[0] == chunkPrefix }

// entryBytes is the least space that an entry takes in the index's files.
const entryBytes = 64

// pageKeys limits how many keys a rebuild reads at once, because the database cannot be closed during a read.
const pageKeys = 2 << 10

// buildFilter builds the filter from the index keys of all records. It stops early if stop is
// closed. Reads and writes continue meanwhile.
func (ix *index) buildFilter(stop <-chan struct{}) error {
	guess := 2 * ix.used() / entryBytes
	keys, err := ix.buildFilterFor(guess, stop)
	// The estimate from the size of the index's files is too low if many entries are not in those files yet. In that
	// case, build the filter again, with a size based on the number of keys that were found.
	if err == nil && keys > max(guess, minKeys)/3*2 {
		_, err = ix.buildFilterFor(2*keys, stop)
	}
	if err != nil {
		return fmt.Errorf("build the filter: %w", err)
	}
	return nil
}

// buildFilterFor builds a filter that is sized for the expected number of keys, and returns how many keys it found.
func (ix *index) buildFilterFor(expected int64, stop <-chan struct{}) (keys int64, err error) {
	next := ix.filter.begin(expected)
	if next == nil {
		return 0, nil
	}
	own := turns{isOn: ix.fs.takesTurns}
	for from := []byte{chunkPrefix}; from != nil; own.step() {
		select {
		case <-stop:
			ix.filter.end(nil)
			return 0, nil
		default:
		}
		if from, err = ix.scan(from, pageKeys, next.addEntry); err != nil {
			ix.filter.end(nil)
			return 0, err
		}
	}
	keys = next.keys.Load()
	ix.filter.counted.Store(keys)
	next.sizedFor = max(2*keys, minKeys)
	// IndexLoad is updated only by a rebuild. So schedule the next rebuild early enough to report that the keys have
	// outgrown the filter's memory limit.
	if room := ix.filter.room(); keys <= room {
		next.sizedFor = min(next.sizedFor, max(room+room/2, minKeys))
	}
	ix.filter.end(next)
	return keys, nil
}
