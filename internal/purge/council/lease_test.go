package council

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// TestAPurgeWaitsForALeaseToEnd isolates a node. Its lease ends in time, and a purge
// completes only after that.
func TestAPurgeWaitsForALeaseToEnd(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		leader := w.settle(3)
		cut := nodes[3]
		w.split(cut.name, "n-0 n-1 n-2")
		before := time.Now()
		r, err := leader.Purge(t.Context(), order("x", "x"), 0)
		if err != nil || r.Complete || len(r.Pending()) == 0 || !slices.Contains(r.Pending(), cut.name) {
			t.Fatalf("at once: %+v, %v", r, err)
		}
		var ended time.Duration
		w.until("the purge is complete", time.Minute, func() bool {
			if ended == 0 && !cut.leased() {
				ended = time.Since(before)
			}
			r, err = nodes[1].Progress(t.Context(), "x")
			return err == nil && r.Complete
		})
		w.checkComplete(r)
		took := time.Since(before)
		t.Logf("the lease ended after %v, the purge was complete after %v", ended, took)
		if ended == 0 || ended > testLease || took < ended || took > margin(testLease)+testHeartbeat {
			t.Errorf("the lease ended after %v, the purge was complete after %v", ended, took)
		}
		if i := slices.IndexFunc(r.Nodes, func(p Progress) bool { return p.Name == cut.name }); !r.Nodes[i].Excused || r.Nodes[i].Applied {
			t.Errorf("the isolated node: %+v", r.Nodes[i])
		}
		// The next purge does not wait for a member that can hold no lease.
		began := time.Now()
		w.purge(leader, "y", time.Minute)
		if took := time.Since(began); took > time.Second {
			t.Errorf("a purge took %v although the isolated node can hold no lease", took)
		}
		w.split()
		w.settle(3)
		if cut.purgeMark("x") == 0 || cut.purgeMark("y") == 0 {
			t.Error("the node holds a lease but has not applied the purges")
		}
	})
}

// TestALeaseRunsFromItsRequest makes a tick slow. The lease must run from the time when the
// request was sent.
func TestALeaseRunsFromItsRequest(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Lease = time.Minute } // no other request for 12 s
		nodes := w.start(2)
		leader := w.settle(1)
		time.Sleep(time.Second)
		s, _ := nodes[1].present()
		leader.disk.slow(3 * time.Second)
		sent := time.Now()
		if _, err := s.renewLease(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(sent); took < 3*time.Second {
			t.Fatalf("the answer took %v, too fast for this test", took)
		}
		if end := nodes[1].state.LeaseEnd(); !end.Equal(sent.Add(time.Minute)) {
			t.Errorf("the lease ends %v after its request was sent", end.Sub(sent))
		}
	})
}

// TestLeaseTickFollowsTheRequest checks that a lease is granted on a tick that was proposed
// after the request, and so after every purge committed before it.
func TestLeaseTickFollowsTheRequest(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		l, _ := leader.present()
		for range 50 {
			r, err := nodes[1].Purge(t.Context(), order(time.Now().String(), "a"), 0)
			if err != nil {
				t.Fatal(err)
			}
			got, err := l.grant(t.Context(), holder{member: nodes[2].id})
			if err != nil || got.number <= r.Number || got.lease != testLease {
				t.Fatalf("after purge %d: %+v, %v", r.Number, got, err)
			}
			time.Sleep(7 * time.Millisecond)
		}
	})
}

// TestOneTickServesManyRequests counts the log entries for many lease requests.
func TestOneTickServesManyRequests(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(1)
		leader := w.settle(1)
		l, _ := leader.present()
		before := l.raft.LastIndex()
		done := make(chan error)
		for range 500 {
			go func() {
				_, err := l.grant(t.Context(), holder{member: leader.id})
				done <- err
			}()
		}
		for range 500 {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		if cost := l.raft.LastIndex() - before; cost > 2 {
			t.Errorf("500 requests cost %d entries", cost)
		}
	})
}

// TestARemovedMemberHasNoLease removes a member, which gets no lease from then on.
func TestARemovedMemberHasNoLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		leader := w.settle(3)
		l, _ := leader.present()
		gone := nodes[3]
		f := l.leadership.Load()
		if f.beginRemoval(gone.id, time.Now(), testLease) {
			t.Fatal("removal began while the member holds a lease")
		}
		if err := leader.Forget(t.Context(), gone.name); !errors.Is(err, ErrAlive) {
			t.Fatalf("forget a live member: %v", err)
		}
		w.stop(gone)
		began := time.Now()
		if err := nodes[1].Forget(t.Context(), gone.name); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < testLease/2 || took > margin(testLease)+testHeartbeat {
			t.Errorf("it was removed after %v", took)
		}
		if got, err := l.grant(t.Context(), holder{member: gone.id}); !errors.Is(err, errNotMember) {
			t.Errorf("a removed member is granted %+v, %v", got, err)
		}
		if err := leader.Forget(t.Context(), gone.name); !errors.Is(err, ErrNoMember) {
			t.Errorf("forget it again: %v", err)
		}
		if s := leader.Status(); slices.Contains(s.Members, gone.name) {
			t.Errorf("members: %v", s.Members)
		}
		// It returns with its disk, and becomes a member again before it gets a lease.
		w.open(gone)
		w.settle(3)
		if s := leader.Status(); !slices.Contains(s.Members, gone.name) {
			t.Errorf("members: %v", s.Members)
		}
	})
}

