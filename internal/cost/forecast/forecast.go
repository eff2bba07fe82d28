package forecast

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Factors are the capacities of the simulated caches, as multiples of the real one.
var Factors = [...]float64{0.25, 0.5, 1, 2, 4, 8}

// Today is the index of the real capacity in Factors.
const Today = 2

const (
	// maxChunks is how many chunks all simulated caches have together. Each takes about 70 bytes.
	maxChunks = 170_000
	// busyChunks replaces maxChunks above a twenty-fifth of MaxRate. A simulated read costs a tenth of a small hit, and
	// half of this sample still predicts within two points.
	busyChunks = 50_000
	// keptHours is how many hours count.
	keptHours = 7 * 24
)

// Forecast simulates caches of other sizes. Safe for concurrent use.
type Forecast struct {
	// SmallSize returns the size up to which objects count as small; nil: none does. Set it before the first
	// read.
	SmallSize func() int64
	// MaxRate is how many reads are simulated in a second before the sample is halved; 0: no limit. Set it before the
	// first read.
	MaxRate int

	now   func() time.Time
	began time.Time
	most  atomic.Uint64 // chunks with a higher hash are not in the sample
	reads atomic.Int64  // of all chunks, since the last one that was simulated

	mu     sync.Mutex
	ghosts [len(Factors)]*diskCache
	limit  int     // maxChunks
	weight float64 // how many chunks a chunk of the sample stands for
	hours  [keptHours]hour
	second int64 // since 1970, of the last simulated read
	rate   int   // simulated reads in that second
}

// hour has the counts of one hour.
type hour struct {
	number int64 // since 1970
	counts Counts
}

// Counts are reads of chunks, and how many of them each simulated cache has missed.
type Counts struct {
	Reads float64 `json:"reads"`
	Part
	Small Part `json:"small"` // of Part, what small objects have
}

// Add adds other to c.
func (c *Counts) Add(other *Counts) {
	c.Reads += other.Reads
	c.Part.add(&other.Part, 1)
	c.Small.add(&other.Small, 1)
}

// New returns a Forecast for a cache with this capacity in bytes. now may be nil.
func New(capacity int64, now func() time.Time) *Forecast {
	if now == nil {
		now = time.Now
	}
	f := &Forecast{now: now, began: now(), limit: maxChunks, weight: 1}
	f.most.Store(math.MaxUint64)
	for i, factor := range Factors {
		f.ghosts[i] = newDiskCache(int64(factor * float64(capacity)))
	}
	return f
}

// Read simulates a read of a chunk. stored says whether the real cache had it.
func (f *Forecast) Read(hash uint64, bytes int, stored bool) {
	f.reads.Add(1)
	if hash > f.most.Load() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.now().Unix()
	c := f.countsAt(now)
	c.Reads += float64(f.reads.Swap(0))
	one := Part{Read: float64(bytes)}
	hits, known := f.simulate(hash, int64(bytes))
	// Of a chunk that was stored before the simulation began, it is unknown which caches would have it.
	if known || !stored {
		for i, hit := range hits {
			if !hit {
				one.Misses[i], one.Bytes[i] = 1, float64(bytes)
			}
		}
	}
	f.count(c, &one, int64(bytes), f.weight)
	if f.isTooFast(now) || f.isTooLarge() {
		f.halve()
	}
}

// Presence says which of the simulated caches have a chunk.
type Presence uint8

// The values of Presence.
const (
	NotSampled    Presence = iota // no cache simulates the chunk
	OnNoDisk                      // not even the largest cache has it
	OnLargerDisk                  // the largest cache has it, and that of today's size does not
	OnPresentDisk                 // the cache of today's size has it
)

// Find returns which caches have a chunk.
func (f *Forecast) Find(hash uint64) Presence {
	if hash > f.most.Load() {
		return NotSampled
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.ghosts[Today].Find(hash) != nil:
		return OnPresentDisk
	case f.ghosts[len(f.ghosts)-1].Find(hash) != nil:
		return OnLargerDisk
	}
	return OnNoDisk
}

// ReadFromZone counts the bytes of an answer that came from another zone.
func (f *Forecast) ReadFromZone(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count(f.current(), &Part{Between: float64(bytes)}, bytes, 1)
}

// count adds the figures of one chunk or answer. The caller holds mu.
func (f *Forecast) count(c *Counts, one *Part, bytes int64, weight float64) {
	c.Part.add(one, weight)
	if f.SmallSize != nil && bytes <= f.SmallSize() {
		c.Small.add(one, weight)
	}
}

// simulate reads a chunk in all simulated caches. known is false if none of them has ever seen it, or
// all have forgotten it.
func (f *Forecast) simulate(hash uint64, bytes int64) (hits [len(Factors)]bool, known bool) {
	for i, g := range f.ghosts {
		hit, seen := g.read(hash, bytes)
		hits[i], known = hit, known || seen
	}
	return hits, known
}

// current returns the counts of the current hour. The caller holds mu.
func (f *Forecast) current() *Counts { return f.countsAt(f.now().Unix()) }

func (f *Forecast) countsAt(second int64) *Counts {
	number := second / 3600
	h := &f.hours[number%keptHours]
	if h.number != number {
		*h = hour{number: number}
	}
	return &h.counts
}

// maxWeightForRate ends the halving for MaxRate, which cannot help if a single chunk has most of the reads.
const maxWeightForRate = 64

// isTooFast counts a simulated read, and reports whether it exceeds MaxRate. The caller holds mu.
func (f *Forecast) isTooFast(second int64) bool {
	if f.second != second {
		f.second, f.rate = second, 0
	}
	f.rate++
	return f.MaxRate > 0 && f.rate > f.MaxRate && f.weight < maxWeightForRate
}

// isTooLarge reports whether the sample has too many chunks. The caller holds mu.
func (f *Forecast) isTooLarge() bool {
	chunks := 0
	for _, g := range f.ghosts {
		chunks += g.Len()
	}
	return chunks > f.limit || chunks > busyChunks && f.MaxRate > 0 && f.rate > f.MaxRate/25
}

// halve halves the sample. The caller holds mu.
func (f *Forecast) halve() {
	f.rate /= 2
	most := f.most.Load() / 2
	f.most.Store(most)
	f.weight *= 2
	for _, g := range f.ghosts {
		g.Halve(most)
	}
}

// Counts returns the counts of the last seven days, or since New, and the time when they begin.
func (f *Forecast) Counts() (Counts, time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.current().Reads += float64(f.reads.Swap(0))
	oldest := f.now().Unix()/3600 - keptHours
	var sum Counts
	for i := range f.hours {
		if f.hours[i].number > oldest {
			sum.Add(&f.hours[i].counts)
		}
	}
	if week := f.now().Add(-keptHours * time.Hour); week.After(f.began) {
		return sum, week
	}
	return sum, f.began
}
