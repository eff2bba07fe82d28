package council

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"
)

// Each machine that is lost is a voter, and a new one with another name replaces it.
func TestLosingOneVoterAtATimeKeepsTheQuorum(t *testing.T) {
	for _, c := range []struct {
		nodes, voters int
		drainsFirst   bool
	}{{3, 3, false}, {3, 3, true}, {4, 3, false}, {5, 5, false}, {7, 5, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			raceOnlyIf(t, c.nodes == 3 && c.drainsFirst)
			bubble(t, func(t *testing.T, w *world) {
				nodes := w.start(c.nodes)
				leader := w.settle(c.voters)
				if c.drainsFirst {
					w.leave(nodes[1])
					w.stop(nodes[1])
					w.join("first")
					leader = w.settle(c.voters)
				}
				for i := range sized(6, 2) {
					lost := leader
					if i%2 == 1 {
						lost = w.nodes[leader.Status().Voters[0]]
					}
					w.stop(lost)
					time.Sleep(time.Millisecond)
					w.join(fmt.Sprint("new-", i))
					time.Sleep(20 * time.Second)
					leader = w.leader(w.running())
					if voters := leader.Status().Voters; len(voters) != c.voters || slices.Contains(voters, lost.name) {
						t.Fatalf("20 s after %s was lost the voters are %v, want %d others", lost.name, voters, c.voters)
					}
					w.timePurge(leader)
				}
			})
		})
	}
}

func TestAFailedVoterDoesNotRaiseTheNumberOfVoters(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(3)
		leader := w.settle(3)
		lost := w.others(leader)[0]
		w.stop(lost)
		time.Sleep(time.Minute)
		w.join("n-3")
		w.join("n-4")
		time.Sleep(time.Minute)
		if voters := leader.Status().Voters; len(voters) != 3 || slices.Contains(voters, lost.name) {
			t.Errorf("the voters are %v, want three without %s", voters, lost.name)
		}
	})
}

// Gossip lists a node whose port for the council is blocked as healthy.
func TestAVoterThatOnlyGossipsIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(4)
		leader := w.settle(3)
		blocked := w.others(leader)[0]
		w.freeze(blocked)
		time.Sleep(20 * time.Second)
		if voters := leader.Status().Voters; len(voters) != 3 || slices.Contains(voters, blocked.name) {
			t.Errorf("the voters are %v, want three without %s", voters, blocked.name)
		}
	})
}

func TestAPausedVoterLosesItsVoteOnlyToAHealthyMember(t *testing.T) {
	for _, c := range []struct {
		nodes     int
		pause     time.Duration
		keepsVote bool
	}{{4, 9 * time.Second, true}, {4, 13 * time.Second, false}, {3, time.Minute, true}} {
		bubble(t, func(t *testing.T, w *world) {
			w.start(c.nodes)
			leader := w.settle(3)
			name := slices.DeleteFunc(leader.Status().Voters, func(name string) bool { return name == leader.name })[0]
			check := func(when string) {
				if voters := leader.Status().Voters; len(voters) != 3 || slices.Contains(voters, name) != c.keepsVote {
					t.Errorf("%+v, %s: got the voters %v, want three (with %s: %t)", c, when, voters, name, c.keepsVote)
				}
			}
			thaw := w.freeze(w.nodes[name])
			time.Sleep(c.pause)
			check("at the end of the pause")
			thaw()
			time.Sleep(30 * time.Second)
			check("30 s later")
			if !w.nodes[name].leased() {
				t.Errorf("%+v: got no lease for %s 30 s after its pause, want one", c, name)
			}
		})
	}
}

func TestNodesWithoutAVoteNeverGetOne(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(3)
		w.settle(3)
		for _, name := range []string{"gpu-0", "gpu-1", "gpu-2"} {
			n := w.add(name)
			n.noVote = true
			w.open(n)
		}
		want := func(when string, voters ...string) {
			t.Helper()
			time.Sleep(30 * time.Second)
			if got := w.settle(len(voters)).Status().Voters; !slices.Equal(got, voters) {
				t.Fatalf("%s the voters are %v, want %v", when, got, voters)
			}
		}
		want("with six nodes", "n-0", "n-1", "n-2")
		w.stop(nodes[2])
		want("after a failure", "n-0", "n-1", "n-2")
		w.change(func() { nodes[2].noVote = true })
		w.open(nodes[2])
		w.join("n-3")
		want("after a voter has returned without a vote", "n-0", "n-1", "n-3")
	})
}

