package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
)

const twoChunks = object.ChunkBytes + 1000

func everyKey(t object.Tiers) func(object.Key) object.Tiers {
	return func(object.Key) object.Tiers { return t }
}

// openWithoutDisk returns a store with a hot set of 8 MiB, for objects of up to 2 MiB.
func openWithoutDisk(t *testing.T) *Store {
	opt := small(t.TempDir(), newClock())
	opt.HotBytes, opt.HotObjectBytes = 8<<20, 2<<20
	s := mustOpen(t, opt)
	s.UseTiers(everyKey(object.Tiers{NoDisk: true}))
	t.Cleanup(func() {
		if written := s.Stats().WrittenBytes; written != 0 {
			t.Errorf("%d bytes were written to the disk", written)
		}
		mustClose(t, s)
		if used := s.hot.used.Load(); used != 0 {
			t.Errorf("the empty hot set counts %d bytes", used)
		}
	})
	return s
}

func TestRecordsInMemory(t *testing.T) {
	s := openWithoutDisk(t)
	o := newThing("k", "v1", twoChunks)
	o.put(t, s)
	o.mustHave(t, s)
	if held, _ := checkHot(s, o); held {
		t.Error("records alone are a hot object")
	}
	putHot(s, o)
	if held, err := checkHot(s, o); !held || err != nil || s.Stats().HotBytes > twoChunks+16<<10 {
		t.Errorf("held %v, %v, in %d bytes", held, err, s.Stats().HotBytes)
	}
	s.DropHot(o.key())
	if held, _ := checkHot(s, o); held {
		t.Error("the dropped object is there")
	}
	o.mustHave(t, s)
	if records := slices.Collect(s.Records(t.Context())); len(records) != 3 || records[2].Chunk != InfoRecord {
		t.Errorf("records: %+v", records)
	}

	next := newThing("k", "v2", 1000)
	next.put(t, s)
	next.mustHave(t, s)
	if s.Has(o.key(), o.version(), 0) || s.Stats().HotBytes > 16<<10 {
		t.Errorf("the former version is kept: %d bytes", s.Stats().HotBytes)
	}
	tooLarge := newThing("large", "v", 2<<20+1)
	if err := s.PutChunk(tooLarge.key(), tooLarge.version(), tooLarge.Size, 0, o.purgeIndex(), tooLarge.chunk(0)); !errors.Is(err, ErrFull) {
		t.Errorf("a chunk of an object that is too large: %v", err)
	}
}

func TestInfoInMemory(t *testing.T) {
	s := openWithoutDisk(t)
	o, other := newThing("k", "v1", 1000), newThing("k", "v2", 1000)
	o.put(t, s)
	later := o.info().Validated.Add(time.Hour)
	for _, step := range []struct {
		what   string
		change func(object.Version) error
		want   time.Time
	}{
		{"extend", func(v object.Version) error { return s.Extend(o.key(), v, later) }, later},
		{"suspect", func(v object.Version) error { return s.Suspect(o.key(), v) }, time.Time{}},
		{"extend a suspect", func(v object.Version) error { return s.Extend(o.key(), v, later) }, time.Time{}},
		{"renew", func(v object.Version) error { return s.Renew(o.key(), v, later, o.purgeIndex()) }, later},
	} {
		if err := step.change(other.version()); !errors.Is(err, ErrMiss) {
			t.Errorf("%s, another version: %v", step.what, err)
		}
		err := step.change(o.version())
		if info, _ := s.Info(o.key()); err != nil || !info.Validated.Equal(step.want) {
			t.Errorf("%s: %v, validated %v", step.what, err, info.Validated)
		}
	}
	for _, drop := range []thing{other, o} {
		err := s.DropInfo(o.key(), drop.version())
		if _, ok := s.Info(o.key()); err != nil || ok == (drop == o) {
			t.Errorf("drop %s: %v, found %v", drop.Object.Version, err, ok)
		}
	}
}

