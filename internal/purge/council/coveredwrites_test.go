package council

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

// purgeWait is the time for which package writes waits for a purge.
const purgeWait = 15 * time.Second

// write purges the object k of the bucket b, as a writer does that has S3's response.
func (n *node) write(id string) (isCovered bool) {
	_, isCovered, _ = n.facts().PurgeWritten(context.Background(), []string{"b"}, []purge.Order{order(id, "k")}, purgeWait)
	return isCovered
}

// newestIndex returns the highest purge index that a cached object can have now.
func (w *world) newestIndex() (newest object.PurgeIndex) {
	for _, n := range w.running() {
		if index := n.state.PurgeIndex(); index.Applied > newest.Applied {
			newest = index
		}
	}
	return newest
}

// watch calls check every 50 ms, until the returned function is called or check has returned false.
func watch(check func() bool) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for check() && pause.For(ctx, 50*time.Millisecond) == nil {
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// watchForOldState fails the test if another node than the writer would serve k from a cache with this purge index.
func (w *world) watchForOldState(writer *node, cached object.PurgeIndex) (stop func()) {
	return watch(func() bool {
		for _, n := range w.running() {
			if n != writer && n.leased() && n.state.Judge(object.Key{Bucket: "b", Name: "k"}, nil, cached) == purge.Alive {
				w.t.Errorf("%s has a lease and serves the old state, want a mark before the lease", n.name)
				return false
			}
		}
		return true
	})
}

// watchLeases fails the test if one of the nodes has no lease.
func (w *world) watchLeases(nodes []*node) (stop func()) {
	return watch(func() bool {
		at := slices.IndexFunc(nodes, func(n *node) bool { return !n.leased() })
		if at >= 0 {
			w.t.Errorf("%s has lost its lease, although it reaches the leader", nodes[at].name)
		}
		return at < 0
	})
}

// rotateLeaders has the leader among some nodes hand over to another of them at each interval.
func (w *world) rotateLeaders(nodes []*node, every time.Duration) (stop func()) {
	next := time.Now()
	return watch(func() bool {
		for i, n := range nodes {
			if s, err := n.present(); err == nil && s.leader() == s.id && !time.Now().Before(next) {
				next = time.Now().Add(every)
				_ = s.execute(memberChange{verb: relieve, id: nodes[(i+1)%len(nodes)].id}) // the next round repeats it
			}
		}
		return true
	})
}

// cutOff splits one node from all others.
func (w *world) cutOff(n *node) {
	var others []string
	for _, other := range w.others(n) {
		others = append(others, other.name)
	}
	w.split(n.name, strings.Join(others, " "))
}

// A new leader waits anew for the lease of a lost writer, so none of a quick series ever finds that it has ended.
func TestAWriterThatIsCutOffIsCoveredUnderAnyLeaders(t *testing.T) {
	for _, role := range []string{"follower", "leader"} {
		for _, term := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, time.Hour} {
			for _, late := range []time.Duration{0, 3500 * time.Millisecond} {
				t.Run(fmt.Sprintf("%s, terms of %v, response after %v", role, term, late), func(t *testing.T) {
					bubble(t, func(t *testing.T, w *world) { w.coverCutOffWriter(role == "leader", term, late) })
				})
			}
		}
	}
}

func (w *world) coverCutOffWriter(isLeader bool, term, late time.Duration) {
	w.start(5)
	writer := w.settle(5)
	if !isLeader {
		writer = w.others(writer)[0]
	}
	testkit.Must(w.t, writer.facts().Claim(w.t.Context(), "b"))
	time.Sleep(3 * time.Second)
	w.cutOff(writer)
	defer w.watchLeases(w.others(writer))()
	defer w.rotateLeaders(w.others(writer), term)()
	time.Sleep(late)
	cached, began := w.newestIndex(), time.Now()
	if isCovered := writer.write("w"); !isCovered || time.Since(began) > purgeWait {
		w.t.Errorf("after %v the write is covered: %t; want true within %v", time.Since(began), isCovered, purgeWait)
	}
	defer w.watchForOldState(writer, cached)()
	time.Sleep(30 * time.Second)
}

