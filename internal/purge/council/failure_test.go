package council

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// TestPurgesSurviveLeaderFailure stops the leader while purges go through another node. Each completes. Those that
// were committed at once have a number each; those that were queued until the next election may share one.
func TestPurgesSurviveLeaderFailure(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		asked := nodes[(slices.Index(nodes, leader)+1)%3]
		reports := make(chan *Report, 100)
		for i := range 100 {
			go func() {
				time.Sleep(time.Duration(i) * 5 * time.Millisecond)
				r, err := asked.Purge(t.Context(), order(fmt.Sprint(i), "a"), 30*time.Second)
				if err != nil {
					t.Errorf("purge %d: %v", i, err)
				}
				reports <- r
			}()
		}
		time.Sleep(250 * time.Millisecond)
		w.stop(leader)
		numbers := map[uint64]bool{}
		atOnce := 0
		for range 100 {
			r := <-reports
			if r == nil {
				continue
			}
			if r.Number > 0 {
				atOnce++
				numbers[r.Number] = true
			} else {
				w.until("purge "+r.ID, time.Minute, func() bool {
					r, _ = asked.Progress(t.Context(), r.ID)
					return r != nil && r.Complete
				})
			}
			w.checkComplete(r)
		}
		if len(numbers) != atOnce {
			t.Errorf("%d purges that were committed at once have %d numbers", atOnce, len(numbers))
		}
		w.open(leader)
		w.settle(3)
		if leader.purgeMark("a") != asked.purgeMark("a") {
			t.Errorf("the mark is %d on the restarted node, want %d", leader.purgeMark("a"), asked.purgeMark("a"))
		}
	})
}

// TestPurgeIsQueuedWithoutAQuorum checks that a purge without a quorum is stored on the
// node's disk, survives a restart, and is committed once there is a quorum.
func TestPurgeIsQueuedWithoutAQuorum(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.split("n-0", "n-1", "n-2")
		r, err := nodes[1].Purge(t.Context(), order("x", "a"), time.Second)
		if err != nil || r.Number != 0 || r.Complete {
			t.Fatalf("with no quorum: %+v, %v", r, err)
		}
		if _, err := nodes[1].Purge(t.Context(), order("x", "b"), 0); !errors.Is(err, ErrConflict) {
			t.Errorf("same id, other scopes: %v", err)
		}
		w.stop(nodes[1])
		w.open(nodes[1])
		if s := nodes[1].Status(); s.Waiting != 1 {
			t.Fatalf("%d purges are queued after the restart, want 1", s.Waiting)
		}
		if p, err := nodes[1].Progress(t.Context(), "x"); err != nil || p.Number != 0 || p.Complete {
			t.Fatalf("progress: %+v, %v", p, err)
		}
		w.split()
		w.until("the queued purge is committed", time.Minute, func() bool {
			p, err := nodes[1].Progress(t.Context(), "x")
			if err == nil && p.Complete {
				w.checkComplete(p)
			}
			return err == nil && p.Complete && nodes[1].Status().Waiting == 0
		})
		for _, n := range nodes {
			if n.purgeMark("a") == 0 {
				t.Errorf("%s has not applied the purge", n.name)
			}
		}
		w.stop(nodes[1])
		w.open(nodes[1])
		if s := nodes[1].Status(); s.Waiting != 0 {
			t.Errorf("%d purges are queued after the commit", s.Waiting)
		}
	})
}

// TestNodeCatchesUpFromSnapshot restarts a node after the log entries that it missed
// were compacted.
func TestNodeCatchesUpFromSnapshot(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.SnapshotEvery, o.KeepEntries = 16, 4 }
		nodes := w.start(4)
		w.settle(3)
		away := nodes[3]
		first := w.purge(nodes[0], "first", time.Second)
		w.stop(away)
		for i := range 100 {
			if _, err := nodes[i%3].Purge(t.Context(), order(fmt.Sprint(i), fmt.Sprint("name ", i)), 0); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Minute)
		if oldest, _ := openLogs(nodes[0].disk, nil, nil); oldest.first < 100 {
			t.Fatalf("the log begins at %d: it was not compacted", oldest.first)
		}
		w.open(away)
		w.settle(3)
		for i := range 100 {
			if name := fmt.Sprint("name ", i); away.purgeMark(name) != nodes[0].purgeMark(name) || away.purgeMark(name) == 0 {
				t.Fatalf("the mark of %s is %d, want %d", name, away.purgeMark(name), nodes[0].purgeMark(name))
			}
		}
		again, err := away.Purge(t.Context(), order("first", "first"), time.Second)
		if err != nil || again.Number != first.Number {
			t.Errorf("repeated id: %+v, %v; want the number %d", again, err, first.Number)
		}
		if _, err := away.Purge(t.Context(), order("first", "second"), 0); !errors.Is(err, ErrConflict) {
			t.Errorf("repeated id, other scopes: %v", err)
		}
	})
}