func TestLentBodiesStayCounted(t *testing.T) {
	s := openWithoutDisk(t)
	o := newThing("k", "v1", twoChunks)
	o.put(t, s)
	putHot(s, o)
	hot, _ := s.Hot(o.key())
	lender := hot.Lend()
	chunk, err := s.Chunk(o.key(), o.version(), 1)
	if err != nil {
		t.Fatal(err)
	}
	s.UseTiers(nil)
	for _, release := range []func(){lender.Release, func() { chunk.Close() }} {
		if stats := s.Stats(); stats.HotEntries != 0 || stats.HotBytes < twoChunks {
			t.Errorf("with a reader: %d entries, %d bytes", stats.HotEntries, stats.HotBytes)
		}
		release()
	}
	if hot.Lend() != nil || s.Stats().HotBytes != 0 {
		t.Errorf("without readers: %d bytes", s.Stats().HotBytes)
	}
}

func TestRecordsInMemoryStayWithinTheLimit(t *testing.T) {
	s := openWithoutDisk(t)
	var users sync.WaitGroup
	for seed := range uint64(4) {
		users.Go(func() {
			random := rand.New(rand.NewPCG(seed, 1))
			for range scaled(150, 30) {
				n := random.Int64N(24)
				o := newThing(fmt.Sprint(n), fmt.Sprint(random.IntN(2)), n*n*2500+1)
				info := o.info()
				_ = s.PutInfo(o.key(), &info) // each record may be refused
				_ = s.PutChunk(o.key(), o.version(), o.Size, 0, o.purgeIndex(), o.chunk(0))
				if random.IntN(2) == 0 {
					putHot(s, o)
				} else {
					s.DropHot(o.key())
				}
				if _, err := o.checkChunk(s, 0); err != nil || s.hot.used.Load() > s.hot.max {
					t.Errorf("%v, with %d bytes in use", err, s.hot.used.Load())
				}
			}
		})
	}
	users.Wait()
	if s.counts.hotEvicted.Get() == 0 {
		t.Error("the hot set was never full")
	}
}

func TestRecordsFromBeforeTheDiskWasRemoved(t *testing.T) {
	opt := small(t.TempDir(), newClock())
	opt.ReinsertShare = 1
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	read, unread := newThing("read", "v", 1000), newThing("unread", "v", 1000)
	for _, o := range []thing{read, unread} {
		o.put(t, s)
		putHot(s, o)
	}
	s.UseTiers(everyKey(object.Tiers{NoDisk: true}))
	_, hasInfo := s.Info(read.key())
	hasChunk, _ := read.checkChunk(s, 0)
	isHot, _ := checkHot(s, read)
	hit := s.ReadSmall(unread.key(), false, func(*Hit) bool { return true })
	if records := slices.Collect(s.Records(t.Context())); hasInfo || hasChunk || isHot || hit != nil || len(records) > 0 {
		t.Errorf("info %v, chunk %v, hot %v, hit %v, records %v", hasInfo, hasChunk, isHot, hit != nil, records)
	}
	s.UseTiers(nil)
	if _, ok := s.Info(read.key()); ok {
		t.Error("an info has returned, although the node may have seen a newer one")
	}
	unread.mustHave(t, s)
}

func TestRecordsOfAKeyWithoutTheDiskAreNotCopiedForward(t *testing.T) {
	for _, noDisk := range []bool{false, true} {
		opt := small(t.TempDir(), newClock())
		opt.ReinsertShare = 1
		s := mustOpen(t, opt)
		o := newThing("popular", "v", 1000)
		o.put(t, s)
		age(s)
		for range 10 {
			o.mustHave(t, s)
		}
		newThing("filler", "v", 3*object.ChunkBytes).put(t, s)
		s.UseTiers(everyKey(object.Tiers{NoDisk: noDisk}))
		s.reclaimer.mu.Lock()
		s.reclaimer.retireAll(s.db.usable(), s.reclaimer.survey(s.segments.sorted()[0]))
		s.reclaimer.mu.Unlock()
		if copied := s.Stats().ReinsertedBytes; (copied == 0) != noDisk {
			t.Errorf("without the disk %v: %d bytes were copied", noDisk, copied)
		}
		mustClose(t, s)
	}
}

func TestHotSetTooSmallForItsObjects(t *testing.T) {
	opt := small(t.TempDir(), newClock())
	opt.HotObjectBytes = opt.HotBytes / 2
	if s, err := Open(opt); err == nil {
		mustClose(t, s)
		t.Error("no error")
	}
}
