package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/zeebo/xxh3"

	"rookery/internal/testkit"
)

// missedKeys returns how many records the filter denies that are in the index before and after.
func missedKeys(ix *index) (missed, all int, err error) {
	err = ix.use(func(db engine) error {
		it, err := db.newIterator(nil, nil)
		if err != nil {
			return err
		}
		for ok := it.First(); ok; ok = it.Next() {
			if !isRecord(it.Key()) {
				continue
			}
			all++
			if ix.filter.mayHave(it.Key()) {
				continue
			}
			// It may have been dropped meanwhile, but what is stored again lies elsewhere.
			value, closer, err := db.Get(it.Key())
			if errors.Is(err, pebble.ErrNotFound) {
				continue
			}
			if err != nil {
				return errors.Join(err, it.Close())
			}
			if bytes.Equal(value, it.Value()) {
				missed++
			}
			if err := closer.Close(); err != nil {
				return errors.Join(err, it.Close())
			}
		}
		return errors.Join(it.Error(), it.Close())
	})
	if errors.Is(err, errIndexClosed) {
		err = nil
	}
	return missed, all, err
}

// TestFilterHasNoFalseNegatives rebuilds the filter repeatedly while records are written,
// evicted, reinserted and dropped, and while the index is reopened.
func TestFilterHasNoFalseNegatives(t *testing.T) {
	clock := newClock()
	s := mustOpen(t, tiny(newMemFS(), "d", clock))
	defer mustClose(t, s)
	var writers, others sync.WaitGroup
	var reopened atomic.Int64
	stop := make(chan struct{})
	for w := range uint64(3) {
		writers.Go(func() {
			for n := uint64(0); !t.Failed() && (reopened.Load() < 3 || s.Stats().EvictedRecords == 0); n++ {
				if _, err := churn(s, 3*n+w, 50); err != nil {
					t.Error(err)
				}
			}
		})
	}
	loop := func(do func(n int)) {
		others.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
					do(n)
				}
			}
		})
	}
	loop(func(int) {
		if ix := s.db.usable(); ix != nil {
			if err := ix.buildFilter(s.maintenance.stop); err != nil && !errors.Is(err, errIndexClosed) {
				t.Error(err)
			}
		}
	})
	var found int // since the index was opened
	loop(func(int) {
		ix := s.db.usable()
		if ix == nil { // the clock stands still, so nothing else would reopen the index
			clock.Advance(retryAfter)
			s.maintenance.tick()
			return
		}
		missed, all, err := missedKeys(ix)
		if missed > 0 || err != nil {
			t.Errorf("%d of %d records are denied: %v", missed, all, err)
		}
		found += all
		if found > 2000 {
			ix.fail(errors.New("the test says so"), false)
			clock.Advance(retryAfter)
			s.maintenance.tick()
			clock.Advance(retryAfter) // a write that failed meanwhile lets the disk alone
			found = 0
			reopened.Add(1)
		}
	})
	writers.Wait()
	close(stop)
	others.Wait()
	if s.Stats().EvictedRecords == 0 || reopened.Load() < 3 {
		t.Errorf("%d records evicted, the index opened anew %d times", s.Stats().EvictedRecords, reopened.Load())
	}
}

// TestFilterIncludesRecordsStoredDuringItsConstruction stores a record whose key the
// construction has already passed.
func TestFilterIncludesRecordsStoredDuringItsConstruction(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	ix := s.db.index.Load()
	var next *bloom
	for next == nil {
		// The store builds its first filter in the background. If it began later, it would find the record in the index.
		if ix.filter.now.Load() != nil {
			next = ix.filter.begin(0)
		}
	}
	o := newThing("k", "v", 100)
	o.put(t, s)
	ix.filter.end(next)
	// Reads of a new record find its location in memory, so they would not show that the filter lacks it.
	hash := o.key().Hash()
	for _, key := range [][]byte{infoKey(nil, hash), chunkKey(nil, hash, o.version(), 0)} {
		if _, err := ix.get(nil, key); err != nil {
			t.Errorf("the index key %x: %v", key, err)
		}
	}
	o.mustHave(t, s)
	if s.Has(o.key(), newThing("k", "w", 100).version(), 0) {
		t.Error("another version is there")
	}
}

func TestFilterGrowsWithinItsBound(t *testing.T) {
	testkit.Slow(t)
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	ix := s.db.index.Load()
	key := func(n int) []byte {
		return append([]byte{chunkPrefix}, bytes.Repeat(binary.BigEndian.AppendUint64(nil, xxh3.HashSeed(nil, uint64(n))), 4)...)
	}
	const keys = 3 * minKeys
	for n := range keys {
		if err := ix.update(key(n), []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	ix.filter.max = 1 << 20
	if err := ix.buildFilter(nil); err != nil {
		t.Fatal(err)
	}
	if b := ix.filter.now.Load(); b.sizedFor < 2*keys || ix.filter.isDue() {
		t.Errorf("the filter of %d keys is sized for %d", keys, b.sizedFor)
	}
	var wrong int
	for n := range keys {
		if !ix.filter.mayHave(key(n)) {
			t.Fatal("a key is denied")
		}
		if ix.filter.mayHave(key(keys + n)) {
			wrong++
		}
	}
	if share := float64(wrong) / keys; share > 0.03 {
		t.Errorf("%.3f of the answers are wrong", share)
	}
	if b := newBloom(1<<40, 4096); len(b.words) != 512 {
		t.Errorf("%d words in 4 KiB", len(b.words))
	}
}

// BenchmarkOpenMillion opens a store of a million objects.
func BenchmarkOpenMillion(b *testing.B) {
	dir := b.TempDir()
	opt := Options{Dir: dir, Capacity: 1 << 30, IndexMemory: 32 << 20}
	s, err := Open(opt)
	if err != nil {
		b.Fatal(err)
	}
	ix := s.db.index.Load()
	at := infoEntry{location: location{segment: 1}}
	for n := range 1_000_000 {
		key := newThing(fmt.Sprint(n), "v", 1)
		hash := key.key().Hash()
		err := errors.Join(ix.update(infoKey(nil, hash), at.append(nil)),
			ix.update(chunkKey(nil, hash, key.version(), 0), at.location.append(nil)))
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ResetTimer()
	for range b.N {
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
		if s, err = Open(opt); err != nil {
			b.Fatal(err)
		}
		opened := time.Now()
		for s.db.index.Load().filter.isDue() {
			runtime.Gosched()
		}
		b.ReportMetric(time.Since(opened).Seconds(), "s-to-filter")
	}
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
}

func TestIndexLoadPassesOneWhenTheFilterIsFull(t *testing.T) {
	opt := small(t.TempDir(), newClock())
	opt.IndexMemory = 10_000 // for 1,000 keys
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	for round, want := range []float64{0.6, 1.2} {
		for i := range 300 {
			newThing(fmt.Sprint(round, "/", i), "v", 1).put(t, s)
		}
		testkit.Until(t, fmt.Sprint("the load is ", want), func() bool {
			return s.db.usable().buildFilter(nil) == nil && s.IndexLoad() == want
		})
	}
}
