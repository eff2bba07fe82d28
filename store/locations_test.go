package store

import (
	"errors"
	"fmt"
	"testing"
	"time"
	"unsafe"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestLocationsReturnTheLatestWrite(t *testing.T) { checkLatestWrite(t, 1000) }

func TestASlotHas32Bytes(t *testing.T) {
	if size := unsafe.Sizeof(slot{}); size != slotBytes {
		t.Errorf("%d bytes", size)
	}
}

// withoutPebble makes Pebble unusable while f runs.
func withoutPebble(s *Store, f func()) {
	ix := s.db.usable()
	setClosed := func(closed bool) {
		ix.mu.Lock()
		defer ix.mu.Unlock()
		ix.closed = closed
	}
	setClosed(true)
	defer setClosed(false)
	f()
}

// An object gets its slot when it is written, or at its first read if it has lost the slot.
func TestSmallHitsNeedNoIndex(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	read, unread, written := newThing("read", "v", 8<<10), newThing("unread", "v", 8<<10), newThing("written", "v", 8<<10)
	for _, o := range []thing{read, unread, written} {
		o.put(t, s)
	}
	for _, o := range []thing{read, unread} {
		s.db.usable().locations.forget(infoKey(nil, o.key().Hash()))
	}
	read.mustHave(t, s)
	withoutPebble(s, func() {
		for _, o := range []thing{read, written} {
			o.mustHave(t, s)
			o.mustReadSmall(t, s)
		}
		if _, ok := s.Info(unread.key()); ok {
			t.Error("the index still answers")
		}
	})
}

// TestLocationsFollowEveryChange reads twice after each change: through the index, and from the slot.
func TestLocationsFollowEveryChange(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	old, o := newThing("k", "old", 1000), newThing("k", "new", 2000)
	old.put(t, s)
	old.mustHave(t, s)
	o.put(t, s)
	for council := range 3 * maxCouncils {
		validated := time.Unix(int64(council)+1, 7).UTC()
		purgeIndex := object.PurgeIndex{Council: [16]byte{2, byte(council)}, Applied: 1<<(2*council%64) + 1}
		if err := s.Renew(o.key(), o.version(), validated, purgeIndex); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got, ok := s.Info(o.key()); !ok || got.Version != o.version() || !got.Validated.Equal(validated) || got.PurgeIndex != purgeIndex {
				t.Fatalf("%+v, %t after a renewal with %v", got, ok, purgeIndex)
			}
			for _, version := range []thing{o, old} { // the old chunk is still there for its readers
				if ok, err := version.checkChunk(s, 0); !ok || err != nil {
					t.Fatalf("%s: %t, %v", version.Object.Version, ok, err)
				}
			}
		}
	}
	if err := s.DropInfo(o.key(), o.version()); err != nil {
		t.Fatal(err)
	}
	if got, ok := s.Info(o.key()); ok {
		t.Errorf("%+v after it was dropped", got)
	}
	if _, err := s.Chunk(o.key(), object.Version{1}, 0); !errors.Is(err, ErrMiss) {
		t.Errorf("a version that was never stored: %v", err)
	}
}

// TestLocationsBeyondTheirMemory reads more objects than there are slots.
func TestLocationsBeyondTheirMemory(t *testing.T) {
	testkit.Slow(t)
	opt := small(t.TempDir(), newClock())
	opt.Capacity = 64 << 20
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	s.db.usable().locations = newLocations(0)
	var all []thing
	for i := range 3 * slotWays * len(locations{}.shards) / 2 {
		all = append(all, newThing(fmt.Sprint(i), "v", int64(1+i%50)))
		all[i].put(t, s)
	}
	for _, o := range append(all, all...) {
		o.mustHave(t, s)
	}
}

// A reader that has looked into the index before a change must not cache what it has found.
func TestLocationsRefuseOlderEntries(t *testing.T) {
	l, key := newLocations(0), infoKey(nil, object.Hash{1})
	_, since, _ := l.get(key)
	l.forget(chunkKey(nil, object.Hash{1}, object.Version{}, 0))
	l.put(key, &infoEntry{}, since)
	if _, _, ok := l.get(key); ok {
		t.Error("the entry is cached")
	}
}