func TestALargeClusterGetsThreeVotersFirst(t *testing.T) {
	v := &view{council: [16]byte{7}, nodes: map[string]Member{}, o: &Options{Heartbeat: time.Second, ForgetAfter: time.Hour}}
	for i := range 48 {
		name := fmt.Sprint("n-", i)
		v.nodes[name] = Member{Name: name, RaftID: RaftID(name, [16]byte{1}), Council: v.council, NoVote: i%2 == 1}
	}
	v.self = v.nodes["n-0"].RaftID
	v.make(memberChange{add, v.self})
	v.make(memberChange{promote, v.self})
	for range 4 {
		v.make(v.plan())
	}
	if voters := v.voters(); len(voters) != 3 {
		t.Errorf("after four changes the voters are %v, want three", voters)
	}
}

// blockPort ends and refuses all connections to one node. It opens the port that it has blocked before.
func (w *world) blockPort(blocked *node) {
	w.change(func() {
		w.wire = func(from, to string) (ours, theirs net.Conn, err error) {
			if to == blocked.name {
				return nil, nil, errors.New("the port is blocked")
			}
			return w.pipe(from, to)
		}
	})
	w.hangUp(func(pair [2]string) bool { return pair[1] == blocked.name })
}

// The leader's own connections work, so raft sees no fault.
func TestALeaderWhosePortIsBlockedHandsOver(t *testing.T) {
	for nodes, voters := range map[int]int{3: 3, 4: 3, 7: 5} {
		bubble(t, func(t *testing.T, w *world) {
			w.start(nodes)
			blocked := w.settle(voters)
			w.blockPort(blocked)
			time.Sleep(2 * testLease)
			for _, n := range w.others(blocked) {
				if !n.leased() {
					t.Errorf("of %d nodes, %s has no lease: %+v", nodes, n.name, n.Status())
				}
			}
		})
	}
}

func TestVotersThatStopTogetherDelayNoPurge(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(5)
		w.settle(5)
		var stopping sync.WaitGroup
		for _, n := range nodes[:3] {
			w.change(func() { n.draining = true })
			stopping.Go(func() {
				if err := errors.Join(n.Leave(t.Context()), n.Release(t.Context())); err != nil {
					t.Errorf("%s stops: %v", n.name, err)
				}
				w.stop(n)
			})
		}
		stopping.Wait()
		if took := w.timePurge(nodes[4]); took > testHeartbeat {
			t.Errorf("a purge took %v, want %v at most", took, testHeartbeat)
		}
	})
}

// The leader takes a voter for failed only after ReplaceAfter, and gossip may list it as alive even longer.
func TestAVoterThatLeavesSoonAfterAFailureKeepsTheQuorum(t *testing.T) {
	for _, c := range []struct {
		nodes, failures int
		after           time.Duration
		hangs           bool // the failed voters' connections stay open
	}{
		{nodes: 3, failures: 1},
		{nodes: 3, failures: 1, hangs: true},
		{nodes: 3, failures: 1, after: 5 * time.Second},
		{nodes: 3, failures: 1, after: 15 * time.Second},
		{nodes: 5, failures: 2},
		{nodes: 5, failures: 2, after: 5 * time.Second, hangs: true},
	} {
		for _, role := range []string{"leader", "follower"} {
			t.Run(fmt.Sprintf("%s %+v", role, c), func(t *testing.T) {
				raceOnlyIf(t, c.nodes == 3 && c.after == 0)
				bubble(t, func(t *testing.T, w *world) {
					w.start(c.nodes)
					leaver := w.settle(c.nodes)
					followers := w.others(leaver)
					if role == "follower" {
						leaver = followers[0]
					}
					failed := followers[len(followers)-c.failures:]
					for _, n := range failed {
						if c.hangs {
							w.freeze(n)
							continue
						}
						w.change(func() { w.staleAlive = n.name })
						w.stop(n)
					}
					time.Sleep(c.after)
					w.leave(leaver)
					w.stop(leaver)
					time.Sleep(2 * testLease)
					w.timePurge(w.leader(slices.DeleteFunc(w.running(), func(n *node) bool { return slices.Contains(failed, n) })))
					w.open(leaver)
					w.until("a lease after the restart", 2*testLease, leaver.leased)
				})
			})
		}
	}
}
