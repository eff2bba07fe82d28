package writes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

func TestWriteIsPurgedBeforeItsAnswer(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		written, err := w.start().Write(t.Context(), req)
		if err != nil || written.Pending {
			t.Errorf("%+v %v", written, err)
		}
		w.expect("0s S3 k", "0s"+purged)
		w.expectPending(false)
		w.pass(20 * time.Minute)
		w.expect()
	})
}

func TestNodeWithoutALeaseTakesNoWrites(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		writer := w.start()
		w.state.Revoke()
		if _, err := writer.Write(t.Context(), req); !errors.Is(err, object.ErrUnreachable) {
			t.Error(err)
		}
		w.expect()
	})
}

func TestRefusedWriteIsNotPurged(t *testing.T) {
	for _, refusal := range []error{
		&object.OriginError{Status: 403}, &object.OriginError{Status: 501}, fmt.Errorf("%w: unexpected EOF", object.ErrUpload),
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.s3 = func() error { return refusal }
			if _, err := w.start().Write(t.Context(), req); !errors.Is(err, refusal) {
				t.Error(err)
			}
			w.pass(20 * time.Minute)
			w.expect("0s S3 k")
		})
	}
}

// A failed condition may come from an outdated cache: that of the object, or of a copy's source.
func TestFailedConditionCausesARecheck(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.s3 = func() error { return &object.OriginError{Status: 412} }
		copied := *req
		copied.Source = &object.Key{Bucket: "b", Name: "source"}
		if _, err := w.start().Write(t.Context(), &copied); err == nil {
			t.Error("the write has succeeded")
		}
		w.pass(20 * time.Minute)
		w.expect("0s S3 k", "0s recheck b:k", "0s recheck twin:k", "0s recheck b:source", "0s recheck twin:source")
	})
}

// TestImpossibleNamesAreNotPurged deletes objects with names that the council would refuse.
func TestImpossibleNamesAreNotPurged(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		many := *req
		many.Changes = []string{"", "k", strings.Repeat("x", object.MaxNameBytes+1)}
		if _, err := w.start().Write(t.Context(), &many); err != nil {
			t.Error(err)
		}
		w.expect("0s S3 k", "0s"+purged)
	})
}

// TestOrderlyStopLeavesNothingToPurge restarts right after a write.
func TestOrderlyStopLeavesNothingToPurge(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		first := w.start()
		if _, err := first.Write(t.Context(), req); err != nil {
			t.Error(err)
		}
		first.Close()
		w.start()
		w.expect("0s S3 k", "0s"+purged)
	})
}

// stallingDisk takes nearly as long to record a write as the write may wait.
type stallingDisk struct{ Disk }

func (d stallingDisk) Write(drop, set [][2][]byte) error {
	if len(set) > 0 {
		time.Sleep(longestSync - time.Millisecond)
	}
	return d.Disk.Write(drop, set)
}

func TestWriteIsNotBegunAfterItsClientOrItsLeaseHasGone(t *testing.T) {
	for _, gone := range []string{"client", "lease"} {
		bubble(t, func(t *testing.T, w *world) {
			writer := w.startWith(func(ctx context.Context) (Disk, error) {
				disk, err := w.store.Durable(ctx, "writes")
				return stallingDisk{disk}, err
			})
			synctest.Wait()
			late := *req
			if gone == "client" {
				late.ClientLeft = func() bool { return time.Since(w.began) > time.Second }
			} else {
				time.AfterFunc(time.Second, w.state.Revoke)
			}
			if _, err := writer.Write(t.Context(), &late); !errors.Is(err, object.ErrNotBegun) {
				t.Errorf("without its %s, the write got %v, want ErrNotBegun", gone, err)
			}
			writer.Close()
			w.start()
			w.expect()
		})
	}
}
