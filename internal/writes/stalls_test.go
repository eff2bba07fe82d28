package writes

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// slowDisk takes a time for each sync that a test can change.
type slowDisk struct {
	Disk
	takes *atomic.Int64
}

func (d slowDisk) Write(drop, set [][2][]byte) error {
	time.Sleep(time.Duration(d.takes.Load()))
	return d.Disk.Write(drop, set)
}

func (w *world) startWithSlowDisk(takes time.Duration) (writer *Writer, slowness *atomic.Int64) {
	slowness = new(atomic.Int64)
	slowness.Store(int64(takes))
	writer = w.startWith(func(ctx context.Context) (Disk, error) {
		disk, err := w.store.Durable(ctx, "writes")
		return slowDisk{disk, slowness}, err
	})
	synctest.Wait()
	return writer, slowness
}

func TestAWriteIsRefusedAfterASlowSync(t *testing.T) {
	for _, c := range []struct {
		sync, wantAfter time.Duration
		wantErr         error
	}{
		{sync: 1900 * time.Millisecond, wantAfter: 1900 * time.Millisecond},
		{sync: 2100 * time.Millisecond, wantAfter: 2 * time.Second, wantErr: object.ErrDiskStalled},
		{sync: time.Minute, wantAfter: 2 * time.Second, wantErr: object.ErrNotBegun},
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.relies = onlyIn("b")
			writer, slowness := w.startWithSlowDisk(c.sync)
			if _, err := writer.Write(t.Context(), req); !errors.Is(err, c.wantErr) || time.Since(w.began) != c.wantAfter {
				t.Errorf("%+v: got %v after %v", c, err, time.Since(w.began))
			}
			if slowness.Store(0); c.wantErr == nil {
				return
			}
			w.pass(2 * time.Minute)
			writer.Close()
			w.start()
			w.expectWithClaims("0s claim b", "15s drop") // S3 gets nothing, and no entry is left to purge
		})
	}
}

func TestRepeatedStallsCountUntilTheDiskRecovers(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		writer, slowness := w.startWithSlowDisk(20 * time.Second)
		for i, want := range []bool{false, true, true} {
			if _, err := writer.Write(t.Context(), req); !errors.Is(err, object.ErrNotBegun) || writer.HasSlowDisk() != want {
				t.Errorf("write %d got %v, and the disk counts as slow: %t; want %t", i, err, writer.HasSlowDisk(), want)
			}
		}
		if took := time.Since(w.began); took != longestSync {
			t.Errorf("three refusals took %v, want only the first to wait", took)
		}
		if w.pass(5 * time.Minute); !writer.HasSlowDisk() {
			t.Error("the disk counts as recovered because no write has come")
		}
		slowness.Store(int64(1200 * time.Millisecond))
		if w.pass(time.Minute); !writer.HasSlowDisk() {
			t.Error("the disk counts as recovered, although two syncs in a row take too long")
		}
		slowness.Store(0)
		if w.pass(30 * time.Second); writer.HasSlowDisk() {
			t.Error("the disk still counts as slow after its recovery")
		}
		w.expect()
	})
}
