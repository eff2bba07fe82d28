package store

import (
	"errors"
	"maps"
	"testing"

	"rookery/internal/object"
)

const blockBytes = object.BlockBytes

func (o thing) putBlocks(s *Store, from, to int64) error {
	return s.PutBlocks(o.key(), o.version(), o.Size, from, o.purgeIndex(), o.Bytes(from, to))
}

// mustHaveBlockRuns checks which block runs a chunk has, and all their bytes.
func (o thing) mustHaveBlockRuns(t *testing.T, s *Store, chunk int64, want map[int64]int64) {
	t.Helper()
	if got := maps.Collect(s.BlockRuns(o.key(), o.version(), o.Size, chunk)); !maps.Equal(got, want) {
		t.Fatalf("chunk %d has the runs %v, want %v", chunk, got, want)
	}
	for from, to := range want {
		c, err := s.BlockRun(o.key(), o.version(), from)
		if err != nil {
			t.Fatal(err)
		}
		p := make([]byte, c.Len())
		_, err = c.ReadAt(p, 0)
		if err := errors.Join(err, o.Check(p, from), c.Close()); err != nil || int64(len(p)) != to-from || c.PurgeIndex() != o.purgeIndex() {
			t.Errorf("the run at %d has %d bytes and the purge index %v: %v", from, len(p), c.PurgeIndex(), err)
		}
	}
}

func TestBlockRunsSurviveARestart(t *testing.T) {
	opt := small(t.TempDir(), newClock())
	s := mustOpen(t, opt)
	o := newThing("k", "1", object.ChunkBytes+3*blockBytes+5)
	first := map[int64]int64{0: blockBytes, 3 * blockBytes: 9 * blockBytes, 15 * blockBytes: object.ChunkBytes}
	last := map[int64]int64{18 * blockBytes: o.Size}
	for _, blockRuns := range []map[int64]int64{first, last} {
		for from, to := range blockRuns {
			if err := o.putBlocks(s, from, to); err != nil {
				t.Fatal(err)
			}
		}
	}
	mustClose(t, s)
	s = mustOpen(t, small(opt.Dir, newClock()))
	defer mustClose(t, s)
	o.mustHaveBlockRuns(t, s, 0, first)
	o.mustHaveBlockRuns(t, s, 1, last)
	newThing("k", "2", o.Size).mustHaveBlockRuns(t, s, 0, nil)
	if _, err := s.Chunk(o.key(), o.version(), 0); s.Has(o.key(), o.version(), 0) || !errors.Is(err, ErrMiss) {
		t.Errorf("a run counts as its chunk: %v", err)
	}
	listed := make(map[int64]int64)
	for r := range s.Records(t.Context()) {
		if listed[r.From] = r.To; r.Chunk != object.ChunkOf(r.From) {
			t.Errorf("%+v names another chunk", r)
		}
	}
	if maps.Copy(first, last); !maps.Equal(listed, first) {
		t.Errorf("Records lists %v, want %v", listed, first)
	}
}

func TestPutBlocksTakesWholeBlocksOfOneChunk(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	o := newThing("k", "1", 2*object.ChunkBytes+7)
	for _, r := range [][2]int64{
		{0, 0}, {1, blockBytes + 1}, {0, blockBytes - 1}, {15 * blockBytes, 17 * blockBytes}, {0, 2 * object.ChunkBytes},
	} {
		if o.putBlocks(s, r[0], r[1]) == nil {
			t.Errorf("the bytes %v were stored", r)
		}
	}
	for chunk := range object.Chunks(o.Size) {
		from := chunk * object.ChunkBytes
		if err := o.putBlocks(s, from, object.ChunkEnd(from, o.Size)); err != nil {
			t.Fatal(err)
		}
		if held, err := o.checkChunk(s, chunk); !held || err != nil {
			t.Errorf("all blocks of chunk %d are not stored as the chunk: %v", chunk, err)
		}
	}
}

// The formats of index entries are on disks.
func TestPartialInfoHasItsOwnEntryFormat(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	o := newThing("k", "1", 10)
	for _, partial := range []bool{true, false} {
		info := o.info()
		info.Partial = partial
		if err := errors.Join(s.PutInfo(o.key(), &info), s.Renew(o.key(), o.version(), info.Validated, info.PurgeIndex)); err != nil {
			t.Fatal(err)
		}
		entry, err := s.db.usable().get(nil, infoKey(nil, o.key().Hash()))
		if got, ok := s.Info(o.key()); err != nil || !ok || got.Partial != partial || entry[0] > 2 != partial {
			t.Errorf("partial %v: the entry %x has the info %+v: %v", partial, entry, got, err)
		}
	}
}