// TestReturningMemberGetsALeaseWithinAHeartbeat restarts a voter after different times.
func TestReturningMemberGetsALeaseWithinAHeartbeat(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		back := nodes[(slices.Index(nodes, leader)+1)%3]
		for _, away := range []time.Duration{2 * time.Second, 15 * time.Second, time.Minute, 10 * time.Minute}[:sized(4, 3)] {
			w.stop(back)
			time.Sleep(away)
			w.open(back)
			took := w.until("a lease", time.Minute, back.leased)
			t.Logf("after %v away it holds a lease within %v", away, took)
			if took > testHeartbeat {
				t.Errorf("after %v away it took %v to a lease", away, took)
			}
		}
	})
}

// TestNodeWithLostDiskIsANewMember restarts a voter without its disk. It becomes another
// member, and the old one loses its vote.
func TestNodeWithLostDiskIsANewMember(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		lost := nodes[(slices.Index(nodes, leader)+1)%3]
		w.purge(leader, "before", time.Second)
		old := lost.id
		w.stop(lost)
		lost.disk = newDisk()
		w.open(lost)
		if lost.leased() {
			t.Fatal("the node holds a lease before it has contacted the leader")
		}
		took := w.until("a vote for the new disk and none for the old one", 10*time.Second, func() bool {
			s, err := leader.present()
			return err == nil && votes(s, lost.id) && !votes(s, old) && lost.id != old
		})
		t.Logf("it votes again after %v", took)
		w.settle(3)
		if lost.purgeMark("before") == 0 {
			t.Error("the node has not applied the earlier purge")
		}
		w.until("the old member is removed", time.Minute, func() bool {
			s, err := leader.present()
			return err == nil && !memberOf(s.members(), old)
		})
		w.purge(lost, "after", time.Second)
	})
}

func votes(s *replica, id string) bool {
	return slices.Contains((&view{members: s.members()}).voters(), id)
}

// TestNewCouncilAfterALostQuorum founds a new council after most voters have lost their
// disks.
func TestNewCouncilAfterALostQuorum(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(5)
		w.settle(5)
		r := w.purge(nodes[0], "old", time.Second)
		old := nodes[4].Status().ID
		for _, n := range nodes[:3] {
			w.stop(n)
			n.disk = newDisk()
			w.open(n, func(o *Options) { o.Founder, o.Expect = n.name == "n-0", 5 })
		}
		time.Sleep(time.Minute)
		for _, n := range nodes {
			if s := n.Status(); n.leased() || s.Leader != "" {
				t.Fatalf("%s has a leader or a lease without a quorum: %+v", n.name, s)
			}
		}
		if _, err := nodes[0].Purge(t.Context(), order("x", "a"), 0); !errors.Is(err, ErrNoCouncil) {
			t.Errorf("a purge at a node of no council: %v", err)
		}
		if r, err := nodes[3].Purge(t.Context(), order("kept", "a"), 0); err != nil || r.Number != 0 {
			t.Errorf("a purge at a node of the old council: %+v, %v", r, err)
		}
		index := nodes[4].state.PurgeIndex()
		if err := nodes[4].Found(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.settle(5)
		for _, n := range nodes {
			if s := n.Status(); s.ID == old || s.ID != nodes[4].Status().ID {
				t.Fatalf("%s is in the council %x", n.name, s.ID)
			}
			if v := n.state.Judge(object.Key{Bucket: "b", Name: "z"}, nil, index); v != purge.Suspect {
				t.Errorf("%s judges a purge index of the old council as %v", n.name, v)
			}
		}
		w.until("the new council commits the queued purge", time.Minute, func() bool {
			p, err := nodes[3].Progress(t.Context(), "kept")
			return err == nil && p.Complete
		})
		if again := w.purge(nodes[1], "old", time.Second); again.Number == r.Number && nodes[1].purgeMark("old") == 0 {
			t.Error("the new council treats an id of the old one as a repetition")
		}
	})
}

