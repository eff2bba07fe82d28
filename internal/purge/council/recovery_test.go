package council

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

const testRecoverAfter = 30 * time.Second

// recovering starts nodes with RecoverAfter, of which three are expected. n-0 is the configured founder.
func (w *world) recovering(names ...string) (nodes []*node) {
	w.tune = func(o *Options) { o.RecoverAfter, o.Expect, o.Founder = testRecoverAfter, 3, o.Name == "n-0" }
	for _, name := range names {
		n := w.add(name)
		n.noVote = strings.HasPrefix(name, "gpu")
		w.open(n)
		nodes = append(nodes, n)
	}
	return nodes
}

// councils returns how many councils the running nodes belong to, and whether all of these nodes have a lease.
func (w *world) councils() (count int, allLeased bool) {
	ids, allLeased := map[[16]byte]bool{}, true
	for _, n := range w.running() {
		if id := n.Status().ID; id != [16]byte{} {
			ids[id] = true
		}
		allLeased = allLeased && n.leased()
	}
	return len(ids), allLeased
}

func (w *world) awaitCouncils(want int, longest time.Duration) time.Duration {
	w.t.Helper()
	return w.until(fmt.Sprint(want, " councils with leases"), longest, func() bool {
		count, allLeased := w.councils()
		return count == want && allLeased
	})
}

func TestALostCouncilIsReplaced(t *testing.T) {
	for name, c := range map[string]struct{ before, after []string }{
		"by members":                 {before: []string{"x-1", "x-2", "x-3"}},
		"by a member and new nodes":  {before: []string{"x-1"}, after: []string{"a", "b"}},
		"by new nodes":               {after: []string{"a", "b", "c"}},
		"beside nodes with no votes": {before: []string{"gpu-0"}, after: []string{"x", "y", "z"}},
	} {
		t.Run(name, func(t *testing.T) {
			raceOnlyIf(t, name == "by a member and new nodes")
			bubble(t, func(t *testing.T, w *world) {
				voters := w.recovering("n-0", "n-1", "n-2", "n-3", "n-4")
				w.settle(5)
				for round := range sized(3, 1) {
					named := func(names []string) (all []string) {
						for _, name := range names {
							all = append(all, fmt.Sprint(name, round))
						}
						return all
					}
					old := voters[0].Status().ID
					w.recovering(named(c.before)...)
					w.awaitCouncils(1, time.Minute)
					for _, n := range voters {
						w.stop(n)
					}
					w.recovering(named(c.after)...)
					time.Sleep(2 * testLease)
					if took := 2*testLease + w.awaitCouncils(1, testRecoverAfter); took < testRecoverAfter-testHeartbeat {
						t.Fatalf("the nodes have leases after %v, want %v at least", took, testRecoverAfter)
					}
					w.recovering(named([]string{"more-a", "more-b"})...)
					leader := w.settle(5)
					if w.timePurge(leader); leader.Status().ID == old || leader.noVote {
						t.Fatalf("%s leads with the status %+v, want a new council", leader.name, leader.Status())
					}
					voters = w.running()
				}
			})
		})
	}
}

func TestNoCouncilIsFoundedWithoutNeedOrAgreement(t *testing.T) {
	for name, fault := range map[string]func(w *world){
		"too few nodes":         func(w *world) { w.split("n-0 n-1 n-2 n-3 n-4 n-5 gpu-0", "n-6 n-7") },
		"too few that may vote": func(w *world) { w.split("n-0 n-1 n-2 n-3 n-4 n-5", "n-6 n-7 gpu-0") },
		"a short partition": func(w *world) {
			w.split("n-0 n-1 n-2 n-3 n-4", "n-5 n-6 n-7 gpu-0")
			time.Sleep(testRecoverAfter - 2*testHeartbeat)
			w.split()
		},
		"voters that gossip lists": func(w *world) {
			for _, name := range []string{"n-0", "n-1", "n-2"} {
				w.freeze(w.nodes[name])
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			raceOnlyIf(t, name == "voters that gossip lists")
			bubble(t, func(t *testing.T, w *world) {
				w.recovering("n-0", "n-1", "n-2", "n-3", "n-4")
				id := w.settle(5).Status().ID
				w.recovering("n-5", "n-6", "n-7", "gpu-0")
				w.settle(5)
				fault(w)
				time.Sleep(3 * testRecoverAfter)
				for _, n := range w.all() {
					if n.Status().ID != id {
						t.Errorf("%s has left its council", n.name)
					}
				}
			})
		})
	}
}

func TestRecoveryWithoutTheFounder(t *testing.T) {
	for name, accepted := range map[string]proposal{
		"the configured one never comes": {},
		"the chosen one is gone":         {Ballot: ballot{Round: 5, By: "gone/00"}, Founder: "gone/00"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				for _, n := range w.recovering("n-1", "n-2", "n-3") {
					if _, err := n.recoverer.receive(accepted); err != nil {
						t.Fatal(err)
					}
				}
				w.awaitCouncils(1, 2*testRecoverAfter+2*testLease)
			})
		})
	}
}