func TestAWriterWhosePurgesAreLostIsCoveredAndKeepsItsLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tap(func(_, _ string, b []byte) []byte { return bytes.ReplaceAll(b, []byte(`"purge"`), []byte(`"purgX"`)) })
		w.start(3)
		writer := w.others(w.settle(3))[0]
		testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
		defer w.watchLeases(w.all())()
		cached := w.newestIndex()
		if !writer.write("w") {
			t.Error("the write is not covered")
		}
		defer w.watchForOldState(writer, cached)()
		time.Sleep(30 * time.Second)
	})
}

// The writer acknowledges its write while there is no quorum. All nodes then restart, some with a longer lease.
func TestNoLeaseAfterALostQuorumMissesACoveredWrite(t *testing.T) {
	for _, writerIs := range []string{"gone", "back", "back without its purges"} {
		for _, lease := range []time.Duration{testLease, 10 * testLease} {
			bubble(t, func(t *testing.T, w *world) {
				w.tap(func(_, _ string, b []byte) []byte {
					if writerIs == "back without its purges" {
						return bytes.ReplaceAll(b, []byte(`"purge"`), []byte(`"purgX"`))
					}
					return b
				})
				w.start(3)
				writer := w.settle(3)
				testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
				cached := w.newestIndex()
				for _, n := range w.others(writer) {
					w.stop(n)
				}
				if !writer.write("w") {
					t.Errorf("the writer is %s: the write is not covered", writerIs)
				}
				w.stop(writer)
				for _, n := range w.all() {
					if n != writer || writerIs != "gone" {
						w.open(n, func(o *Options) { o.Lease = lease })
					}
				}
				defer w.watchForOldState(writer, cached)()
				w.until("leases", 2*time.Minute, w.others(writer)[0].leased)
				time.Sleep(30 * time.Second)
			})
		}
	}
}

// The writer is cut off, and does not learn that the next leader grants longer leases. S3 responds after the election,
// when another node is cut off too, with a lease of the new leader.
func TestALongerLeaseMissesNoCoveredWrite(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(5)
		writer := w.settle(5)
		for _, n := range w.others(writer) {
			w.stop(n)
			w.open(n, func(o *Options) { o.Lease = 10 * testLease })
			w.settle(5)
		}
		if got := writer.Status(); got.Lease != testLease {
			t.Fatalf("the lease is %v under %s, want the short one of %s", got.Lease, got.Leader, writer.name)
		}
		testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
		time.Sleep(20 * time.Second)
		end := writer.state.LeaseEnd()
		w.until("a new lease", testLease, func() bool { return writer.state.LeaseEnd().After(end) })
		w.cutOff(writer)
		time.Sleep(time.Until(writer.state.LeaseEnd()) - 100*time.Millisecond)
		others := w.others(writer)
		slices.SortFunc(others, func(a, b *node) int { return b.state.LeaseEnd().Compare(a.state.LeaseEnd()) })
		w.split(writer.name, others[0].name, others[1].name+" "+others[2].name+" "+others[3].name)
		cached := w.newestIndex()
		if !writer.write("w") {
			t.Error("the write is not covered")
		}
		defer w.watchForOldState(writer, cached)()
		time.Sleep(2 * time.Minute)
	})
}