// TestProgressWithoutALeader asks for the progress of a purge when there is no leader.
// The purge is not complete while a member that has not applied it holds a lease.
func TestProgressWithoutALeader(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		others := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n == leader })
		asked, deaf := others[0], others[1]
		w.split(deaf.name, leader.name+" "+asked.name)
		if _, err := leader.Purge(t.Context(), order("x", "x"), 0); err != nil {
			t.Fatal(err)
		}
		w.until("the purge is applied", time.Second, func() bool { return asked.purgeMark("x") != 0 })
		w.split("n-0", "n-1", "n-2")
		w.until("there is no leader", testLease*3/4, func() bool { return asked.Status().Leader == "" })
		if !deaf.leased() || deaf.purgeMark("x") != 0 {
			t.Fatal("no member holds a lease without the purge: the test checks nothing")
		}
		began := time.Now()
		w.until("the purge is complete", time.Minute, func() bool {
			r, err := asked.Progress(t.Context(), "x")
			if err == nil && r.Complete && deaf.leased() {
				t.Fatalf("complete, but %s may serve the purged object: %+v", deaf.name, r)
			}
			return err == nil && r.Complete
		})
		if took := time.Since(began); took < margin(testLease) {
			t.Errorf("complete after %v, before the leases granted until now have ended", took)
		}
	})
}

// TestMembersStayWhileTheCouncilHasALeader founds a second council. Members join it only
// after they have lost the leader of the first.
func TestMembersStayWhileTheCouncilHasALeader(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		w.settle(3)
		if err := nodes[3].Found(t.Context()); !errors.Is(err, ErrLeader) {
			t.Fatalf("a new council while the old one has a leader: %v", err)
		}
		w.split("n-3", "n-0 n-1 n-2")
		w.until("the node has no leader", time.Minute, func() bool { return nodes[3].Status().Leader == "" })
		began := time.Now()
		if err := nodes[3].Found(t.Context()); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < margin(testLease) {
			t.Errorf("founded after %v, while leases of the old council may run", took)
		}
		w.split()
		time.Sleep(time.Minute)
		for _, n := range nodes[:3] {
			if s := n.Status(); s.ID == nodes[3].Status().ID || len(s.Members) != 4 || !n.leased() {
				t.Errorf("%s: %+v", n.name, s)
			}
		}
		for _, l := range []purpose{forRaft, forRequests} {
			_, err := nodes[3].connect(t.Context(), nodes[0].id, hello{purpose: l, council: nodes[3].Status().ID})
			if !errors.Is(err, errOtherCouncil) {
				t.Errorf("a connection from another council: %v", err)
			}
		}
		r, err := nodes[0].Purge(t.Context(), order("x", "x"), 10*time.Second)
		if err != nil || r.Complete || !slices.Equal(r.Pending(), []string{"n-3"}) {
			t.Errorf("a purge in the old council: %+v, %v", r, err)
		}
		if nodes[3].purgeMark("x") != 0 {
			t.Error("the new council has applied a purge of the old one")
		}
		w.split("n-0 n-1", "n-2 n-3")
		took := w.until("a member without a leader joins the new council", time.Minute, func() bool {
			return nodes[2].Status().ID == nodes[3].Status().ID
		})
		if took < margin(testLease)-testHeartbeat/2 {
			t.Errorf("it joined the new council %v after it lost its leader, want a full lease", took)
		}
	})
}