func TestCouncilsMergeWhenTheyMeet(t *testing.T) {
	for name, groups := range map[string][]string{
		"the old one and a new one": {"n-0 n-1 n-2 n-3 n-4 n-5", "n-6 n-7 n-8"},
		"two new ones":              {"n-0 n-1 n-5 n-6", "n-2 n-7 n-8"},
		"three new ones":            {"n-0 n-1 n-5", "n-2 n-3 n-6", "n-4 n-7 n-8"},
	} {
		t.Run(name, func(t *testing.T) {
			raceOnlyIf(t, name == "two new ones")
			bubble(t, func(t *testing.T, w *world) {
				w.recovering("n-0", "n-1", "n-2", "n-3", "n-4")
				w.settle(5)
				w.recovering("n-5", "n-6", "n-7", "n-8")
				w.settle(5)
				w.split(groups...)
				for _, n := range w.all() {
					if !strings.Contains(strings.Join(groups, " "), n.name) {
						w.stop(n)
					}
				}
				time.Sleep(2 * testLease)
				w.awaitCouncils(len(groups), time.Minute)
				w.split()
				for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
					w.checkOneCouncilIfComplete(w.nodes["n-8"])
					w.checkOneCouncilIfComplete(w.nodes["n-0"])
				}
				w.awaitCouncils(1, 0)
				w.timePurge(w.nodes["n-8"])
				for _, n := range w.running() {
					if !n.hasSoftMarkOfAll() {
						t.Errorf("%s trusts the objects that it cached before the merge", n.name)
					}
				}
			})
		})
	}
}

// checkOneCouncilIfComplete purges through a node, and checks that no other council has leases if that is complete.
func (w *world) checkOneCouncilIfComplete(through *node) {
	w.t.Helper()
	r, err := through.Purge(w.t.Context(), order(fmt.Sprint(through.name, time.Now()), "a"), testHeartbeat)
	if err != nil || !r.Complete {
		return
	}
	for _, n := range w.running() {
		if n.leased() && n.Status().ID != through.Status().ID {
			w.t.Fatalf("a purge through %s is complete while %s has a lease of another council", through.name, n.name)
		}
	}
}

func (n *node) hasSoftMarkOfAll() bool {
	cached := object.PurgeIndex{Council: n.Status().ID, Applied: 1}
	return n.state.Judge(object.Key{Bucket: "other", Name: "x"}, nil, cached) == purge.Stale
}

func TestNoPurgeIsCompleteBesideAnotherCouncil(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		writer := w.start(3)[1]
		w.settle(3)
		w.split("n-0 n-1 n-2", "other")
		other := w.join("other")
		if err := other.move([16]byte{}, membership{council: [16]byte{1}}, true); err != nil {
			t.Fatal(err)
		}
		w.timePurge(writer) // gossip lists the other node as failed
		w.split()
		began := time.Now()
		r, err := writer.Purge(t.Context(), order("a", "a"), time.Minute)
		if err != nil || r.Complete || !slices.Equal(r.Pending(), []string{"other"}) || time.Since(began) != 0 {
			t.Fatalf("got %+v, %v after %v, want a purge that waits for the other node, at once", r, err, time.Since(began))
		}
		if r, err = w.nodes["n-2"].Progress(t.Context(), "a"); err != nil || r.Complete {
			t.Errorf("another node reports %+v, %v, want it incomplete", r, err)
		}
		if err := writer.AwaitComplete(t.Context(), writer.state.PurgeIndex()); !errors.Is(err, errTwoCouncils) {
			t.Errorf("AwaitComplete returns %v, want %v", err, errTwoCouncils)
		}
		if got := writer.gauge("rookery_council_other_nodes"); got != 1 {
			t.Errorf("the metric is %v, want 1", got)
		}
		w.stop(other)
		other.disk = newDisk()
		w.freeze(other)
		w.open(other)
		if r, err = writer.Progress(t.Context(), "a"); err != nil || !r.Complete {
			t.Errorf("beside a node without a council: got %+v, %v, want it complete", r, err)
		}
	})
}

func (n *node) gauge(name string) float64 { return n.set.GetOrCreateGauge(name, nil).Get() }

func TestAQuorumIsLostWithNamesThatNeverReturn(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.stop(nodes[0])
		w.stop(nodes[1])
		for _, c := range []struct {
			after time.Duration
			want  float64
		}{{lostAfter / 2, 0}, {lostAfter, 1}} {
			time.Sleep(c.after)
			if got := nodes[2].gauge("rookery_council_quorum_lost"); got != c.want {
				t.Errorf("after %v more the metric is %v, want %v", c.after, got, c.want)
			}
		}
	})
}
