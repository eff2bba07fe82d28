package council

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/peer"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

// TestNewCouncilOnANodeWithAnEmptyDisk follows the help of `rookery council new`, which
// names rook-0. Most voters have lost their disks, including the founder, where the new
// council starts.
func TestNewCouncilOnANodeWithAnEmptyDisk(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(5)
		w.settle(5)
		for _, n := range nodes[:3] {
			w.stop(n)
			n.disk = newDisk()
			w.open(n, func(o *Options) { o.Founder, o.Expect = n.name == "n-0", 5 })
		}
		time.Sleep(time.Minute)
		if err := nodes[0].Found(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.settle(5)
	})
}

// TestLaggingMemberDoesNotBlockPromotion stops a voter for good while the disk of one of
// its two possible replacements fails.
func TestLaggingMemberDoesNotBlockPromotion(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(7)
		leader := w.settle(5)
		nodes[5].disk.fail(errors.New("the disk is full"))
		defer nodes[5].disk.fail(nil)
		gone := nodes[(slices.Index(nodes, leader)+1)%5]
		w.stop(gone)
		w.until("n-6 is a voter in its place", 10*time.Minute, func() bool {
			voters := leader.Status().Voters
			return slices.Contains(voters, "n-6") && !slices.Contains(voters, gone.name)
		})
	})
}

// TestVoterCountStaysOddWithALaggingMember restarts one of three nodes with a failing disk.
func TestVoterCountStaysOddWithALaggingMember(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.leave(nodes[2])
		w.stop(nodes[2])
		w.purge(nodes[0], "x", time.Minute)
		w.open(nodes[2])
		nodes[2].disk.fail(errors.New("the disk is full"))
		defer nodes[2].disk.fail(nil)
		time.Sleep(sized(5*time.Minute, time.Minute))
		if s := nodes[0].Status(); len(s.Voters)%2 == 0 {
			t.Errorf("the voters are %v, want an odd number", s.Voters)
		}
	})
}

// TestTrackedPurgesAreBounded purges long lists of keys and measures the tracked orders.
func TestTrackedPurgesAreBounded(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("reaching the bound takes too long with the race detector")
	}
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Alone = true }
		n := w.add("only")
		w.open(n)
		w.settle(1)
		for i := range 200 {
			names := make([]string, 1000)
			for k := range names {
				names[k] = fmt.Sprintf("%s%d/%d", strings.Repeat("x", 90), i, k)
			}
			if _, err := n.Purge(t.Context(), order(fmt.Sprint(i), names...), 0); err != nil {
				t.Fatal(err)
			}
		}
		size := 0
		for _, o := range n.tracker.byID {
			size += sizeOf(&o.Order)
		}
		if size > maxOrderBytes {
			t.Errorf("%d tracked purges take %d MB, want at most %d; %[4]d MB for 10,000",
				len(n.tracker.byID), size>>20, maxOrderBytes>>20, size/len(n.tracker.byID)*maxTracked>>20)
		}
	})
}

// hiccup is a disk whose write number fails returns an error.
type hiccup struct {
	*memDisk
	writes, fails int32
}

func (d *hiccup) Write(drop, set [][2][]byte) error {
	if atomic.AddInt32(&d.writes, 1) == d.fails {
		return errors.New("this write fails")
	}
	return d.memDisk.Write(drop, set)
}

// TestFoundingOverAFailedWrite makes one write fail while the council is founded.
func TestFoundingOverAFailedWrite(t *testing.T) {
	for fails := range int32(7) {
		t.Run(fmt.Sprint("write ", fails), func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				for i := range 3 {
					w.add(fmt.Sprintf("n-%d", i)).known = true
				}
				for _, n := range w.all() {
					w.open(n, func(o *Options) {
						if o.Founder, o.Expect = n.name == "n-0", 3; o.Founder {
							o.DiskID, o.Disk = [16]byte{1}, &hiccup{memDisk: n.disk, fails: fails}
						}
					})
				}
				w.settle(3)
			})
		})
	}
}

