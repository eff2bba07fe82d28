package council

import (
	"fmt"
	"testing"
	"time"
)

// leader waits until one of some nodes leads and has applied the entries of earlier leaders.
func (w *world) leader(among []*node) (leader *node) {
	w.t.Helper()
	w.until("a leader", time.Minute, func() bool {
		for _, n := range among {
			if s, err := n.present(); err == nil {
				if _, err := s.leads(); err == nil {
					leader = n
				}
			}
		}
		return leader != nil
	})
	return leader
}

// checkWait checks that purges wait for a member until its lease has ended, with the margin for
// the clocks' rates.
func (w *world) checkWait(leader, member *node) {
	w.t.Helper()
	if !member.leased() {
		w.t.Fatalf("%s holds no lease: the test checks nothing", member.name)
	}
	wait, lease := w.waitFor(leader, member), time.Until(member.state.LeaseEnd())
	if wait < lease+testLease/10 {
		w.t.Errorf("purges wait %v for %s, whose lease lasts %v", wait, member.name, lease)
	}
}

// TestAFailedNodeDelaysPurgesOnce begins a purge every 500 ms after a node has hung. All that
// wait for it are complete 1.1 leases after it hung, under any leader.
func TestAFailedNodeDelaysPurgesOnce(t *testing.T) {
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				w.start(3)
				failed := w.settle(3)
				if role == "follower" {
					failed = w.others(failed)[0]
				}
				time.Sleep(2 * testLease)
				w.freeze(failed)
				over := time.Now().Add(margin(testLease) + failed.o.tickDelay())
				done := make(chan struct{})
				for i := range 20 {
					go func() {
						defer func() { done <- struct{}{} }()
						began := time.Now()
						r, err := w.others(failed)[i%2].Purge(t.Context(), order(fmt.Sprint(i), "a"), time.Minute)
						switch {
						case err != nil || !r.Complete:
							t.Errorf("purge %d: %+v, %v", i, r, err)
						case failed.leased():
							t.Errorf("purge %d is complete while the hung node holds a lease", i)
						case time.Now().After(over) && time.Since(began) > 100*time.Millisecond:
							t.Errorf("purge %d took %v and ended %v too late", i, time.Since(began), time.Since(over))
						}
					}()
					time.Sleep(500 * time.Millisecond)
				}
				for range 20 {
					<-done
				}
			})
		})
	}
}

// TestWaitCoversTheLease compares the wait with the lease of an isolated member, under the leader
// that granted it and under the next one.
func TestWaitCoversTheLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Lease = 4 * testLease } // it outlasts an election
		nodes := w.start(4)
		leader := w.settle(3)
		time.Sleep(time.Minute)
		w.split("n-3", "n-0 n-1 n-2")
		w.checkWait(leader, nodes[3])
		w.stop(leader)
		stopped := time.Now()
		next := w.leader(nodes[:3])
		w.checkWait(next, nodes[3])
		if wait, most := w.waitFor(next, nodes[3]), margin(4*testLease)-time.Since(stopped); wait > most {
			t.Errorf("the next leader waits %v, want %v at most", wait, most)
		}
	})
}

// TestRestartedLeaderCountsFromItsStart restarts the only voter, whose log does not say when its
// ticks arrived.
func TestRestartedLeaderCountsFromItsStart(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(2)
		w.settle(1)
		w.split("n-0", "n-1")
		w.stop(nodes[0])
		w.open(nodes[0])
		w.checkWait(w.leader(nodes[:1]), nodes[1])
	})
}

// TestSnapshotCountsAsATick gives a node a snapshot, which may contain ticks of any age.
func TestSnapshotCountsAsATick(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(2)
		l, _ := w.settle(1).present()
		s, _ := nodes[1].present()
		w.split("n-0", "n-1")
		time.Sleep(testLease)
		taken := l.raft.Snapshot()
		if err := taken.Error(); err != nil {
			t.Fatal(err)
		}
		_, content, err := taken.Open()
		if err != nil {
			t.Fatal(err)
		}
		if err := s.machine.Restore(content); err != nil {
			t.Fatal(err)
		}
		if age := time.Since(*s.lastTick.Load()); age != 0 {
			t.Errorf("the newest tick counts as %v old", age)
		}
	})
}

// TestRestartsLeaveNoRecords restarts a member again and again under one leader.
func TestRestartsLeaveNoRecords(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(2)
		l, _ := w.settle(1).present()
		for range 3 {
			w.stop(nodes[1])
			time.Sleep(margin(testLease) + time.Second)
			w.open(nodes[1])
			w.settle(1)
		}
		f := l.leadership.Load()
		f.mu.Lock()
		defer f.mu.Unlock()
		if n := len(f.grants.members[nodes[1].id].processes); n != 1 {
			t.Errorf("the leader has records of %d processes", n)
		}
	})
}
