package council

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

func (n *node) facts() Register {
	return Register{Council: func() (*Council, error) { return n.Council, nil }}
}

func (n *node) suspects(bucket string, cached object.PurgeIndex) bool {
	return n.state.Judge(object.Key{Bucket: bucket, Name: "k"}, nil, cached) == purge.Suspect
}

// minutesWithMerges returns those of the next minutes in which the bucket b gets a merged mark on a node.
func minutesWithMerges(n *node, minutes int) (found []int) {
	for minute := range minutes {
		cached := n.state.PurgeIndex()
		time.Sleep(time.Minute)
		if n.suspects("b", cached) {
			found = append(found, minute)
		}
	}
	return found
}

func TestALostWritersBucketIsConfirmed(t *testing.T) {
	for _, fault := range []string{"killed", "killed as the leader", "stopped in order"} {
		bubble(t, func(t *testing.T, w *world) {
			w.start(3)
			writer := w.settle(3)
			if fault != "killed as the leader" {
				writer = w.others(writer)[0]
			}
			other := w.others(writer)[0]
			cached := other.state.PurgeIndex()
			testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
			if fault == "stopped in order" {
				w.shutDown(writer)
			} else {
				w.stop(writer)
			}
			w.until("a merged mark", 20*time.Second, func() bool { return other.suspects("b", cached) })
			time.Sleep(10 * time.Second)
			if !other.facts().HasLostWriter("b") || other.suspects("c", cached) {
				t.Errorf("%s: want a lost writer in b, and no merged mark in c", fault)
			}
			got, want := minutesWithMerges(other, 16), []int{0, 4, 14}
			if !slices.Equal(got, want) || other.facts().HasLostWriter("b") {
				t.Errorf("%s: further merged marks in the minutes %v, want %v and then no claim", fault, got, want)
			}
		})
	}
}

func TestClaimsOutliveASnapshotAndEndWithTheWritersReturn(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.SnapshotEvery, o.KeepEntries = 16, 4 }
		nodes := w.start(3)
		w.settle(3)
		testkit.Must(t, nodes[2].facts().Claim(t.Context(), "b"))
		if got := minutesWithMerges(nodes[0], 2); got != nil {
			t.Errorf("merged marks in the minutes %v, want none while the writer has its lease", got)
		}
		cached := nodes[0].state.PurgeIndex()
		for _, n := range nodes {
			w.stop(n)
		}
		w.open(nodes[0])
		w.open(nodes[1])
		w.until("a merged mark", time.Minute, func() bool { return nodes[0].leased() && nodes[0].suspects("b", cached) })
		w.open(nodes[2])
		if got := minutesWithMerges(nodes[0], 2); got != nil {
			t.Errorf("merged marks in the minutes %v, want none after the writer's return", got)
		}
	})
}

func TestOnlyTheNewestClaimCanBeDropped(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		r := nodes[2].facts()
		testkit.Must(t, r.Claim(t.Context(), "b"))
		first := r.Claims()
		testkit.Must(t, r.Claim(t.Context(), "b"), r.DropClaims(t.Context(), first))
		if len(r.Claims()) != 1 {
			t.Fatal("a late drop has ended a newer claim")
		}
		testkit.Must(t, r.DropClaims(t.Context(), r.Claims()))
		w.stop(nodes[2])
		if got := minutesWithMerges(nodes[0], 2); got != nil {
			t.Errorf("merged marks in the minutes %v, want none for a node without claims", got)
		}
	})
}

func TestABucketGetsAMergedMarkWhenItBecomesExclusive(t *testing.T) {
	type buckets = map[ExclusiveBucket]bool
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		for i, step := range []struct {
			what   string
			set    buckets
			merges bool
		}{
			{"the first start", buckets{{"b", 1}: false}, true},
			{"a later start", buckets{{"b", 1}: false}, false},
			{"a reload", buckets{{"b", 1}: true}, true},
			{"another origin", buckets{{"b", 2}: false}, true},
			{"another profile", buckets{{"c", 1}: false}, false},
			{"the profile again", buckets{{"b", 2}: false}, true},
			{"every bucket", buckets{{object.Every, 1}: false}, true},
		} {
			time.Sleep(time.Second)
			n := nodes[i%len(nodes)]
			cached := n.state.PurgeIndex()
			testkit.Must(t, n.facts().SetExclusive(t.Context(), step.set))
			objects, lists := n.suspects("b", cached), !n.state.Untouched("b", cached)
			if objects != step.merges || lists != step.merges {
				t.Errorf("%s: S3 must confirm objects: %t, lists: %t; want %t", step.what, objects, lists, step.merges)
			}
		}
	})
}

func TestARejectedClaimFails(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tap(func(_, _ string, b []byte) []byte { return bytes.ReplaceAll(b, []byte(opRegister), []byte("unheard!")) })
		w.start(3)
		r := w.others(w.settle(3))[0].facts()
		if err := r.Claim(t.Context(), "b"); !errors.Is(err, errEntry) {
			t.Errorf("got %v, want %v", err, errEntry)
		}
	})
}
