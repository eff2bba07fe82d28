package store

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func acceptAll(*Hit) bool { return true }

// mustReadSmall checks that ReadSmall returns the object's info and bytes.
func (o thing) mustReadSmall(t *testing.T, s *Store) {
	t.Helper()
	got := s.ReadSmall(o.key(), false, acceptAll)
	if got == nil {
		t.Fatalf("%s of %d bytes cannot be read at once", o.Key, o.Size)
	}
	defer got.Release()
	if !reflect.DeepEqual(got.Info, o.info()) || got.PurgeIndex != o.purgeIndex() || !bytes.Equal(got.Body, o.chunk(0)) {
		t.Fatalf("%s: %+v, %v, %d bytes", o.Key, got.Info, got.PurgeIndex, len(got.Body))
	}
}

func (o thing) putInfo(t *testing.T, s *Store) {
	t.Helper()
	if err := s.PutInfo(o.key(), new(o.info())); err != nil {
		t.Error(err)
	}
}

func (o thing) putBody(t *testing.T, s *Store) {
	t.Helper()
	if err := s.PutChunk(o.key(), o.version(), o.Size, 0, o.purgeIndex(), o.chunk(0)); err != nil {
		t.Error(err)
	}
}

// countingFS counts the reads of segments that were created through it, and their bytes.
type countingFS struct {
	vfs.FS
	reads, bytes atomic.Int64
	hidesFd      bool // so that no read bypasses ReadAt
}

func (f *countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, segmentSuffix) {
		return file, err
	}
	return countingFile{file, f}, nil
}

type countingFile struct {
	vfs.File
	disk *countingFS
}

func (f countingFile) Fd() uintptr {
	if f.disk.hidesFd {
		return vfs.InvalidFd
	}
	return f.File.Fd()
}

func (f countingFile) ReadAt(p []byte, off int64) (int, error) {
	f.disk.reads.Add(1)
	f.disk.bytes.Add(int64(len(p)))
	return f.File.ReadAt(p, off)
}

// The writers' records are interleaved, and some objects do not fit into the segment of their info.
func TestSmallObjectsTakeOneRead(t *testing.T) {
	opt, disk := small(t.TempDir(), newClock()), &countingFS{FS: vfs.Default, hidesFd: true}
	opt.FS, opt.SegmentBytes = disk, 512<<10
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	var all []thing
	for i := range 4 {
		for _, size := range []int64{1, 7, 8 << 10, hitClassBytes - 300, object.BlockBytes + 1, HotMax} {
			o := newThing(fmt.Sprint(strings.Repeat("k", 300*i), size), "v", size)
			o.putInfo(t, s)
			all = append(all, o)
		}
	}
	var writers sync.WaitGroup
	for _, o := range all {
		writers.Go(func() { o.putBody(t, s) })
	}
	writers.Wait()
	for _, o := range all {
		disk.reads.Store(0)
		o.mustReadSmall(t, s)
		if n := disk.reads.Load(); n != 1 {
			t.Errorf("%d reads for %d bytes", n, o.Size)
		}
	}
}

func TestReadSmallFollowsEveryChange(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	old, o := newThing("k", "old", 1000), newThing("k", "new", 1000)
	mustRefuse := func(what string) {
		t.Helper()
		if got := s.ReadSmall(o.key(), false, acceptAll); got != nil {
			t.Fatalf("%s: %+v", what, got.Info)
		}
	}
	old.put(t, s)
	o.putInfo(t, s)
	mustRefuse("an info without bytes")
	old.putBody(t, s)
	mustRefuse("the bytes of another version")
	o.putBody(t, s)
	o.mustReadSmall(t, s)

	validated, purgeIndex := time.Unix(1_800_000_000, 7).UTC(), object.PurgeIndex{Council: [16]byte{1}, Applied: 5000}
	if err := s.Renew(o.key(), o.version(), validated, purgeIndex); err != nil {
		t.Fatal(err)
	}
	check := func(what string) {
		t.Helper()
		if got := s.ReadSmall(o.key(), false, acceptAll); got == nil || !got.Info.Validated.Equal(validated) ||
			got.Info.PurgeIndex != purgeIndex || got.PurgeIndex != o.purgeIndex() {
			t.Fatalf("%s: %+v", what, got)
		}
	}
	check("after a renewal")
	newThing("between", "v", nearBytes).put(t, s)
	o.putBody(t, s)
	check("after the info was written again")
	s.db.usable().locations.forget(infoKey(nil, o.key().Hash()))
	if got, ok := s.Info(o.key()); !ok || !got.Validated.Equal(validated) || got.PurgeIndex != purgeIndex {
		t.Errorf("the index has %+v", got)
	}

	if err := s.DropInfo(o.key(), o.version()); err != nil {
		t.Fatal(err)
	}
	newThing("between", "v", nearBytes).put(t, s)
	o.putBody(t, s)
	mustRefuse("a dropped info")
}

