package store

import (
	"fmt"
	"testing"

	"rookery/internal/object"
)

// hasShortRange reports whether ReadShortRange returns n bytes at from, and checks them.
func (o thing) hasShortRange(t *testing.T, s *Store, from, n int64) bool {
	t.Helper()
	got := s.ReadShortRange(o.key(), object.Range{Kind: object.FromTo, First: from, Last: from + n - 1}, false, acceptAll)
	if got == nil {
		return false
	}
	defer got.Release()
	if err := o.Check(got.Body, from); err != nil || got.Offset != from || int64(len(got.Body)) != n ||
		got.PurgeIndex != o.purgeIndex() || got.Info.ETag != o.etag() {
		t.Errorf("%d bytes at %d, want %d at %d; %+v, %v", len(got.Body), got.Offset, n, from, got.Info, err)
	}
	return true
}

func TestShortRanges(t *testing.T) {
	opt, reads := small(t.TempDir(), newClock()), 0
	opt.OnRead = func(uint64, int, bool) { reads++ }
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	o := newThing("k", "v", 2*object.ChunkBytes+500)
	o.put(t, s)
	s.Info(o.key())
	if _, err := o.checkChunk(s, 0); err != nil || o.hasShortRange(t, s, 0, 100) {
		t.Errorf("a range before a chunk that nobody has read; %v", err)
	}
	o.mustHave(t, s)
	for _, c := range []struct {
		from, n int64
		reads   int
	}{
		{0, 1, 1},
		{object.BlockBytes - 7, shortRangeBytes, 1},
		{2*object.ChunkBytes - 100, 100, 1},
		{o.Size - 500, 500, 1},
		{5, shortRangeBytes + 1, 0},
		{object.ChunkBytes - 1, 2, 2},
		{2*object.ChunkBytes - 9000, 9500, 2},
		{o.Size, 1, 0},
	} {
		reads = 0
		if has := o.hasShortRange(t, s, c.from, c.n); has != (c.reads > 0) || reads != c.reads {
			t.Errorf("%d bytes at %d: %t, and %d reads were counted", c.n, c.from, has, reads)
		}
	}
	path, offset, head := positionOf(t, s, chunkKey(nil, o.key().Hash(), o.version(), 0), o.key())
	flip(t, path, offset+head+50)
	if o.hasShortRange(t, s, 0, 100) || s.Stats().CorruptRecords != 1 || s.Has(o.key(), o.version(), 0) {
		t.Error("a damaged chunk was returned, not counted, or kept")
	}
	if err := s.DropInfo(o.key(), o.version()); err != nil || o.hasShortRange(t, s, o.Size-1, 1) {
		t.Errorf("a range of a dropped info; %v", err)
	}
}

// A purge may cover one of two chunks, and a hit has only one purge index.
func TestShortRangeNeedsOnePurgeIndex(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	for older := range int64(2) {
		o := newThing(fmt.Sprint("k", older), "v", object.ChunkBytes+500)
		if err := s.PutInfo(o.key(), new(o.info())); err != nil {
			t.Fatal(err)
		}
		s.Info(o.key())
		for n := range int64(2) {
			index := o.purgeIndex()
			if n == older {
				index.Applied--
			}
			if err := s.PutChunk(o.key(), o.version(), o.Size, n, index, o.chunk(n)); err != nil {
				t.Fatal(err)
			}
			chunk, err := s.Chunk(o.key(), o.version(), n)
			if err != nil {
				t.Fatal(err)
			}
			chunk.Close()
		}
		if !o.hasShortRange(t, s, (1-older)*object.ChunkBytes, 100) {
			t.Errorf("chunk %d is older: got no range of the other chunk", older)
		}
		if o.hasShortRange(t, s, object.ChunkBytes-1, 2) {
			t.Errorf("chunk %d is older: got a range across both chunks, want none", older)
		}
	}
}
