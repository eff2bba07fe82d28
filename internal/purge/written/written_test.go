package written

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

func TestABusyWriterIsReportedAndHidesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(purge.WriteID)
		defer l.Close()
		var busy, other atomic.Int32
		for n := range 6000 {
			l.Expect(object.Key{Bucket: "busy", Name: fmt.Sprint(n)}, object.Version{}, 0, func() { busy.Add(1) })
			if n == 2000 {
				l.Expect(object.Key{Bucket: "other", Name: "k"}, object.Version{}, 0, func() { other.Add(1) })
			}
			time.Sleep(10 * time.Millisecond)
		}
		if busy.Load() < 2*maxWaiting || other.Load() != 1 {
			t.Errorf("got %d and %d reports, want at least %d and 1", busy.Load(), other.Load(), 2*maxWaiting)
		}
	})
}

func TestANameOfALateWriteWaitsForItsNextPurge(t *testing.T) {
	for _, isPurgedAgain := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := New(purge.WriteID)
			defer l.Close()
			write := &purge.Step{Orders: []purge.Order{{ID: purge.WriteID, Scopes: []purge.Scope{{Kind: purge.Object, Name: "k"}}}}}
			l.Observe(write)
			time.Sleep(time.Minute)
			var isReported atomic.Bool
			l.Expect(object.Key{Name: "k"}, object.Version{}, 0, func() { isReported.Store(true) })
			time.Sleep(9 * time.Minute)
			if isPurgedAgain {
				l.Observe(write)
			}
			time.Sleep(time.Minute)
			if isReported.Load() == isPurgedAgain {
				t.Errorf("reported: %t, want %t", isReported.Load(), !isPurgedAgain)
			}
		})
	}
}
