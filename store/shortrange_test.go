package store

import (
	"testing"

	"rookery/internal/object"
)

// hasShortRange reports whether ReadShortRange returns n bytes at from, and checks them.
func (o thing) hasShortRange(t *testing.T, s *Store, from, n int64) bool {
	t.Helper()
	got := s.ReadShortRange(o.key(), object.Range{Kind: object.FromTo, First: from, Last: from + n - 1}, acceptAll)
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
		{object.ChunkBytes - 1, 2, 0},
		{o.Size, 1, 0},
	} {
		reads = 0
		if has := o.hasShortRange(t, s, c.from, c.n); has != (c.reads == 1) || reads != c.reads {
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
