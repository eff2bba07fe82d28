package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/object"
)

func TestRangesOfVerifiedBlocksAreReadAlone(t *testing.T) {
	clock, disk := newClock(), &countingFS{FS: vfs.Default}
	opt := small(t.TempDir(), clock)
	opt.FS = disk
	s := mustOpen(t, opt)
	t.Cleanup(func() { mustClose(t, s) })
	o := newThing("k", "v", 5*object.BlockBytes)
	o.put(t, s)
	c := mustChunk(t, s, o, 0)
	lockPages(t, c)
	settleFile(t, c, clock)
	p := make([]byte, 1000)
	expect := func(what string, off, want int64) {
		t.Helper()
		disk.bytes.Store(0)
		if _, err := c.ReadAt(p, off); err != nil {
			t.Fatal(err)
		}
		if err := o.Check(p, off); err != nil || disk.bytes.Load() != want {
			t.Errorf("%s: %d bytes were read, want %d; %v", what, disk.bytes.Load(), want, err)
		}
	}
	expect("a new block", 10, object.BlockBytes)
	expect("a verified block", 5000, 1000)
	expect("a verified and a new block", object.BlockBytes-400, 400+object.BlockBytes)
	expect("two verified blocks", object.BlockBytes-400, 1000)
	clock.Advance(verifiedFor)
	expect("a block that was verified long ago", 5000, object.BlockBytes)
	expect("a block that was verified again", 5000, 1000)

	flip(t, c.seg.path, c.start+5500)
	if _, err := c.ReadAt(p, 5000); !errors.Is(err, ErrMiss) {
		t.Errorf("a range of a changed file: %v", err)
	}
}