// TestShorterLeasesWaitForLongerOnes shortens leases while longer ones run. Purges and
// removals must wait for the longest.
func TestShorterLeasesWaitForLongerOnes(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Lease = 30 * time.Second }
		nodes := w.start(4)
		leader := w.settle(3)
		cut := nodes[3]
		w.until("a long lease", time.Minute, func() bool { return time.Until(cut.state.LeaseEnd()) > 25*time.Second })
		w.tune = nil // nodes that start from now on use testLease
		w.split(cut.name, "n-0 n-1 n-2")
		for _, n := range nodes[:3] {
			if n != leader {
				w.stop(n)
				w.open(n)
			}
		}
		w.stop(leader)
		w.open(leader)
		w.until("a leader with shorter leases", 20*time.Second, func() bool {
			return nodes[0].Status().Lease == testLease && nodes[0].leased() && nodes[1].leased() && nodes[2].leased()
		})
		if !cut.leased() {
			t.Fatal("the long lease has ended too early for this test")
		}
		began := time.Now()
		r := w.purge(nodes[1], "x", time.Minute) // also checks the node with the long lease
		if took := time.Since(began); took < testLease {
			t.Errorf("complete after %v: %+v", took, r)
		}
		if !slices.ContainsFunc(r.Nodes, func(p Progress) bool { return p.Name == cut.name && p.Excused }) {
			t.Errorf("the purge did not wait for the long lease: %+v", r)
		}
	})
}

// TestNewLeaderWaitsForEarlierLeases checks that a leader removes no member before leases
// from earlier leaders have ended.
func TestNewLeaderWaitsForEarlierLeases(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		leader := w.settle(3)
		w.split("n-3", "n-0 n-1 n-2")
		w.stop(leader)
		var next *node
		w.until("another leader", time.Minute, func() bool {
			for _, n := range nodes[:3] {
				if n.up && n.Status().Leader == n.name {
					next = n
				}
			}
			return next != nil
		})
		held := nodes[3].leased()
		if err := next.Forget(t.Context(), "n-3"); err != nil {
			t.Fatal(err)
		}
		if !held || nodes[3].leased() {
			t.Errorf("leased before the removal: %v, after it: %v", held, nodes[3].leased())
		}
	})
}

// TestPendingLeaseRequestCountsAsALease commits a purge between the tick and the response of
// a lease request. The purge must wait for that member.
func TestPendingLeaseRequestCountsAsALease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		leader := w.settle(3)
		gone := nodes[3]
		w.stop(gone)
		time.Sleep(2 * testLease)
		l, _ := leader.present()
		f := l.leadership.Load()
		leaseless := func() bool { return w.waitFor(leader, gone) == 0 }
		if !leaseless() {
			t.Fatal("a member that was gone for long counts as leased")
		}
		leader.disk.slow(time.Second)
		granted := make(chan error)
		go func() {
			_, err := l.grant(t.Context(), holder{member: gone.id})
			granted <- err
		}()
		time.Sleep(500 * time.Millisecond)
		if leaseless() || f.beginRemoval(gone.id, time.Now(), testLease) {
			t.Error("a member with a pending lease request counts as leaseless")
		}
		if err := <-granted; err != nil {
			t.Fatal(err)
		}
		if leaseless() {
			t.Error("a member with a lease counts as leaseless")
		}
	})
}

// TestRestartedLeaderWaitsForEarlierLeases restarts the only voter. Until it has applied its
// log again, it does not have the length of earlier leases and must not remove members.
func TestRestartedLeaderWaitsForEarlierLeases(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Lease = 30 * time.Second }
		nodes := w.start(2)
		w.settle(1)
		w.split("n-0", "n-1")
		w.stop(nodes[0])
		nodes[0].disk.slow(300 * time.Millisecond)
		w.open(nodes[0])
		var err error
		w.until("the other node is removed", 2*time.Minute, func() bool {
			held := nodes[1].leased()
			if err = nodes[0].Forget(t.Context(), "n-1"); err == nil && held && nodes[1].leased() {
				t.Fatal("a member that holds a lease was removed")
			}
			return err == nil
		})
		if nodes[1].leased() {
			t.Error("a removed member holds a lease")
		}
	})
}