// TestFoundFailsDuringAnElection tries to found a council between two leaders of the
// old one.
func TestFoundFailsDuringAnElection(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		led := w.settle(3)
		old := led.Status().ID
		others := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n == led })
		w.split("n-0", "n-1", "n-2")
		w.until("there is no leader", time.Minute, func() bool { return others[0].Status().Leader == "" })
		found := make(chan error, 1)
		go func() { found <- others[0].Found(t.Context()) }()
		time.Sleep(testHeartbeat / 10)
		w.split(led.name, others[0].name+" "+others[1].name) // the others elect a new leader
		if err := <-found; !errors.Is(err, ErrLeader) {
			t.Errorf("founded a council although the old one has a new leader: %v", err)
		}
		w.split()
		w.settle(3)
		for _, n := range nodes {
			if n.Status().ID != old {
				t.Errorf("%s is in another council", n.name)
			}
		}
	})
}

// TestRestartWithNewAddresses restarts all nodes with other addresses.
func TestRestartWithNewAddresses(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.purge(nodes[1], "x", time.Second)
		id := nodes[0].Status().ID
		for _, n := range nodes {
			w.stop(n)
		}
		for _, n := range nodes {
			n.address = "elsewhere " + n.name
			w.open(n, func(o *Options) { o.Founder, o.Expect = n.name == "n-0", 3 })
			if n.leased() {
				t.Errorf("%s holds a lease from before", n.name)
			}
		}
		w.settle(3)
		if nodes[0].Status().ID != id || nodes[2].purgeMark("x") == 0 {
			t.Errorf("the council has changed or lost a purge: %+v", nodes[0].Status())
		}
	})
}

// TestReusedAddressIsRejected gives a dead node's address to another node, which must not
// answer for the dead one.
func TestReusedAddressIsRejected(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		dead := nodes[(slices.Index(nodes, leader)+1)%3]
		w.stop(dead)
		stranger := w.add("n-7")
		stranger.address = dead.address
		w.change(func() { w.staleAlive = dead.name }) // gossip still says that it is alive
		w.open(stranger)
		s, _ := leader.present()
		_, err := leader.connect(t.Context(), dead.id, hello{purpose: forRaft, council: s.own.council})
		if !errors.Is(err, errOtherNode) {
			t.Errorf("connected to another node at the address: %v", err)
		}
		w.until("the new node is a member itself", time.Minute, stranger.leased)
		if s := leader.Status(); len(s.Voters) > 3 || slices.Contains(s.Voters, "n-7") {
			t.Errorf("voters: %v", s.Voters)
		}
	})
}

// TestNodeWithFailingDiskGivesUpLeadership makes the leader's disk fail and recover. The
// node has no lease meanwhile, does not crash, and loses nothing.
func TestNodeWithFailingDiskGivesUpLeadership(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		leader.disk.fail(errors.New("the disk is full"))
		other := nodes[(slices.Index(nodes, leader)+1)%3]
		w.until("the lease ends before its time", testLease/2, func() bool { return !leader.leased() })
		w.until("another node is the leader", time.Minute, func() bool {
			name := other.Status().Leader
			return name != "" && name != leader.name
		})
		w.purge(other, "x", 30*time.Second)
		if leader.leased() || leader.purgeMark("x") != 0 {
			t.Error("a node with a failing disk holds a lease or applies purges")
		}
		leader.disk.fail(nil)
		w.settle(3)
		if leader.purgeMark("x") == 0 {
			t.Error("the node has not applied the purge after its disk recovered")
		}
	})
}

// TestLeaderThatCannotReadItsLogIsReplaced lets only reads fail. raft steps down after a failed write,
// but here it waits for the disk, and its heartbeats would keep it the leader.
func TestLeaderThatCannotReadItsLogIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		leader.disk.failReads(errors.New("input/output error"))
		defer leader.disk.failReads(nil)
		other := nodes[(slices.Index(nodes, leader)+1)%3]
		w.until("another node is the leader", time.Minute, func() bool {
			name := other.Status().Leader
			return name != "" && name != leader.name
		})
		w.purge(other, "x", 30*time.Second)
		leader.disk.failReads(nil)
		w.settle(3)
		if leader.purgeMark("x") == 0 {
			t.Error("the node has not applied the purge after its disk recovered")
		}
	})
}

