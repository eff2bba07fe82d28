package store

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestReadAheadRequestsOnlyTheObjectsPagesAndDistrustsThem(t *testing.T) {
	clock := newClock()
	opt := small(t.TempDir(), clock)
	opt.Capacity, opt.SegmentBytes = 64<<20, 8<<20
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	wanted, other := newThing("wanted", "v", 3<<20), newThing("other", "v", 3<<20)
	var chunks []*Chunk
	for n := range int64(6) {
		o := []thing{wanted, other}[n%2]
		testkit.Must(t, s.PutChunk(o.key(), o.version(), o.Size, n/2, o.purgeIndex(), o.chunk(n/2)))
		c, err := s.Chunk(o.key(), o.version(), n/2)
		testkit.Must(t, err)
		defer c.Close()
		chunks = append(chunks, c)
	}
	first, seg := chunks[0], chunks[0].seg
	testkit.Until(t, "the kernel may send the first chunk", func() bool {
		clock.Advance(time.Second)
		_, err := first.ReadAt(make([]byte, object.ChunkBytes), 0)
		return err == nil && first.Span(0, 1).Length > 0
	})
	testkit.Must(t, seg.file.Sync())
	testkit.Must(t, unix.Fadvise(int(seg.file.Fd()), 0, 0, unix.FADV_DONTNEED))
	for _, c := range chunks {
		if !seg.lacksPage(c.start + object.ChunkBytes/2) {
			t.Skip("this file system keeps its pages")
		}
	}
	seg.volume.readAhead.Store(4 << 20)
	s.ReadAhead(wanted.key(), wanted.version(), 0, 2<<20)
	for n, c := range chunks {
		if n == 0 || n == 2 {
			testkit.Until(t, "a requested chunk is read", func() bool { return inPageCache(seg.file.Fd(), c.start, object.ChunkBytes) })
		} else if !seg.lacksPage(c.start + object.ChunkBytes/2) {
			t.Errorf("record %d is in the page cache, want only 0 and 2", n)
		}
	}
	if got := first.Span(0, object.ChunkBytes).Length; got != 0 {
		t.Errorf("the kernel may send %d bytes that have come from the disk unverified, want none", got)
	}
}

func TestOnlyLongRunsOfChunksAreLeftToTheKernel(t *testing.T) {
	opt := small(t.TempDir(), newClock())
	opt.Capacity, opt.SegmentBytes = 256<<20, 32<<20
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	o, other := newThing("wanted", "v", 11<<20), newThing("other", "v", 2<<20)
	for n := range int64(11) {
		testkit.Must(t, s.PutChunk(o.key(), o.version(), o.Size, n, o.purgeIndex(), o.chunk(n)))
		if n == 0 {
			other.put(t, s)
		}
	}
	for _, c := range []struct {
		chunk, readAhead int64
		want             bool
	}{{0, 128 << 10, false}, {1, 128 << 10, true}, {1, 4 << 20, false}, {3, 128 << 10, false}} {
		if got := s.reader.isUnmixed(o.key().Hash(), o.version(), c.chunk<<20, c.readAhead); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
