package council

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// shutDown stops a node in order.
func (w *world) shutDown(n *node) {
	w.t.Helper()
	w.leave(n)
	if err := n.Release(w.t.Context()); err != nil {
		w.t.Fatalf("%s releases its lease: %v", n.name, err)
	}
	w.stop(n)
}

// TestAnOrderlyStopDelaysNoPurge stops each node in turn. The leader's successor has granted it
// nothing.
func TestAnOrderlyStopDelaysNoPurge(t *testing.T) {
	for nodes, voters := range map[int]int{2: 1, 3: 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				w.start(nodes)
				for _, role := range []string{"follower", "leader"} {
					n := w.settle(voters)
					if role == "follower" {
						n = w.others(n)[0]
					}
					w.shutDown(n)
					began := time.Now()
					w.purge(w.others(n)[0], role, time.Minute)
					if took := time.Since(began); took > testHeartbeat/10 {
						t.Errorf("a purge took %v after the %s had stopped", took, role)
					}
					w.open(n)
				}
			})
		})
	}
}

// TestReleaseEndsTheWaitOfEarlierPurges commits a purge that the stopping node never applies.
func TestReleaseEndsTheWaitOfEarlierPurges(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		w.settle(3)
		nodes[3].disk.slow(2 * time.Second)
		r, err := nodes[1].Purge(t.Context(), order("x", "x"), testHeartbeat/10)
		if err != nil || r.Complete {
			t.Fatalf("%+v, %v", r, err)
		}
		if err := nodes[3].Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.split("n-3", "n-0 n-1 n-2")
		began := time.Now()
		w.checkComplete(nodes[1].tracker.wait(t.Context(), r, time.Minute))
		if took := time.Since(began); took > testHeartbeat/5 {
			t.Errorf("the purge was complete %v after the release", took)
		}
	})
}

// TestLateGrantDoesNotRestoreAReleasedLease releases the lease while a request for it is at the
// leader.
func TestLateGrantDoesNotRestoreAReleasedLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(2)
		leader := w.settle(1)
		s, _ := nodes[1].present()
		renewed := make(chan error)
		go func() {
			_, err := s.renewLease()
			renewed <- err
		}()
		time.Sleep(time.Millisecond)
		if err := nodes[1].Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		if wait := w.waitFor(leader, nodes[1]); wait != 0 || nodes[1].leased() {
			t.Errorf("after the release: wait %v, leased %v", wait, nodes[1].leased())
		}
		if err := <-renewed; err != nil {
			t.Fatal(err)
		}
		if wait := w.waitFor(leader, nodes[1]); wait != 0 || nodes[1].leased() {
			t.Errorf("after the grant: wait %v, leased %v", wait, nodes[1].leased())
		}
	})
}

// TestLateReleaseDoesNotExcuseTheNextProcess delivers a lease request and the release of a
// process after its member has restarted, under the same leader and under the next.
func TestLateReleaseDoesNotExcuseTheNextProcess(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Lease = 4 * testLease } // it outlasts an election
		nodes := w.start(4)
		leader := w.settle(3)
		l, _ := leader.present()
		n := nodes[3]
		lease := &request{Op: opLease, Process: n.process}
		release := &request{Op: opRelease, Process: n.process, Leadership: l.leadership.Load().id}
		w.shutDown(n)
		w.open(n)
		w.settle(3)
		w.split("n-3", "n-0 n-1 n-2")
		for _, q := range []*request{lease, release} {
			if _, err := l.handle(t.Context(), n.id, q); err != nil {
				t.Fatal(err)
			}
		}
		w.checkWait(leader, n)

		w.stop(leader)
		leader = w.leader(nodes[:3])
		l, _ = leader.present()
		if _, err := l.handle(t.Context(), n.id, release); !errors.Is(err, errNotLeader) {
			t.Errorf("a release for an earlier leadership: %v", err)
		}
		w.checkWait(leader, n)
	})
}

// TestReleaseWithoutALeader must end the lease, and not delay the stop for long.
func TestReleaseWithoutALeader(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(3)
		leader := w.settle(3)
		n := w.others(leader)[0]
		w.freeze(leader)
		began := time.Now()
		if err := n.Release(t.Context()); err == nil || n.leased() || time.Since(began) > testHeartbeat {
			t.Errorf("after %v: leased %v, error %v", time.Since(began), n.leased(), err)
		}
	})
}
