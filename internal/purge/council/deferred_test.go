package council

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// addWithoutVotes adds nodes that never vote to a council of three.
func (w *world) addWithoutVotes(count int) (added []*node) {
	for i := range count {
		n := w.add(fmt.Sprint("gpu-", i))
		n.noVote, added = true, append(added, n)
		w.open(n)
	}
	w.settle(3)
	return added
}

func TestSlowDisksWithoutAVoteDelayNoPurge(t *testing.T) {
	for _, c := range []struct {
		slow  int
		write time.Duration
	}{{1, 2 * time.Second}, {4, 2 * time.Second}, {8, 700 * time.Millisecond}, {4, 20 * time.Second}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			raceOnlyIf(t, c.slow == 1)
			bubble(t, func(t *testing.T, w *world) {
				writer := w.start(3)[1]
				slow := w.addWithoutVotes(c.slow)
				for _, n := range slow {
					n.disk.slow(c.write)
				}
				if until := w.purgeFor(writer, time.Minute, 0); until != 0 {
					t.Errorf("purges were slow for %v, want none", until)
				}
				for _, n := range slow {
					if !n.leased() {
						t.Errorf("%s has the status %+v, want a lease", n.name, n.Status())
					}
				}
			})
		})
	}
}

func TestANodeThatHasLostAConfirmedPurgeAppliesItBeforeItsNextLease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		writer := w.start(3)[1]
		n := w.addWithoutVotes(1)[0]
		n.disk.slow(time.Minute)
		w.timePurge(writer)
		confirmed := n.state.PurgeIndex().Applied
		n.disk.fail(errors.New("power cut"))
		w.stop(n)
		n.disk.fail(nil)
		n.disk.slow(0)
		if entry, _ := n.disk.Get(logKey(confirmed)); entry != nil {
			t.Fatalf("the disk has entry %d, want it lost", confirmed)
		}
		w.open(n)
		w.until("the lease returns", time.Minute, n.leased)
		if got := n.state.PurgeIndex().Applied; got <= confirmed {
			t.Errorf("the node has a lease at entry %d, want one after %d", got, confirmed)
		}
	})
}

func TestANodeWithoutAVoteLosesItsLeaseWithItsDisk(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		w.start(3)
		n := w.addWithoutVotes(1)[0]
		n.disk.fail(errors.New("broken"))
		w.until("the lease ends", 2*testLease, func() bool { return !n.leased() })
		n.disk.fail(nil)
		w.until("the lease returns", time.Minute, n.leased)
	})
}

// A leader with old gossip may give the vote to a node that wants none.
func TestAVoterSyncsEvenIfItWantsNoVote(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		nodes := w.start(2)
		n := w.join("n-2", func(o *Options) { o.NoVote = true })
		w.settle(3)
		n.disk.slow(400 * time.Millisecond)
		if took := w.timePurge(nodes[0]); took < 400*time.Millisecond {
			t.Errorf("a purge took %v, want it to wait for the voter's disk", took)
		}
	})
}

func TestOnlyAPromotionGivesAVote(t *testing.T) {
	members := raft.Configuration{Servers: []raft.Server{{ID: "a", Suffrage: raft.Voter}, {ID: "b", Suffrage: raft.Nonvoter}}}
	entries := []*raft.Log{{Data: []byte("other")}, {Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)}}
	for member, want := range map[string]bool{"a": true, "b": false, "c": false} {
		if got := givesVote(entries, member); got != want {
			t.Errorf("%s: got %v, want %v", member, got, want)
		}
	}
}
