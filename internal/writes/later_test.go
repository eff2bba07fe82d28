package writes

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
)

// TestUnclearWriteIsPurgedAgain has S3 give no response. It may do what was asked some time later.
func TestUnclearWriteIsPurgedAgain(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.s3 = func() error { return &object.OriginError{Status: 504} }
		if _, err := w.start().Write(t.Context(), req); err == nil {
			t.Error("no error")
		}
		w.pass(40 * time.Minute)
		w.expect("0s S3 k", "0s"+purged, "1m0s"+purged, "5m0s"+purged, "15m0s"+purged)
	})
}

// TestObjectIsPendingUntilItsPurgeIsApplied answers a write before its purge is complete.
func TestObjectIsPendingUntilItsPurgeIsApplied(t *testing.T) {
	for _, first := range []outcome{incomplete, failed} {
		bubble(t, func(t *testing.T, w *world) {
			w.s3 = func() error { w.setOutcome(first); return nil }
			if _, err := w.start().Write(t.Context(), req); !errors.Is(err, object.ErrPurgePending) {
				t.Errorf("got %v, want ErrPurgePending", err)
			}
			w.expectPending(true)
			for _, next := range []outcome{first, excused, applied} {
				w.setOutcome(next)
				w.pass(retryEvery)
				w.expectPending(next != applied)
			}
			w.pass(20 * time.Minute)
			w.expect("0s S3 k", "0s"+purged, "5s"+again, "10s"+again, "15s"+again)
		})
	}
}

// TestPendingWriteOutlivesARestart checks the time before the journal is read, too.
func TestPendingWriteOutlivesARestart(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.setOutcome(covered)
		first := w.start()
		if _, err := first.Write(t.Context(), req); err != nil {
			t.Error(err)
		}
		first.Close()
		readable := make(chan struct{})
		w.startWith(func(ctx context.Context) (Disk, error) {
			<-readable
			return w.store.Durable(ctx, "writes")
		})
		w.expectPending(true)
		close(readable)
		w.pass(retryEvery)
		w.expectPending(true)
		if w.state.IsPending(object.Key{Bucket: "b", Name: "other"}) {
			t.Error("an object that was not written is pending")
		}
		w.setOutcome(applied)
		w.pass(retryEvery)
		w.expectPending(false)
	})
}

// TestWriteOfAKilledProcessIsPurged ends a process while S3 has its request, by starting another one on its disk.
// S3 may do the write after the first purge.
func TestWriteOfAKilledProcessIsPurged(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		sent, over := make(chan struct{}), make(chan struct{})
		w.s3 = func() error { close(sent); <-over; return &object.OriginError{Status: 400} }
		first := w.start()
		var done sync.WaitGroup
		done.Go(func() { _, _ = first.Write(t.Context(), req) })
		<-sent
		first.Close()
		second := w.start()
		w.pass(20 * time.Minute)
		w.expect("0s S3 k", "0s"+purged, "1m0s"+purged, "5m0s"+purged, "15m0s"+purged)
		close(over)
		done.Wait()
		second.Close()
		w.start()
		w.expect()
	})
}

// TestStoredEntries starts on the journal of 0.2.0, and on one that cannot be decoded.
func TestStoredEntries(t *testing.T) {
	for stored, event := range map[string]string{
		`[{"ID":"write-A","Scopes":[{"Kind":1,"Bucket":"b","Name":"k"},{"Kind":1,"Bucket":"twin","Name":"k"}],"Soft":false}]`: purged,
		`[{"ID":"wri`: " purge :",
	} {
		bubble(t, func(t *testing.T, w *world) {
			disk, err := w.store.Durable(t.Context(), "writes")
			if err == nil {
				err = disk.Write(nil, [][2][]byte{{[]byte("PROCESS/ENTRY"), []byte(stored)}})
			}
			if err != nil {
				t.Fatal(err)
			}
			w.start()
			w.pass(20 * time.Minute)
			w.expect("0s"+event, "1m0s"+event, "5m0s"+event, "15m0s"+event)
		})
	}
}
