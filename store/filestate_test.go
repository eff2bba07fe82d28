package store

import (
	"errors"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/object"
)

// settleFile lets the chunk's file stay unchanged for settleTime. Both clocks pass: the store's, and the
// one from which the file system takes change times.
func settleFile(t *testing.T, c *Chunk, clock *clock) {
	t.Helper()
	c.Span(0, 1)
	clock.Advance(settleTime)
	c.Span(0, 1)
	probe := c.seg.path + ".probe"
	defer os.Remove(probe)
	for stat := (unix.Stat_t{}); stat.Ctim.Nano() <= c.seg.state.Load().stamp.changed.Nano(); {
		if err := errors.Join(os.WriteFile(probe, []byte{1}, 0o600), unix.Stat(probe, &stat)); err != nil {
			t.Fatal(err)
		}
	}
}

// overwrite fills a file with zeros in place, and sets its modification time back.
func overwrite(path string) error {
	before, err := os.Stat(path)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(make([]byte, before.Size()))
	return errors.Join(err, file.Close(), os.Chtimes(path, time.Time{}, before.ModTime()))
}

// fileChanges are what another program may do to a segment. damages says that the open file has other
// bytes afterwards.
var fileChanges = map[string]struct {
	do      func(path string) error
	damages bool
}{
	"overwritten": {overwrite, true},
	"truncated":   {func(path string) error { return os.Truncate(path, 1000) }, true},
	"truncated and written again": {func(path string) error {
		before, err := os.Stat(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, make([]byte, before.Size()), 0o600)
	}, true},
	"replaced": {func(path string) error {
		return errors.Join(os.WriteFile(path+".new", make([]byte, 2<<20), 0o600), os.Rename(path+".new", path))
	}, false},
	"given another mode": {func(path string) error { return os.Chmod(path, 0o640) }, false},
}

func TestSegmentChangedByAnotherProgram(t *testing.T) {
	for name, change := range fileChanges {
		for _, segment := range []string{"sealed", "active", "appended to afterwards"} {
			t.Run(name+", "+segment, func(t *testing.T) {
				clock := newClock()
				s := mustOpen(t, small(t.TempDir(), clock))
				t.Cleanup(func() { mustClose(t, s) })
				o := newThing("k", "v", 4*object.BlockBytes)
				o.put(t, s)
				if segment == "sealed" {
					s.writer.seal()
				}
				c := mustChunk(t, s, o, 0)
				lockPages(t, c)
				settleFile(t, c, clock)
				verify(t, c, 0, o.Size)
				sent := c.Span(0, object.BlockBytes)
				if sent.Length != object.BlockBytes || !c.IsIntact(sent) {
					t.Fatalf("%+v before the change", sent)
				}

				if err := change.do(c.seg.path); err != nil {
					t.Fatal(err)
				}
				if segment == "appended to afterwards" {
					newThing("next", "v", 100).put(t, s)
				}
				if next := c.Span(sent.Length, o.Size); next.Length != 0 {
					t.Errorf("%d bytes of the changed file may be sent unchecked", next.Length)
				}
				settleFile(t, c, clock)
				if next := c.Span(sent.Length, o.Size); next.Length != 0 {
					t.Errorf("%d bytes may be sent unchecked after the file has settled", next.Length)
				}
				if c.IsIntact(sent) == change.damages {
					t.Errorf("the bytes that were sent count as intact: %v", change.damages)
				}
				if _, err := c.ReadAt(make([]byte, o.Size), 0); errors.Is(err, ErrMiss) != change.damages {
					t.Errorf("a read: %v", err)
				}
				again := c.Span(0, o.Size)
				if (again.Length == 0) != change.damages {
					t.Errorf("%d bytes may be sent after the read", again.Length)
				}
				o.checkSpan(t, again, 0)
			})
		}
	}
}

// A second write may get the change time of the first one, so blocks that are read soon after a write do not
// count as verified.
func TestNoSpanUntilAFileHasSettled(t *testing.T) {
	clock := newClock()
	s := mustOpen(t, small(t.TempDir(), clock))
	t.Cleanup(func() { mustClose(t, s) })
	o := newThing("k", "v", object.BlockBytes)
	o.put(t, s)
	c := mustChunk(t, s, o, 0)
	lockPages(t, c)
	expectAfter := func(settle time.Duration) {
		t.Helper()
		c.Span(0, 1)
		clock.Advance(settle - 1)
		c.Span(0, 1)
		verify(t, c, 0, o.Size)
		clock.Advance(1)
		if at := c.Span(0, 1); at.Length != 0 {
			t.Errorf("a block that was read within %s of a write may be sent unchecked", settle)
		}
		verify(t, c, 0, o.Size)
		if at := c.Span(0, 1); at.Length != 1 {
			t.Errorf("a block that was read %s after a write must be copied", settle)
		}
	}
	if own, _ := c.seg.stamp(); own.changed.Nsec != 0 { // not on file systems with whole seconds
		expectAfter(settleAfterAppend)
		newThing("small", "v", 10).put(t, s)
		expectAfter(settleAfterAppend)
	}
	settleFile(t, c, clock)
	if err := os.Chmod(c.seg.path, 0o640); err != nil {
		t.Fatal(err)
	}
	expectAfter(settleTime)
}