func TestWritesThatTheProofDoesNotReachAreNotCovered(t *testing.T) {
	for what, prepare := range map[string]func(w *world, writer, other *node){
		"a response after the lease": func(w *world, writer, _ *node) {
			w.cutOff(writer)
			time.Sleep(testLease)
		},
		"no claim": func(w *world, writer, _ *node) {
			testkit.Must(w.t, writer.facts().DropClaims(w.t.Context(), writer.facts().Claims()))
		},
		"an unknown voter": func(w *world, _, other *node) { w.change(func() { other.known = false }) },
		"a closed council": func(_ *world, writer, _ *node) { time.AfterFunc(8*time.Second, func() { _ = writer.Close() }) },
		"a disk that has failed": func(_ *world, writer, _ *node) {
			time.AfterFunc(time.Second, func() { writer.disk.fail(context.DeadlineExceeded) })
		},
		"a second council": func(w *world, _, _ *node) {
			time.AfterFunc(8*time.Second, func() {
				stranger := w.add("stranger")
				w.change(func() { stranger.known, stranger.council, w.staleAlive = true, [16]byte{9}, stranger.name })
			})
		},
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.start(3)
			others := w.others(w.settle(3))
			writer := others[0]
			testkit.Must(t, writer.facts().Claim(t.Context(), "b"))
			prepare(w, writer, others[1])
			w.cutOff(writer)
			if writer.write("w") {
				t.Errorf("with %s the write is covered, want an error for its client", what)
			}
		})
	}
}

// writeSteadily claims the bucket b, and purges a name five times a second. Like an orderly stop, the returned function
// waits for the last purge and drops the claim.
func (w *world) writeSteadily(n *node, serial *atomic.Int64) (stop func()) {
	testkit.Must(w.t, n.facts().Claim(w.t.Context(), "b"))
	stopWrites := watch(func() bool {
		id := fmt.Sprint(serial.Add(1))
		reports, _, err := n.facts().PurgeWritten(w.t.Context(), []string{"b"}, []purge.Order{order(id, id)}, purgeWait)
		if err != nil || !reports[0].Complete {
			w.t.Errorf("the purge of a write through %s is not complete: %v", n.name, err)
		}
		time.Sleep(200 * time.Millisecond)
		return true
	})
	return func() {
		stopWrites()
		testkit.Must(w.t, n.facts().DropClaims(w.t.Context(), n.facts().Claims()))
	}
}

func TestSteadyWritesCauseNoMergedMark(t *testing.T) {
	for what, trouble := range map[string]func(w *world, restart func(*node)){
		"hand-overs": func(w *world, _ func(*node)) {
			defer w.watchLeases(w.all())()
			defer w.rotateLeaders(w.all(), 1300*time.Millisecond)()
			time.Sleep(time.Minute)
		},
		"leaders that hang": func(w *world, _ func(*node)) {
			for range 10 {
				thaw := w.freeze(w.settle(3))
				time.Sleep(3 * time.Second)
				thaw()
				time.Sleep(5 * time.Second)
			}
		},
		"rolling restarts": func(w *world, restart func(*node)) {
			for _, n := range slices.Repeat(w.all(), 4) {
				stop := w.watchLeases(w.others(n))
				restart(n)
				stop()
			}
		},
	} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				nodes := w.start(3)
				w.settle(3)
				var serial atomic.Int64
				cached, stops := w.newestIndex(), map[*node]func(){}
				for _, n := range nodes {
					stops[n] = w.writeSteadily(n, &serial)
				}
				time.Sleep(testLease) // a node that has just started cannot time the horizons of earlier ticks
				trouble(w, func(n *node) {
					stops[n]()
					w.shutDown(n)
					w.open(n)
					w.settle(3)
					stops[n] = w.writeSteadily(n, &serial)
				})
				for _, n := range nodes {
					if stops[n](); n.suspects("b", cached) {
						t.Errorf("%s has a merged mark after %d writes, want none", n.name, serial.Load())
					}
				}
			})
		})
	}
}

// A leader of 0.10.0 replaces a missing horizon with its own applied index, which would pass the sender's writes.
func TestALeaseRequestCarriesAZeroHorizon(t *testing.T) {
	got, err := json.Marshal(request{Op: opLease})
	if want := `"Horizon":0`; err != nil || !strings.Contains(string(got), want) {
		t.Errorf("got %s (%v), want it to contain %s", got, err, want)
	}
}
