package council

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// purgeFor purges through a node twice a second, and returns when the last purge ended that took longer than usual.
func (w *world) purgeFor(n *node, lasts, usual time.Duration) (slowUntil time.Duration) {
	w.t.Helper()
	for began := time.Now(); time.Since(began) < lasts; time.Sleep(500 * time.Millisecond) {
		if w.timePurge(n) > usual {
			slowUntil = time.Since(began)
		}
	}
	return slowUntil
}

func TestASlowMemberDelaysPurgesOnce(t *testing.T) {
	for _, c := range []struct {
		nodes, voters, slow int
		write               time.Duration
	}{
		{7, 5, 6, 1500 * time.Millisecond},
		{7, 5, 6, 700 * time.Millisecond},
		{7, 5, 6, 3500 * time.Millisecond},
		{7, 5, 1, 1500 * time.Millisecond},
		{3, 3, 1, 1500 * time.Millisecond},
		{2, 1, 1, 1500 * time.Millisecond},
		{3, 3, 0, 1500 * time.Millisecond}, // the leader
		{7, 5, 0, 700 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%v", c), func(t *testing.T) {
			raceOnlyIf(t, c.nodes == 3 && c.slow == 0)
			bubble(t, func(t *testing.T, w *world) {
				slow := w.start(c.nodes)[c.slow]
				want := 2 * testLease
				if w.settle(c.voters) == slow {
					want = 3 * testLease // another voter must take over first
				}
				slow.disk.slow(c.write)
				if until := w.purgeFor(w.others(slow)[0], time.Minute, 0); until == 0 || until > want {
					t.Errorf("purges were slow for %v, want %v at most", until, want)
				}
				if s := slow.Status(); slow.leased() || !s.Lagging {
					t.Errorf("the slow node has the status %+v, want it lagging and without a lease", s)
				}
				if voters := w.leader(w.all()).Status().Voters; c.nodes > c.voters && slices.Contains(voters, slow.name) {
					t.Errorf("the voters are %v, want them without %s", voters, slow.name)
				}
				slow.disk.slow(0)
				w.until("the lease returns", 3*testLease, func() bool { return slow.leased() && !slow.Status().Lagging })
			})
		})
	}
}

func TestMembersThatDelayNoPurgeOrAreMostKeepTheirLeases(t *testing.T) {
	for name, fault := range map[string]func(w *world, nodes []*node){
		"no purges": func(_ *world, nodes []*node) { nodes[6].disk.slow(time.Second) },
		"all disks are slow": func(w *world, nodes []*node) {
			w.timePurge(nodes[0])
			for _, n := range nodes {
				n.disk.slow(600 * time.Millisecond)
			}
		},
		"most members lag": func(w *world, nodes []*node) {
			for _, n := range nodes[3:] {
				n.disk.slow(700 * time.Millisecond)
			}
			time.Sleep(2 * testLease)
			w.timePurge(nodes[0])
		},
		"one pause": func(w *world, nodes []*node) {
			w.timePurge(nodes[0])
			thaw := w.freeze(nodes[6])
			time.Sleep(2 * time.Second)
			thaw()
		},
	} {
		t.Run(name, func(t *testing.T) {
			raceOnlyIf(t, name == "one pause")
			bubble(t, func(t *testing.T, w *world) {
				nodes := w.start(7)
				term := w.settle(5).Status().Term
				fault(w, nodes)
				for range 60 {
					time.Sleep(500 * time.Millisecond)
					for _, n := range nodes {
						if s := n.Status(); !n.leased() || s.Lagging || s.Term != term {
							t.Fatalf("%s has the status %+v, want a lease in term %d", n.name, s, term)
						}
					}
				}
			})
		})
	}
}

func TestDistanceIsNoLag(t *testing.T) {
	now, o := time.Unix(0, 0), &Options{Heartbeat: time.Second}
	c := contacts{now: func() time.Time { return now }, byID: map[string]*contact{}}
	c.recordResponse("far", 300*time.Millisecond, false, o)
	c.recordResponse("near", time.Millisecond, false, o)
	for tick := range uint64(10) {
		for id := range c.byID {
			c.measure(id, tick+1, o)
			now = now.Add(900 * time.Millisecond)
			c.confirm(id, tick+1, o)
		}
	}
	if far, near := c.byID["far"].lag.isLagging, c.byID["near"].lag.isLagging; far || !near {
		t.Errorf("lagging: the far member %v and the near one %v, want false and true", far, near)
	}
}

func TestALaggingMemberCostsTheNextLeaderNothing(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(7)
		leader := w.settle(5)
		nodes[6].disk.slow(1500 * time.Millisecond)
		w.purgeFor(nodes[5], 4*testLease, 0)
		w.leave(leader)
		if until := w.purgeFor(nodes[5], 4*testLease, testHeartbeat/2); until != 0 {
			t.Errorf("under the next leader purges were slow for %v, want none", until)
		}
	})
}

