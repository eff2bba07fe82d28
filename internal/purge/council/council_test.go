package council

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// TestPurgeThroughAnyNodeReachesAll purges through every node of councils of several
// sizes.
func TestPurgeThroughAnyNodeReachesAll(t *testing.T) {
	for _, size := range []struct{ nodes, voters int }{{1, 1}, {2, 1}, {3, 3}, {5, 5}, {7, 5}} {
		t.Run(fmt.Sprint(size.nodes, " nodes"), func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				nodes := w.start(size.nodes)
				w.settle(size.voters)
				for i, n := range nodes {
					before := n.state.PurgeIndex()
					o := order(fmt.Sprint("purge ", i), fmt.Sprint("name ", i), "\xff\x00 no text")
					r, err := n.Purge(t.Context(), o, time.Second)
					if err != nil || !r.Complete || len(r.Nodes) != size.nodes || len(r.Pending()) != 0 {
						t.Fatalf("through %s: %+v, %v", n.name, r, err)
					}
					for _, at := range nodes {
						key := object.Key{Bucket: "b", Name: "\xff\x00 no text"}
						if f := at.state.PurgeMark(key, nil); f.Applied != r.Number || f.Council != before.Council {
							t.Fatalf("%s has the mark %+v after purge %d", at.name, f, r.Number)
						}
						if p, err := at.Progress(t.Context(), o.ID); err != nil || !p.Complete || p.Number != r.Number {
							t.Fatalf("progress at %s: %+v, %v", at.name, p, err)
						}
					}
				}
			})
		})
	}
}

// TestPurgeIDIsIdempotent repeats a purge id with the same and with other content.
func TestPurgeIDIsIdempotent(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		first, err := nodes[1].Purge(t.Context(), order("x", "a"), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		again, err := nodes[2].Purge(t.Context(), order("x", "a"), time.Second)
		if err != nil || again.Number != first.Number || !again.Complete {
			t.Errorf("again: %+v, %v; first %+v", again, err, first)
		}
		if f := nodes[0].state.PurgeMark(object.Key{Bucket: "b", Name: "a"}, nil); f.Applied != first.Number {
			t.Errorf("the mark is %d, want the purge's number %d", f.Applied, first.Number)
		}
		other := order("x", "b")
		if r, err := nodes[0].Purge(t.Context(), other, 0); !errors.Is(err, ErrConflict) {
			t.Errorf("same id, other scopes: %+v, %v", r, err)
		}
		other = order("x", "a")
		other.Soft = true
		if r, err := nodes[0].Purge(t.Context(), other, 0); !errors.Is(err, ErrConflict) {
			t.Errorf("same id, but soft: %+v, %v", r, err)
		}
		if _, err := nodes[0].Progress(t.Context(), "y"); !errors.Is(err, ErrUnknown) {
			t.Errorf("an unknown id: %v", err)
		}
	})
}

// TestManyPurgesAtOnce purges a batch, as S3 events arrive. All share one log entry,
// except one whose id was used before.
func TestManyPurgesAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.purge(nodes[0], "17", time.Second)
		var orders []purge.Order
		for i := range 1000 {
			orders = append(orders, order(fmt.Sprint(i), fmt.Sprint("name ", i)))
		}
		reports, err := nodes[1].PurgeMany(t.Context(), orders, time.Second)
		if !errors.Is(err, ErrConflict) || len(reports) != len(orders) {
			t.Fatalf("%d reports, %v", len(reports), err)
		}
		for i, r := range reports {
			switch {
			case (r == nil) != (i == 17):
				t.Fatalf("report %d is %+v", i, r)
			case r == nil:
				continue
			}
			w.checkComplete(r)
			if r.ID != orders[i].ID || r.Number != reports[0].Number || nodes[2].purgeMark(fmt.Sprint("name ", i)) != r.Number {
				t.Fatalf("report %d is %+v; the first %+v", i, r, reports[0])
			}
		}
	})
}

// TestTooManyPurgeMarks checks that all nodes remove the oldest purge marks of a bucket, and
// that cached objects from before must then be revalidated.
func TestTooManyPurgeMarks(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.MaxMarks = 100 }
		nodes := w.start(3)
		w.settle(3)
		before := nodes[0].state.PurgeIndex()
		for i := range 12 {
			var orders []purge.Order
			for j := range 10 {
				o := order(fmt.Sprint(i, " ", j), fmt.Sprint("name ", i, " ", j))
				o.Scopes[0].Kind = purge.Prefix
				orders = append(orders, o)
			}
			if _, err := nodes[i%3].PurgeMany(t.Context(), orders, time.Second); err != nil {
				t.Fatal(err)
			}
		}
		key := object.Key{Bucket: "b", Name: "untouched"}
		if v := nodes[0].state.Judge(key, nil, before); v != purge.Alive {
			t.Fatalf("before the merge it is %v", v)
		}
		w.until("the trim on all nodes", time.Minute, func() bool {
			for _, n := range nodes {
				if n.state.CountAllMarks() > 60 || n.state.Judge(key, nil, before) != purge.Suspect {
					return false
				}
			}
			return true
		})
	})
}

// TestPurgeMarksOutliveARestart restarts all nodes after their logs were compacted, when
// the purge marks are only in snapshots.
func TestPurgeMarksOutliveARestart(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.SnapshotEvery, o.KeepEntries = 16, 4 }
		nodes := w.start(3)
		w.settle(3)
		first := w.purge(nodes[0], "first", time.Second)
		w.until("all logs are compacted", 10*time.Minute, func() bool {
			for _, n := range nodes {
				if log, err := openLogs(n.disk, nil, nil); err != nil || log.first <= first.Number {
					return false
				}
			}
			return true
		})
		for _, n := range nodes {
			w.stop(n)
		}
		for _, n := range nodes {
			w.open(n)
		}
		w.settle(3)
		for _, n := range nodes {
			if n.purgeMark("first") != first.Number {
				t.Errorf("%s holds a lease with the mark %d, want %d", n.name, n.purgeMark("first"), first.Number)
			}
		}
	})
}

// TestQueuedPurgeWithReusedIDIsRenamed queues a purge without a quorum, and uses its id
// for another purge meanwhile. The queued one is committed under a new id.
func TestQueuedPurgeWithReusedIDIsRenamed(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.split("n-2", "n-0 n-1")
		w.until("the node has no leader", time.Minute, func() bool { return nodes[2].Status().Leader == "" })
		if r, err := nodes[2].Purge(t.Context(), order("x", "kept"), 0); err != nil || r.Number != 0 {
			t.Fatalf("with no quorum: %+v, %v", r, err)
		}
		w.purge(nodes[0], "x", time.Minute)
		w.split()
		w.until("both purges are applied on all nodes", time.Minute, func() bool {
			for _, n := range nodes {
				if n.purgeMark("x") == 0 || n.purgeMark("kept") == 0 {
					return false
				}
			}
			return nodes[2].Status().Waiting == 0
		})
		w.stop(nodes[2])
		w.open(nodes[2])
		if s := nodes[2].Status(); s.Waiting != 0 {
			t.Errorf("%d purges are queued after the commit", s.Waiting)
		}
	})
}
