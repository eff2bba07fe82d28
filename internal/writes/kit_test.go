package writes

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/store"
)

// world stands in for S3 and for the council, and records what they are asked. The disk and the
// purge state are real.
type world struct {
	t     *testing.T
	store *store.Store
	began time.Time
	state *purge.State // of the newest process
	s3    func() error // what S3 answers
	// document is S3's response to a write that succeeds, and changed is what a comparison with S3 finds.
	document           string
	changed            atomic.Bool
	settlements        atomic.Int64          // calls of Settle
	exclusive          string                // the bucket with that profile
	servesWithoutLease string                // the bucket with stale_without_lease
	relies             func(object.Key) bool // nil: all readers rely on purges

	mu      sync.Mutex
	events  []string
	ids     map[string]bool // of all orders
	outcome outcome
	claims  map[string]uint64
}

// outcome is what becomes of purges.
type outcome int

const (
	applied    outcome = iota
	excused            // complete, but this node has not applied it
	incomplete         // queued, or waiting for a node
	covered            // incomplete, but the claims have ended the former state
	failed
)

// bubble runs a test on synctest's clock.
func bubble(t *testing.T, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		s, err := store.Open(store.Options{Dir: t.TempDir(), Capacity: 64 << 20})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		test(t, &world{
			t: t, store: s, began: time.Now(), ids: map[string]bool{}, claims: map[string]uint64{}, s3: func() error { return nil },
		})
	})
}

func (w *world) record(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, fmt.Sprint(time.Since(w.began), " ", event))
}

func (w *world) setOutcome(o outcome) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outcome = o
}

// start starts a process with a lease, and waits until it is idle.
func (w *world) start() *Writer {
	made := w.startWith(func(ctx context.Context) (Disk, error) { return w.store.Durable(ctx, "writes") })
	synctest.Wait()
	return made
}

func (w *world) startWith(disk func(context.Context) (Disk, error)) *Writer {
	state := purge.NewState()
	state.Join([16]byte{1})
	state.Grant([16]byte{1}, time.Now(), 24*time.Hour)
	w.state = state
	made := New(Options{
		Log: slog.New(slog.DiscardHandler), State: state, Disk: disk,
		Register: w, IsExclusive: func(bucket string) bool { return bucket == w.exclusive },
		ServesWithoutLease: func(bucket string) bool { return bucket == w.servesWithoutLease },
		ReliesOnPurges:     func(key object.Key) bool { return w.relies == nil || w.relies(key) },
		Send: func(_ context.Context, req *object.Write) (*object.Written, error) {
			w.record("S3 " + req.Key.Name)
			if err := w.s3(); err != nil {
				return nil, err
			}
			return &object.Written{Status: 200, Document: []byte(w.document)}, nil
		},
		Purge: func(_ context.Context, orders []purge.Order, _ time.Duration) ([]*council.Report, error) {
			return w.purge(state, orders)
		},
		Watch: func(context.Context, object.Key) func(context.Context) bool {
			return func(context.Context) bool { return !w.changed.Load() }
		},
		Recheck: func(_ context.Context, key object.Key) { w.record("recheck " + key.Bucket + ":" + key.Name) },
		Twins:   func(of object.Key) []object.Key { return []object.Key{of, {Bucket: "twin", Name: of.Name}} },
	})
	w.t.Cleanup(made.Close)
	return made
}

// purge records orders. Those with an id that it has seen before are marked as "again".
func (w *world) purge(state *purge.State, orders []purge.Order) ([]*council.Report, error) {
	w.mu.Lock()
	outcome, words := w.outcome, []string{"purge"}
	for _, o := range orders {
		if w.ids[o.ID] {
			words = append(words, "again")
		}
		if o.Soft {
			words = append(words, "soft")
		}
		w.ids[o.ID] = true
		for _, s := range o.Scopes {
			words = append(words, s.Bucket+":"+s.Name)
		}
	}
	w.mu.Unlock()
	w.record(strings.Join(words, " "))
	number := state.PurgeIndex().Applied + 1
	switch outcome {
	case failed:
		return nil, council.ErrNoCouncil
	case applied, incomplete, covered:
		state.Pass(number)
	case excused:
	}
	return []*council.Report{{Number: number, Complete: outcome != incomplete && outcome != covered}}, nil
}

// pass lets time pass, and waits until the Writer has done what is due.
func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// expect checks the events since the last call, apart from those of claims.
func (w *world) expect(events ...string) {
	w.t.Helper()
	w.mu.Lock()
	w.events = slices.DeleteFunc(w.events, func(e string) bool { return strings.Contains(e, " claim ") || strings.HasSuffix(e, " drop") })
	w.mu.Unlock()
	w.expectWithClaims(events...)
}

// expectWithClaims checks all events since the last call.
func (w *world) expectWithClaims(events ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Equal(w.events, events) {
		w.t.Errorf("%q, want %q", w.events, events)
	}
	w.events = nil
}

// expectPending checks whether the node revalidates the written object under both its names.
func (w *world) expectPending(want bool) {
	w.t.Helper()
	for _, bucket := range []string{"b", "twin"} {
		if got := w.state.IsPending(object.Key{Bucket: bucket, Name: "k"}); got != want {
			w.t.Errorf("after %v, %s:k is pending: %v", time.Since(w.began), bucket, got)
		}
	}
}

var req = &object.Write{Key: object.Key{Bucket: "b", Name: "k"}, Method: "PUT", Changes: []string{"k"}}

// purged is the event for a new purge of the object in req, and again that for a repeated one.
const purged, again = " purge b:k twin:k", " purge again b:k twin:k"