// TestForgetCanceledWhileTheRemovalRuns cancels Forget while raft removes the member. The
// member must get no lease afterwards.
func TestForgetCanceledWhileTheRemovalRuns(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(4)
		leader := w.settle(3)
		gone := nodes[3]
		w.stop(gone)
		time.Sleep(2 * testLease)
		l, _ := leader.present()
		leader.disk.slow(800 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if err := leader.Forget(ctx, gone.name); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		got, err := l.grant(t.Context(), holder{member: gone.id})
		if err == nil && !memberOf(l.members(), gone.id) {
			t.Errorf("a member that is being removed got a lease for %v, but purges do not wait for it", got.lease)
		}
	})
}

// TestConnectionsCloseWhenTheirKeyIsRemoved removes the key with which a node has opened a
// raft connection.
func TestConnectionsCloseWhenTheirKeyIsRemoved(t *testing.T) {
	old, ours := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	derive := func(node string, keys ...[]byte) *peer.Identity {
		id, err := peer.DeriveIdentity(keys, "", node, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	w := newWorld(t)
	w.tune = func(o *Options) { o.Alone = true }
	n := w.add("only")
	w.open(n)
	w.settle(1)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	both := derive("only", ours, old)
	s := peer.Serve(peer.ServerOptions{
		Listener: l, Identity: both, Self: "only", Member: func(string) bool { return true }, Council: n.ServeConn,
	})
	defer s.Close()
	for _, of := range []purpose{forRequests, forRaft} {
		both.Adopt(derive("only", ours, old))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		conn, err := peer.DialCouncil(ctx, nil, derive("thief", old, ours), "only", l.Addr().String())
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		h := hello{purpose: of, council: n.Status().ID, recipient: n.id, from: RaftID("thief", [16]byte{1})}
		if err := greet(conn, &h, 5*time.Second); err != nil {
			t.Fatal(err)
		}
		both.Adopt(derive("only", ours))
		if err := conn.SetReadDeadline(time.Now().Add(2 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("purpose %c: still open 2 s after the other side's key was removed", of)
		}
	}
}

// TestALeaderWhoseDiskHangs makes writes on the leader's disk hang without an error.
func TestALeaderWhoseDiskHangs(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		leader := w.settle(3)
		other := nodes[(slices.Index(nodes, leader)+1)%3]
		leader.disk.slow(5 * time.Minute)
		defer leader.disk.slow(0)
		w.until("another node is the leader", 2*time.Minute, func() bool {
			name := other.Status().Leader
			return name != "" && name != leader.name
		})
		w.purge(other, "x", 30*time.Second)
	})
}

// TestManyPurgesWithoutAQuorum queues orders of several entries without a quorum. All share
// one commit timeout.
func TestManyPurgesWithoutAQuorum(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		w.split("n-0", "n-1", "n-2")
		time.Sleep(10 * time.Second)
		var orders []purge.Order
		for i := range 8 {
			names := make([]string, 1000)
			for k := range names {
				names[k] = fmt.Sprintf("%s%d/%d", strings.Repeat("x", 200), i, k)
			}
			orders = append(orders, order(fmt.Sprint(i), names...))
		}
		began := time.Now()
		if _, err := nodes[1].PurgeMany(t.Context(), orders, 0); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 2*nodes[1].o.commitTimeout() {
			t.Errorf("queuing 8,000 events took %v; SNS gives up after 15 s", took)
		}
	})
}

// TestAVoterThatFoundsAnotherCouncil makes an isolated voter found its own council. The old
// council must replace it.
func TestAVoterThatFoundsAnotherCouncil(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.ForgetAfter = testForgetAfter }
		nodes := w.start(4)
		w.settle(3)
		w.split("n-2", "n-0 n-1 n-3")
		w.until("the isolated node has no leader", time.Minute, func() bool { return nodes[2].Status().Leader == "" })
		if err := nodes[2].Found(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.split()
		w.until("n-3 is a voter in its place, and n-2 is removed", 10*time.Minute, func() bool {
			s := nodes[0].Status()
			return slices.Equal(s.Voters, []string{"n-0", "n-1", "n-3"}) && len(s.Members) == 3
		})
	})
}
