package events

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

// world is one node with a real store and purge state. It stands in for the council; package council tests the feed
// with real ones.
type world struct {
	*Feed
	t      *testing.T
	disk   *faultyDisk
	state  *purge.State
	limits Limits
	shown  Buckets      // at the next start
	isLate bool         // a process starts without a lease
	asked  atomic.Int64 // calls of Complete

	gate       sync.Mutex
	incomplete chan struct{} // Complete waits until it is closed
}

// faultyDisk is a real disk whose writes can fail or hang.
type faultyDisk struct {
	Disk
	broken atomic.Bool
	hung   atomic.Pointer[chan struct{}]
}

func (d *faultyDisk) Write(drop, set [][2][]byte) error {
	if hung := d.hung.Load(); hung != nil {
		<-*hung
	}
	if d.broken.Load() {
		return errors.New("the disk is broken")
	}
	return d.Disk.Write(drop, set)
}

// bytes returns the size of all keys and values.
func (d *faultyDisk) bytes() (size int64) {
	_ = d.Scan(allKeys[0], allKeys[1], func(key, value []byte) bool { size += int64(len(key) + len(value)); return true })
	return size
}

// bubble runs a test on synctest's clock, with a feed that has released the first entry.
func bubble(t *testing.T, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		s, err := store.Open(store.Options{Dir: t.TempDir(), Capacity: 256 << 20})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		disk, err := s.Durable(t.Context(), "events")
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, disk: &faultyDisk{Disk: disk}, limits: Limits{Keep: time.Hour, DiskBytes: 32 << 20}}
		w.start()
		w.apply()
		test(t, w)
	})
}

// start starts a process that has applied nothing.
func (w *world) start() {
	w.state = purge.NewState()
	w.join(1)
	f := New(Options{
		State: w.state, Complete: w.complete, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
		Disk: func(context.Context) (Disk, error) { return w.disk, nil },
	})
	w.Feed = f
	if w.isLate {
		w.state.Revoke()
	}
	if w.shown != nil {
		f.Show(w.shown)
	}
	f.Start(w.t.Context(), w.limits)
	w.t.Cleanup(func() { f.Stop(context.Background()) })
}

// restart stops the process, and starts one whose snapshot has all entries.
func (w *world) restart() {
	applied := w.state.PurgeIndex().Applied
	w.Stop(w.t.Context())
	w.start()
	w.state.Pass(applied)
	w.apply()
}

func (w *world) join(council byte) {
	w.state.Join([16]byte{council})
	w.state.Grant([16]byte{council}, time.Now(), 1000*time.Hour)
}

func (w *world) complete(ctx context.Context, _ object.PurgeIndex) error {
	w.asked.Add(1)
	w.gate.Lock()
	incomplete := w.incomplete
	w.gate.Unlock()
	if incomplete == nil {
		return nil
	}
	select {
	case <-incomplete:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// hold keeps purges incomplete until the returned function is called.
func (w *world) hold() (complete func()) {
	w.gate.Lock()
	defer w.gate.Unlock()
	incomplete := make(chan struct{})
	w.incomplete = incomplete
	return func() { close(incomplete); synctest.Wait() }
}

// apply applies the next entry, and waits until the feed is idle.
func (w *world) apply(orders ...purge.Order) {
	now := w.state.PurgeIndex()
	w.state.Pass(now.Applied + 1)
	w.Record(&purge.Step{Council: now.Council, After: now.Applied, Number: now.Applied + 1, Time: time.Now(), Orders: orders})
	synctest.Wait()
}

func (w *world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func objects(names ...string) (o purge.Order) {
	for _, name := range names {
		o.Scopes = append(o.Scopes, purge.Scope{Kind: purge.Object, Bucket: "b", Name: name})
	}
	return o
}

// fill applies entries of 100 objects with names of about 500 bytes, and returns the summaries of their events.
func (w *world) fill(entries int) (want []string) {
	for range entries {
		names := make([]string, 100)
		for i := range names {
			names[i] = fmt.Sprintf("%d/%0500d", w.state.PurgeIndex().Applied, i)
			want = append(want, "changed "+names[i])
		}
		w.apply(objects(names...))
	}
	return want
}

func (w *world) open(after Cursor) *Reader { return w.openWith(Filter{Bucket: "b"}, after) }

func (w *world) openWith(filter Filter, after Cursor) *Reader {
	w.t.Helper()
	r, err := w.Open(w.t.Context(), filter, after)
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

// take reads for as long as the reader is ready.
func (w *world) take(r *Reader) (all []Event) {
	w.t.Helper()
	for len(r.Ready()) > 0 {
		<-r.Ready()
		events, err := r.Read(w.t.Context())
		if err != nil || len(events) > maxBatch {
			w.t.Fatalf("%d events, %v", len(events), err)
		}
		all = append(all, events...)
	}
	return all
}

// expect checks the types and keys of the reader's next events.
func (w *world) expect(r *Reader, want ...string) []Event {
	w.t.Helper()
	events := w.take(r)
	var got []string
	for _, e := range events {
		got = append(got, string(e.Type)+" "+e.Key)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("%d events %.30q, want %d %.30q", len(got), got[:min(len(got), 8)], len(want), want[:min(len(want), 8)])
	}
	return events
}

func (w *world) expectEnd(r *Reader, want error) {
	w.t.Helper()
	if len(r.Ready()) == 0 {
		w.t.Errorf("the reader was not woken for %q", want)
	}
	if _, err := r.Read(w.t.Context()); !errors.Is(err, want) {
		w.t.Errorf("Read: %v, want %q", err, want)
	}
}

const reset = "reset "