// TestReplacedLeaderCanClose freezes a leader with entries in flight until another is
// elected. After it wakes and sees the newer term, it must still be able to close.
func TestReplacedLeaderCanClose(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		for round := range sized(20, 3) {
			leader := w.settle(3)
			other := nodes[(slices.Index(nodes, leader)+1)%3]
			var asking sync.WaitGroup
			for k := range 8 {
				asking.Go(func() {
					for i := range 20 {
						name := fmt.Sprint(round, " ", k, " ", i)
						ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
						_, _ = leader.Purge(ctx, order(name, name), 0) // may fail while the leader is frozen
						cancel()
						time.Sleep(time.Millisecond)
					}
				})
			}
			time.Sleep(time.Duration(round) * time.Millisecond)
			thaw := w.freeze(leader)
			w.until("another node is the leader", time.Minute, func() bool {
				name := other.Status().Leader
				return name != "" && name != leader.name
			})
			thaw()
			asking.Wait()
			w.settle(3)
			ended := make(chan struct{})
			go func() { defer close(ended); w.stop(leader) }()
			select {
			case <-ended:
			case <-time.After(time.Minute):
				t.Fatalf("turn %d: %s does not close", round, leader.name)
			}
			w.open(leader)
		}
	})
}

// TestAHungLeaderIsReplaced freezes the leader like a stopped process: its connections
// stay open but are silent. The others elect a new leader before their leases end, and
// the frozen one must not grant leases when it wakes.
func TestAHungLeaderIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		time.Sleep(10 * time.Second)
		thaw := w.freeze(leader)
		var r *Report
		began := time.Now()
		for time.Since(began) < 20*time.Second {
			for _, n := range nodes {
				if n != leader && !n.leased() {
					t.Fatalf("%s has no lease %v after the leader was frozen", n.name, time.Since(began))
				}
			}
			if time.Since(began) > 100*time.Millisecond && r == nil {
				n := nodes[(slices.Index(nodes, leader)+1)%3]
				r, _ = n.Purge(t.Context(), order("x", "x"), 0)
			}
			time.Sleep(20 * time.Millisecond)
		}
		if leader.leased() {
			t.Fatal("the frozen leader holds a lease")
		}
		w.until("the purge is complete", 30*time.Second, func() bool {
			r, _ = nodes[(slices.Index(nodes, leader)+1)%3].Progress(t.Context(), "x")
			return r != nil && r.Complete
		})
		thaw()
		for range 200 {
			w.checkComplete(r)
			time.Sleep(10 * time.Millisecond)
		}
		w.settle(3)
		w.checkComplete(r)
	})
}

// TestAnEvenSplit splits four nodes in two. The side with two of the three voters
// commits purges, the other side queues them, and no stale object is served on either.
func TestAnEvenSplit(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		w.settle(3)
		w.split("n-0 n-1", "n-2 n-3")
		r, err := nodes[0].Purge(t.Context(), order("x", "x"), time.Minute)
		if err != nil || r.Number == 0 {
			t.Fatalf("on the larger side: %+v, %v", r, err)
		}
		w.checkComplete(r)
		other, err := nodes[3].Purge(t.Context(), order("y", "y"), 0)
		if err != nil || other.Number != 0 {
			t.Fatalf("on the smaller side: %+v, %v", other, err)
		}
		w.split()
		w.settle(3)
		w.until("both purges are applied on all nodes", time.Minute, func() bool {
			for _, n := range nodes {
				if n.purgeMark("x") == 0 || n.purgeMark("y") == 0 {
					return false
				}
			}
			return true
		})
	})
}

// TestADiskLostByARunningProcess reopens the council with an empty disk and the old
// purge.State. The node must drop the purge marks that its new log does not have.
func TestADiskLostByARunningProcess(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		lost := nodes[(slices.Index(nodes, leader)+1)%3]
		w.purge(leader, "x", time.Second)
		w.stop(lost)
		lost.disk, lost.lives = newDisk(), true
		var apart []string
		for _, n := range nodes { // otherwise the leader may refill the log before it is checked
			apart = append(apart, n.name)
		}
		w.split(apart...)
		w.open(lost)
		if index := lost.state.PurgeIndex(); index != (object.PurgeIndex{}) || lost.purgeMark("x") != 0 || lost.leased() {
			t.Errorf("with an empty log the state is at %+v", index)
		}
		w.split()
		w.settle(3)
		if lost.purgeMark("x") != leader.purgeMark("x") {
			t.Errorf("the mark is %d, want %d", lost.purgeMark("x"), leader.purgeMark("x"))
		}
	})
}