func TestAnElectionWaitsForASlowVoter(t *testing.T) {
	for _, write := range []time.Duration{700 * time.Millisecond, 1500 * time.Millisecond, 2500 * time.Millisecond} {
		t.Run(write.String(), func(t *testing.T) {
			raceOnlyIf(t, write == 1500*time.Millisecond)
			bubble(t, func(t *testing.T, w *world) {
				w.start(3)
				leader := w.settle(3)
				left := w.others(leader)
				left[0].disk.slow(write)
				w.stop(leader)
				w.join("new")
				// Raft's random timeouts decide how many elections it takes, and each may last 16 s.
				w.until("the lost voter is replaced", 3*time.Minute, func() bool {
					voters := left[1].Status().Voters
					return len(voters) == 3 && !slices.Contains(voters, leader.name)
				})
				time.Sleep(time.Minute)
				if took := w.timePurge(left[1]); took > testLease {
					t.Errorf("a purge took %v, want %v at most", took, testLease)
				}
			})
		})
	}
}

func TestASlightlySlowLeaderHandsOver(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(3)
		slow := w.settle(3)
		slow.disk.slow(200 * time.Millisecond)
		time.Sleep(3 * testLease)
		if w.settle(3) == slow {
			t.Errorf("%s still leads, want a node with a faster disk", slow.name)
		}
	})
}

// A member that cannot use its disk may stop responding to raft, and still ask for leases.
func TestAMemberWithAFailingDiskDelaysPurgesOnce(t *testing.T) {
	for name, fault := range map[string]func(*node){
		"full": func(n *node) { n.disk.fail(errors.New("the disk is full")) },
		"hung": func(n *node) { n.disk.slow(45 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			raceOnlyIf(t, name == "hung")
			bubble(t, func(t *testing.T, w *world) {
				w.start(5)
				others := w.others(w.settle(5))
				fault(others[0])
				if until := w.purgeFor(others[1], 40*time.Second, 0); until == 0 || until > 2*testLease {
					t.Errorf("purges were slow for %v, want %v at most", until, 2*testLease)
				}
				others[0].disk.slow(0)
			})
		})
	}
}

// Each of the two healthy voters needs the votes of both others, and must not start an election during the other's.
func TestHealthyVotersWaitForEachOthersElection(t *testing.T) {
	for range 5 {
		bubble(t, func(t *testing.T, w *world) {
			nodes := w.start(5)
			w.settle(5)
			nodes[2].disk.slow(1500 * time.Millisecond)
			w.stop(nodes[1])
			w.stop(nodes[0])
			w.leader(nodes[2:])
		})
	}
}

func TestAMemberWhoseDiskWasSlowSoonRegainsItsLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(3)
		leader := w.settle(3)
		member := w.others(leader)[0]
		member.disk.slow(700 * time.Millisecond)
		if w.purgeFor(leader, time.Minute, 0); member.leased() {
			t.Fatal("the slow member has a lease, want none")
		}
		member.disk.slow(0)
		w.until("the lease returns", 8*time.Second, member.leased)
	})
}

// followLeader moves a fault to each new leader for a minute, and returns the shortest time for which one has led.
// meanwhile is called often.
func (w *world) followLeader(leader *node, moveFault func(from, to *node), meanwhile func()) (shortest time.Duration) {
	w.t.Helper()
	moveFault(leader, leader)
	began, term, shortest := time.Now(), leader.Status().Term, time.Minute
	for elected := began; time.Since(began) < time.Minute; time.Sleep(10 * time.Millisecond) {
		for _, n := range w.others(leader) {
			if s := n.Status(); s.Leader == n.name && s.Term > term {
				moveFault(leader, n)
				leader, term, elected, shortest = n, s.Term, time.Now(), min(shortest, time.Since(elected))
			}
		}
		meanwhile()
	}
	return shortest
}

// A leader's own load may be what slows its disk. Handing over then gains nothing.
func TestADiskThatIsSlowOnEachLeaderCostsNoLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		shortest := w.followLeader(w.settle(3), func(from, to *node) {
			from.disk.slow(0)
			to.disk.slow(200 * time.Millisecond)
		}, func() {
			for _, n := range nodes {
				if !n.leased() {
					t.Fatalf("%s has the status %+v, want a lease", n.name, n.Status())
				}
			}
		})
		if want := 10 * 200 * time.Millisecond; shortest < want || shortest == time.Minute {
			t.Errorf("the shortest term lasted %v, want a handover after ten writes (%v)", shortest, want)
		}
	})
}

// Lease requests may be lost whichever node leads. Handing over then gains nothing.
func TestLostLeaseRequestsChangeTheLeaderOncePerLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(3)
		shortest := w.followLeader(w.settle(3), func(_, leader *node) { w.blockPort(leader) }, func() {})
		if want := testLease - 20*time.Millisecond; shortest < want || shortest == time.Minute {
			t.Errorf("the shortest term lasted %v, want a handover after at least %v", shortest, want)
		}
	})
}
