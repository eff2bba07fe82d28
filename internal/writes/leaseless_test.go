package writes

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

// startWithoutLease starts a process whose readers rely only on the purges of names with "cached".
func (w *world) startWithoutLease() *Writer {
	w.relies = func(key object.Key) bool { return strings.Contains(key.Bucket+":"+key.Name, "cached") }
	w.outcome = incomplete
	writer := w.start()
	w.state.Revoke()
	return writer
}

func TestWriteWithoutALeaseIsPurgedLater(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		written, err := w.startWithoutLease().Write(t.Context(), req)
		if err != nil || !written.Pending {
			t.Fatalf("got %+v and %v, want a pending success", written, err)
		}
		w.expect("0s S3 k")
		w.pass(7 * time.Second)
		w.setOutcome(applied)
		w.pass(20 * time.Minute)
		w.expect("5s"+purged, "10s"+again)
	})
}

func TestWhichWritesNeedALease(t *testing.T) {
	for what, c := range map[string]struct {
		name       string
		changes    []string
		twinRelies bool
		want       error
	}{
		"a part":                    {name: "k"},
		"deletions":                 {changes: []string{"k", "l"}},
		"a cached name":             {name: "cached", changes: []string{"cached"}, want: object.ErrNotBegun},
		"a part of a cached name":   {name: "cached", want: object.ErrNotBegun},
		"one cached name of many":   {changes: []string{"k", "cached"}, want: object.ErrNotBegun},
		"a name that a twin caches": {name: "k", changes: []string{"k"}, twinRelies: true, want: object.ErrNotBegun},
		"a request to the bucket":   {want: object.ErrNotBegun},
	} {
		bubble(t, func(t *testing.T, w *world) {
			writer := w.startWithoutLease()
			if c.twinRelies {
				w.relies = func(key object.Key) bool { return key.Bucket == "twin" }
			}
			write := &object.Write{Key: object.Key{Bucket: "b", Name: c.name}, Method: "PUT", Changes: c.changes}
			if _, err := writer.Write(t.Context(), write); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", what, err, c.want)
			}
		})
	}
}

func TestAFullJournalRefusesWritesWithoutALease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		writer := w.startWithoutLease()
		many := &object.Write{Key: object.Key{Bucket: "b"}, Method: "POST"}
		for i := range 1000 {
			many.Changes = append(many.Changes, fmt.Sprint(i))
		}
		for range maxPendingNames / 2000 { // each name has a twin
			if _, err := writer.Write(t.Context(), many); err != nil {
				t.Fatalf("got %v below the limit", err)
			}
		}
		if _, err := writer.Write(t.Context(), req); !errors.Is(err, object.ErrNotBegun) || !writer.IsFull() {
			t.Errorf("got %v at the limit, want ErrNotBegun", err)
		}
		w.setOutcome(applied)
		w.pass(retryEvery)
		if _, err := writer.Write(t.Context(), req); err != nil {
			t.Errorf("got %v after the purges, want a success", err)
		}
	})
}
