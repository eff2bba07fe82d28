package store

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"go.uber.org/goleak"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// scaled returns a test's full amount of work, or the smaller one under the race detector. That turns on Pebble's own
// checks and makes sync.Pool drop buffers, so the store is about ten times as slow.
func scaled[T any](full, underRace T) T {
	if raceDetector {
		return underRace
	}
	return full
}

// clock is a clock that only the test moves.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *clock { return &clock{now: time.Unix(1_700_000_000, 0).UTC()} }

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *clock) Advance(d time.Duration) {
	c.mu.Lock()
	c.now = c.now.Add(d)
	c.mu.Unlock()
}

// small are options for a store of little segments whose maintenance loop never runs by
// itself: a test calls tick.
func small(dir string, c *clock) Options {
	return Options{
		Dir: dir, Capacity: 16 << 20, SegmentBytes: 2 << 20, IndexMemory: 512 << 10, HotBytes: 1 << 20,
		Now: c.Now, Metrics: metrics.NewSet(), ticks: make(chan time.Time),
	}
}

func mustOpen(t *testing.T, opt Options) *Store {
	t.Helper()
	s, err := Open(opt)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustClose(t *testing.T, s *Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// runInBubble runs a subtest in a synctest bubble.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// pebbleOf returns the database of a store's open index.
func pebbleOf(s *Store) pebbleEngine { return s.db.index.Load().db.(pebbleEngine) }

// flushEngine makes Pebble write and sync its tables.
func flushEngine(db engine) error { return db.(pebbleEngine).Flush() }

// thing is an object whose bytes and info describe themselves.
type thing struct{ pattern.Object }

func newThing(name, version string, size int64) thing {
	return thing{pattern.Object{Bucket: "b", Key: name, Version: version, Size: size}}
}

func (o thing) key() object.Key { return object.Key{Bucket: o.Bucket, Name: o.Key} }
func (o thing) etag() string    { return fmt.Sprintf("%q", o.Object.Version) }

func (o thing) version() object.Version { return object.VersionOf(o.etag(), o.Size) }

func (o thing) purgeIndex() object.PurgeIndex {
	return object.PurgeIndex{Council: [16]byte{1}, Applied: uint64(o.Size)}
}

func (o thing) info() object.Info {
	return object.Info{
		Version: o.version(), Size: o.Size, ETag: o.etag(), LastModified: time.Unix(1_600_000_000, 0).UTC(),
		Header:     []object.Field{{Name: "Content-Type", Value: "text/" + o.Object.Version}},
		PurgeIndex: o.purgeIndex(), Validated: time.Unix(1_700_000_000, 0).UTC(),
	}
}

func (o thing) chunk(n int64) []byte {
	from := n * object.ChunkBytes
	return o.Bytes(from, from+int64(object.ChunkLen(o.Size, n)))
}

// put stores the info and every chunk.
func (o thing) put(t *testing.T, s *Store) {
	t.Helper()
	info := o.info()
	if err := s.PutInfo(o.key(), &info); err != nil {
		t.Fatal(err)
	}
	for n := range object.Chunks(o.Size) {
		if err := s.PutChunk(o.key(), o.version(), o.Size, n, o.purgeIndex(), o.chunk(n)); err != nil {
			t.Fatal(err)
		}
	}
}

// putWhenIdle waits for Pebble's flushes, compactions and deletions, and then calls put. Tests that count what a small
// store keeps need it: on a busy machine that work falls behind, and its files take the room of several segments.
// The store must have been opened in a synctest bubble.
func (o thing) putWhenIdle(t *testing.T, s *Store) {
	t.Helper()
	synctest.Wait()
	o.put(t, s)
}

// checkChunk reads chunk n and checks every byte. It reports whether it was
// there; wrong bytes are an error.
func (o thing) checkChunk(s *Store, n int64) (bool, error) {
	return o.compareChunk(s, n, o.chunk(n))
}

// compareChunk is checkChunk for who has the chunk's bytes at hand.
func (o thing) compareChunk(s *Store, n int64, want []byte) (bool, error) {
	c, err := s.Chunk(o.key(), o.version(), n)
	if errors.Is(err, ErrMiss) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("not a miss: %w", err)
	}
	defer c.Close()
	if c.PurgeIndex() != o.purgeIndex() || c.Size() != o.Size || c.Len() != object.ChunkLen(o.Size, n) {
		return false, fmt.Errorf("chunk %d of %s has another's size or purge index", n, o.Key)
	}
	p := make([]byte, c.Len())
	got, err := c.ReadAt(p, 0)
	if !bytes.Equal(p[:got], want[:got]) {
		return false, o.Check(p[:got], n*object.ChunkBytes)
	}
	if err != nil && !errors.Is(err, ErrMiss) {
		return false, fmt.Errorf("not a miss: %w", err)
	}
	return err == nil, nil
}

// mustHave checks that all of the object is there and right.
func (o thing) mustHave(t *testing.T, s *Store) {
	t.Helper()
	info, ok := s.Info(o.key())
	if !ok || info.ETag != o.etag() || info.Size != o.Size || info.PurgeIndex != o.purgeIndex() ||
		info.Get("Content-Type") != "text/"+o.Object.Version {
		t.Fatalf("info of %s: %v %+v", o.Key, ok, info)
	}
	for n := range object.Chunks(o.Size) {
		if held, err := o.checkChunk(s, n); !held || err != nil {
			t.Fatalf("chunk %d of %s: held %v, %v", n, o.Key, held, err)
		}
	}
}

// age lets so many requests pass that the next read of a stored record is not part of the request that stored it.
func age(s *Store) { s.reader.popularity.clock.Add(s.opt.Capacity / 1000) }

// evictFirst evicts the segment with the lowest id, whatever the policy would choose.
func evictFirst(t *testing.T, s *Store) {
	t.Helper()
	v := s.reclaimer.survey(s.segments.sorted()[0])
	s.reclaimer.retireAll(s.db.usable(), v)
	testkit.Must(t, s.segments.evict(v.segment))
}

// update writes one index entry, and does not change the tail.
func (ix *index) update(key, value []byte) error { return ix.set([]indexEntry{{key, value}}, nil) }
