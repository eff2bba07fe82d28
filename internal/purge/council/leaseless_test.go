package council

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestANewLeaderWaitsOnlyForMembersThatMayHoldALease(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.tune = func(o *Options) { o.Lease = 4 * testLease } // it outlasts an election
		nodes := w.start(9)
		leader := w.settle(5)
		failedLongAgo, released, returned, justFailed := nodes[5], nodes[6], nodes[7], nodes[8]
		w.stop(failedLongAgo)
		w.stop(returned)
		time.Sleep(time.Minute)
		w.open(returned)
		w.settle(5)
		w.split("n-7 n-8", "n-0 n-1 n-2 n-3 n-4 n-6")
		if err := released.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.stop(released)
		w.stop(leader)
		next := w.leader(nodes[:5])
		for _, n := range []*node{failedLongAgo, released} {
			if wait := w.waitFor(next, n); wait != 0 {
				t.Errorf("the next leader waits %v for %s, want 0", wait, n.name)
			}
		}
		w.checkWait(next, returned)
		w.checkWait(next, justFailed)
	})
}

func TestOnlyTheNewestTickSaysWhoHasNoLease(t *testing.T) {
	m := newMachine()
	listing := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(encodeTick(1), 7), 42)
	for _, c := range []struct {
		name string
		term uint64
		tick []byte
		want []memberSum
	}{
		{"a tick of its own term", 7, listing, []memberSum{42}},
		{"a tick of 0.4.0", 7, encodeTick(1), nil},
		{"a tick that was appended in a later term", 9, listing, nil},
	} {
		m.Apply(&raft.Log{Index: m.state.PurgeIndex().Applied + 1, Term: 7, Data: listing})
		m.Apply(&raft.Log{Index: m.state.PurgeIndex().Applied + 1, Term: c.term, Data: c.tick})
		got := m.Apply(&raft.Log{Index: m.state.PurgeIndex().Applied + 1, Term: 10, Data: encodeTick(1)}).(appliedTick)
		if !slices.Equal(got.leaselessBefore, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got.leaselessBefore, c.want)
		}
	}
}
