package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// TestIndexFormatIsPinned fails if the format is raised. Before that, consider users who go
// back to the previous release.
func TestIndexFormatIsPinned(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	if v := pebbleOf(s).FormatMajorVersion(); v != 24 {
		t.Errorf("a new index has format %d", v)
	}
}

// TestIndexOfANewerReleaseIsNotReplaced opens an index in a format that only another release
// can read, which must fail and change nothing. Then it opens the same index in this release's
// format.
func TestIndexOfANewerReleaseIsNotReplaced(t *testing.T) {
	disk, clock := vfs.NewMem(), newClock()
	opt := tiny(disk, "d", clock)
	s := mustOpen(t, opt)
	o := newThing("k", "v", 1000)
	o.put(t, s)
	id := s.DiskID()
	mustClose(t, s)
	for _, format := range []pebble.FormatMajorVersion{pebble.FormatNewest + 1, pebble.FormatMinSupported - 1} {
		markFormat(t, disk, format)
		opt.Metrics = metrics.NewSet()
		_, err := Open(opt)
		if foreign := new(IndexFormatError); !errors.As(err, &foreign) ||
			!strings.Contains(err.Error(), fmt.Sprintf("has format %d,", format)) ||
			!strings.Contains(err.Error(), fmt.Sprintf("to %d:", pebble.FormatNewest)) {
			t.Fatalf("format %d: %v", format, err)
		}
	}
	markFormat(t, disk, indexFormat)
	s = mustOpen(t, opt)
	defer mustClose(t, s)
	o.mustHave(t, s)
	if s.DiskID() != id {
		t.Error("it was begun anew")
	}
}

// markFormat writes another format into Pebble's marker.
func markFormat(t *testing.T, disk vfs.FS, format pebble.FormatMajorVersion) {
	t.Helper()
	m, _, err := atomicfs.LocateMarker(disk, "d/index", formatMarker)
	if err == nil {
		err = errors.Join(m.Move(fmt.Sprintf("%03d", format)), m.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}
