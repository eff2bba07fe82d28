package council

import (
	"bytes"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

// inOutage returns the validity of a cached object while S3 fails.
func (n *node) inOutage(bucket, name string, cached object.PurgeIndex) purge.Validity {
	return n.state.JudgeInOutage(object.Key{Bucket: bucket, Name: name}, nil, cached)
}

// wantInOutage checks the validity of a cached object on each running node.
func (w *world) wantInOutage(when, bucket, name string, cached object.PurgeIndex, want purge.Validity) {
	w.t.Helper()
	for _, n := range w.running() {
		if got := n.inOutage(bucket, name, cached); got != want {
			w.t.Errorf("%s: %s/%s has the validity %d on %s, want %d", when, bucket, name, got, n.name, want)
		}
	}
}

// settleMarks calls Settle on each running node for 20 s, as package writes does while its journal is purged.
func (w *world) settleMarks() {
	for range 4 {
		for _, n := range w.running() {
			testkit.Must(w.t, n.facts().Settle(w.t.Context()))
		}
		time.Sleep(5 * time.Second)
	}
}

func TestAWriterSettlesItsMarksAfterItsReturn(t *testing.T) {
	for what, meanwhile := range map[string]func(w *world){
		"at once":          func(*world) {},
		"after 20 minutes": func(*world) { time.Sleep(20 * time.Minute) },
		"under other leaders": func(w *world) {
			defer w.rotateLeaders(w.running(), 7*time.Second)()
			time.Sleep(30 * time.Second)
		},
		"after restarts from snapshots": func(w *world) {
			time.Sleep(time.Minute)
			for _, n := range w.running() {
				w.stop(n)
				w.open(n)
			}
			time.Sleep(time.Minute)
		},
	} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				w.tune = func(o *Options) { o.SnapshotEvery, o.KeepEntries = 16, 4 }
				w.start(3)
				writer := w.settle(3)
				testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
				cached := w.newestIndex()
				w.cutOff(writer)
				if !writer.write("w") {
					t.Fatal("the write is not covered")
				}
				w.stop(writer)
				w.split()
				meanwhile(w)
				w.settleMarks()
				w.wantInOutage("while the writer is lost", "b", "k", cached, purge.Suspect)

				w.open(writer)
				w.settle(3)
				defer w.writeSteadily(writer, new(atomic.Int64))()
				w.settleMarks()
				w.wantInOutage("after the return", "b", "k", cached, purge.Dead)
				w.wantInOutage("after the return", "b", "other", cached, purge.Alive)
				if writer.state.Judge(object.Key{Bucket: "b", Name: "other"}, nil, cached) != purge.Suspect {
					t.Error("an older object needs no revalidation, want one while S3 works")
				}
			})
		})
	}
}

// The writer has a lease and reaches the leader, so its marks are those of an overdue claim.
func TestAWriterWithAQueuedPurgeSettlesNothing(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		var passesPurges atomic.Bool
		w.tap(func(_, _ string, b []byte) []byte {
			if passesPurges.Load() {
				return b
			}
			return bytes.ReplaceAll(b, []byte(`"purge"`), []byte(`"purgX"`))
		})
		w.start(3)
		writer := w.others(w.settle(3))[0]
		testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
		cached := w.newestIndex()
		if !writer.write("w") {
			t.Fatal("the write is not covered")
		}
		stop := watch(func() bool {
			testkit.Must(t, writer.facts().Settle(t.Context()))
			w.wantInOutage("while the purge is queued", "b", "k", cached, purge.Suspect)
			return !t.Failed()
		})
		time.Sleep(20 * time.Second)
		stop()
		passesPurges.Store(true)
		w.settleMarks()
		w.wantInOutage("after the purge", "b", "k", cached, purge.Dead)
		w.wantInOutage("after the purge", "b", "other", cached, purge.Alive)
	})
}

func TestAWriterSettlesOnlyItsOwnMarks(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(5)
		leader := w.settle(5)
		returns, gone := w.others(leader)[0], w.others(leader)[1]
		cached := w.newestIndex()
		testkit.Must(t, gone.facts().Claim(t.Context(), "shared"), leader.facts().ConfirmAll(t.Context(), []string{"marked"}))
		for _, bucket := range []string{"own", "shared", "marked"} {
			testkit.Must(t, returns.facts().Claim(t.Context(), bucket))
		}
		w.stop(returns)
		w.stop(gone)
		time.Sleep(20 * time.Second)
		w.open(returns)
		w.until("a lease", time.Minute, returns.leased)
		w.settleMarks()
		for bucket, want := range map[string]purge.Validity{"own": purge.Alive, "shared": purge.Suspect, "marked": purge.Suspect} {
			w.wantInOutage("after one writer's return", bucket, "k", cached, want)
		}
	})
}

// Release 0.10.0 lists no writers in a merged mark, and applies a settlement only to its register.
func TestASettlementChangesNoClaimAndNoMarkWithoutWriters(t *testing.T) {
	m := newMachine()
	cached := m.state.PurgeIndex()
	m.Apply(&raft.Log{Index: 1, Extensions: encodeEdits(edit{fact: fact{member: "w", bucket: "b"}})})
	m.Apply(&raft.Log{Index: 2, Data: encodeMerge("b", purge.ConfirmAll)})
	m.Apply(&raft.Log{Index: 3, Extensions: encodeEdits(edit{fact{member: "w"}, 2}, edit{fact{}, 2})})
	if got := (&node{state: m.state}).inOutage("b", "k", cached); got != purge.Suspect || len(m.facts()) != 1 {
		t.Errorf("got the validity %d and the facts %v, want %d and the claim", got, m.facts(), purge.Suspect)
	}
}