func TestReadSmallChecksEveryByte(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	o := newThing("k", "v", 100)
	o.put(t, s)
	seg := s.writer.active().seg
	for off := range seg.size.Load() {
		flip(t, seg.path, off)
		if s.ReadSmall(o.key(), false, acceptAll) != nil {
			t.Errorf("byte %d is wrong, and the object was returned", off)
		}
		flip(t, seg.path, off)
	}
	o.mustReadSmall(t, s)
	if err := os.Truncate(seg.path, seg.size.Load()-1); err != nil {
		t.Fatal(err)
	}
	if s.ReadSmall(o.key(), false, acceptAll) != nil {
		t.Error("a truncated object was returned")
	}
}

// A slot has only a part of the key's hash, so it may be that of another key.
func TestReadSmallComparesTheKey(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	o, other := newThing("a", "v", 100), newThing("b", "v", 100)
	o.put(t, s)
	l := s.db.usable().locations
	at, _, _ := l.get(infoKey(nil, o.key().Hash()))
	l.set(infoKey(nil, other.key().Hash()), &at.info)
	l.set(chunkKey(nil, other.key().Hash(), other.version(), 0), &infoEntry{location: at.chunk})
	if s.ReadSmall(other.key(), false, acceptAll) != nil {
		t.Error("another key's object was returned")
	}
}

func TestOnlyAcceptedSmallReadsCount(t *testing.T) {
	opt := small(t.TempDir(), newClock())
	var reads []string
	opt.OnRead = func(hash uint64, bytes int, stored bool) { reads = append(reads, fmt.Sprint(hash, bytes, stored)) }
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	o := newThing("k", "v", 1001)
	o.put(t, s)
	reads = nil
	if s.ReadSmall(o.key(), false, func(*Hit) bool { return false }) != nil || reads != nil {
		t.Errorf("a refused object was returned or counted: %v", reads)
	}
	o.mustReadSmall(t, s)
	o.mustHave(t, s)
	if len(reads) != 2 || reads[0] != reads[1] {
		t.Errorf("ReadSmall and Chunk have counted %v", reads)
	}
}

func TestCopiedSmallObjectsTakeOneRead(t *testing.T) {
	opt := tiny(nil, t.TempDir(), newClock())
	opt.ReinsertShare = 0.5
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	popular := newThing("popular", "v", 5000)
	popular.put(t, s)
	first, _, _ := positionOf(t, s, infoKey(nil, popular.key().Hash()), popular.key())
	for i := range 10 {
		popular.mustReadSmall(t, s)
		newThing(fmt.Sprint(i), "v", 20_000).put(t, s)
	}
	s.reclaimer.retireAll(s.db.usable(), s.reclaimer.survey(s.segments.sorted()[0]))
	if now, _, _ := positionOf(t, s, infoKey(nil, popular.key().Hash()), popular.key()); now == first {
		t.Fatal("the object was not copied")
	}
	withoutPebble(s, func() { popular.mustReadSmall(t, s) })
}

func TestOpenSmallLeavesOnlyVerifiedBytesInTheFile(t *testing.T) {
	clock := newClock()
	s := mustOpen(t, small(t.TempDir(), clock))
	t.Cleanup(func() { mustClose(t, s) })
	o := newThing("k", "v", 2*object.BlockBytes+100)
	o.put(t, s)
	c := mustChunk(t, s, o, 0)
	lockPages(t, c)
	settleFile(t, c, clock)
	expect := func(when, want string) {
		t.Helper()
		got, hit := "nothing", s.ReadSmall(o.key(), true, acceptAll)
		if hit != nil {
			defer hit.Release()
			if got = "bytes"; hit.File != nil {
				got = "a file"
				o.checkSpan(t, hit.File.Span(0, o.Size), 0)
			} else if !bytes.Equal(hit.Body, o.chunk(0)) {
				got = "wrong bytes"
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", when, got, want)
		}
	}
	expect("at first", "bytes")
	expect("after a verification", "a file")
	clock.Advance(verifiedFor)
	expect("long after it", "bytes")
	expect("after another one", "a file")
	flip(t, c.seg.path, c.start+o.Size-1)
	expect("after a change", "nothing")
}

func TestLacksInfo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := small(t.TempDir(), newClock())
		opt.Background = true
		s := mustOpen(t, opt)
		defer mustClose(t, s)
		testkit.Until(t, "the filter is built", func() bool { return s.LacksInfo(newThing("none", "v", 1).key()) })
		for i := range 1000 {
			o := newThing(fmt.Sprint(i), "v", 1)
			if o.putInfo(t, s); s.LacksInfo(o.key()) {
				t.Fatalf("info %d is lacking right after it was stored", i)
			}
		}
	})
}
