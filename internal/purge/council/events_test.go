package council

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/events"
)

// feeds gives each node of a world a feed of events, as package run does.
type feeds struct {
	w     *world
	of    map[string]*events.Feed
	disks map[string]*memDisk
}

func withFeeds(w *world, tune func(*Options)) *feeds {
	all := &feeds{w, map[string]*events.Feed{}, map[string]*memDisk{}}
	w.tune = func(o *Options) {
		tune(o)
		n := w.nodes[o.Name]
		if all.disks[n.name] == nil {
			all.disks[n.name] = newDisk()
		}
		disk := all.disks[n.name]
		f := events.New(events.Options{
			State: o.State, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
			Disk: func(context.Context) (events.Disk, error) { return disk, nil },
			Complete: func(ctx context.Context, upTo object.PurgeIndex) error {
				w.mu.Lock()
				c := n.Council
				w.mu.Unlock()
				if c == nil {
					return ErrNoCouncil
				}
				return c.AwaitComplete(ctx, upTo)
			},
		})
		f.Start(w.t.Context(), events.Limits{Keep: time.Hour, DiskBytes: 1 << 20})
		w.t.Cleanup(func() { f.Stop(context.Background()) })
		all.of[n.name] = f
		o.Observe, o.HasEvents = f.Record, func(bucket string) bool { return bucket == "b" }
	}
	return all
}

// kill stops a node, and loses what its journal has not saved.
func (all *feeds) kill(n *node) {
	all.disks[n.name].fail(errors.New("killed"))
	all.w.stop(n)
	all.of[n.name].Stop(context.Background())
	all.disks[n.name].fail(nil)
}

func (all *feeds) open(n *node, after events.Cursor) *events.Reader {
	all.w.t.Helper()
	r, err := all.of[n.name].Open(all.w.t.Context(), events.Filter{Bucket: "b"}, after)
	if err != nil {
		all.w.t.Fatalf("open the feed of %s: %v", n.name, err)
	}
	return r
}

// take reads events until none has come for 20 s. At each one, all nodes with a lease must have purged its object.
func (all *feeds) take(r *events.Reader) (got []events.Event) {
	t := all.w.t
	t.Helper()
	for {
		select {
		case <-r.Ready():
		case <-time.After(20 * time.Second):
			return got
		}
		some, err := r.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range some {
			for _, n := range all.w.all() {
				if e.Type != events.Reset && n.up && n.leased() && n.purgeMark(e.Key) == 0 {
					t.Fatalf("the event of %q is readable, but %s has a lease and has not purged it", e.Key, n.name)
				}
			}
		}
		got = append(got, some...)
	}
}

// write commits the purge of a created object, whose size is also its name.
func (all *feeds) write(n *node, size int) {
	all.w.t.Helper()
	o := order(fmt.Sprint("id-", size), fmt.Sprint(size))
	o.Details = []purge.Details{{Cause: purge.Created, HasSize: true, Size: int64(size)}}
	if _, err := n.Purge(all.w.t.Context(), o, 0); err != nil {
		all.w.t.Fatal(err)
	}
}

func checkWrites(t *testing.T, got []events.Event, count int) {
	t.Helper()
	for i, e := range got {
		if e.Type != events.Created || e.Key != fmt.Sprint(i) || e.Size != int64(i) || e.Time.IsZero() {
			t.Fatalf("event %d is %+v", i, e)
		}
	}
	if len(got) != count {
		t.Fatalf("%d events, want %d", len(got), count)
	}
}

func TestEventsAreTheSameOnAllNodesAfterFailures(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		all := withFeeds(w, func(*Options) {})
		nodes := w.start(3)
		leader := w.settle(3)
		others := w.others(leader)
		live := all.open(others[0], "")
		start := live.Cursor()
		for i := range 10 {
			all.write(nodes[i%3], i)
		}
		all.kill(leader)
		w.until("another leader", time.Minute, func() bool { s := others[0].Status(); return s.Leader != "" && s.Leader != leader.name })
		for i := 10; i < 20; i++ {
			all.write(others[i%2], i)
		}
		for _, n := range others { // a repeated id has no second event, whatever its details are
			if _, err := n.Purge(t.Context(), order("id-3", "3"), 0); err != nil {
				t.Fatal(err)
			}
		}
		live.Close()
		w.settle(3)
		want := all.take(all.open(others[0], start))
		checkWrites(t, want, 20)
		w.open(leader)
		w.settle(3)
		for _, n := range nodes {
			if got := all.take(all.open(n, want[4].ID)); !slices.Equal(got, want[5:]) {
				t.Errorf("%s has %+v, want %+v", n.name, got, want[5:])
			}
		}
	})
}

func TestEventWaitsForAMemberWithALease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		all := withFeeds(w, func(*Options) {})
		w.start(3)
		leader := w.settle(3)
		reading, frozen := w.others(leader)[0], w.others(leader)[1]
		r := all.open(reading, "")
		w.freeze(frozen)
		all.write(leader, 0)
		if !frozen.leased() {
			t.Fatal("the frozen node has no lease to wait for")
		}
		checkWrites(t, all.take(r), 1)
	})
}

func TestSnapshotFromTheLeaderGivesAReset(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		all := withFeeds(w, func(o *Options) { o.SnapshotEvery, o.KeepEntries = 8, 4 })
		w.start(3)
		leader := w.settle(3)
		present, absent := w.others(leader)[0], w.others(leader)[1]
		start := all.open(absent, "").Cursor()
		all.kill(absent)
		for i := range 20 {
			all.write(leader, i)
		}
		<-time.After(61 * testHeartbeat) // each node has taken a snapshot
		w.open(absent)
		w.settle(3)
		if got := all.take(all.open(absent, start)); len(got) != 1 || got[0].Type != events.Reset {
			t.Errorf("the node that was down has %+v", got)
		}
		w.stop(present)
		all.of[present.name].Stop(t.Context())
		w.open(present) // its own snapshot has the writes, and so has its journal
		w.settle(3)
		checkWrites(t, all.take(all.open(present, start)), 20)
	})
}

func TestEventsOfASingleNode(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		all := withFeeds(w, func(o *Options) { o.Alone = true })
		n := w.start(1)[0]
		w.settle(1)
		start := all.open(n, "").Cursor()
		all.write(n, 0)
		all.kill(n)
		w.open(n)
		w.settle(1)
		all.write(n, 1)
		checkWrites(t, all.take(all.open(n, start)), 2)
	})
}
