package cluster

import (
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// This file has healthy nodes that count as failed, or as a second node with the same name.

func onLAN(o *Options) { o.Profile = LAN }

func TestAHealthyNodeOwnsItsKeysSoonAfterAPartition(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(onLAN, "rook-0", "rook-1", "rook-2")
		wantRings := func(when string, sizes ...int) {
			for i, n := range nodes {
				if got := n.ring.Load().Members(); len(got) != sizes[i] {
					t.Errorf("%s: rook-%d has the ring %v, want %d nodes", when, i, got, sizes[i])
				}
			}
		}
		w.network.cut(nodes[2].Self().GossipAddress)
		time.Sleep(13 * time.Second)
		wantRings("after 13 s", 3, 3, 3)
		time.Sleep(10 * time.Minute)
		wantRings("after ten minutes", 2, 2, 1)
		w.network.cut()
		time.Sleep(40 * time.Second) // two rounds of the joiner
		wantRings("40 s after the partition", 3, 3, 3)
	})
}

// A node restarts with another disk and address, and the others take long to give up the old address.
func TestARestartThatLooksLikeTwoNodesIsReportedOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(func(o *Options) {
			o.tune = func(c *memberlist.Config) { c.SuspicionMult = 150 } // a minute
		}, "rook-0", "rook-1")
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		again := w.start("rook-1", []string{nodes[0].Self().GossipAddress}, nil)
		w.set(again, Ready)
		for began := time.Now(); nodes[0].sees("rook-1").GossipAddress != again.Self().GossipAddress; time.Sleep(time.Second) {
			if time.Since(began) > 5*time.Minute {
				t.Fatalf("rook-1 is listed as %+v, want its new address", nodes[0].sees("rook-1"))
			}
		}
		time.Sleep(75 * time.Second)
		synctest.Wait()
		if got := nodes[0].lines.count("ERROR two nodes have the same name"); got != 1 {
			t.Errorf("rook-0 has logged %d errors, want 1", got)
		}
		if got := slices.Concat(nodes[0].NamesUsedTwice(), again.NamesUsedTwice()); len(got) > 0 {
			t.Errorf("the nodes still report %v, want no name", got)
		}
	})
}

func TestANameThatAllNodesHaveIsReportedWithoutGaps(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0")
		seeds := []string{nodes[0].Self().GossipAddress}
		for range 3 {
			nodes = append(nodes, w.start("rook-0", seeds, nil))
			seeds = append(seeds, nodes[len(nodes)-1].Self().GossipAddress)
		}
		time.Sleep(time.Minute)
		for second := range 120 {
			for i, n := range nodes {
				if got := n.NamesUsedTwice(); !slices.Equal(got, []string{"rook-0"}) {
					t.Fatalf("in second %d, node %d reports %v, want rook-0", second, i, got)
				}
			}
			time.Sleep(time.Second)
		}
	})
}

// cannotDial is a transport that cannot connect to one address.
type cannotDial struct {
	*memoryTransport
	address string
}

func (c cannotDial) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	if address == c.address {
		return nil, errCut
	}
	return c.memoryTransport.DialTimeout(address, timeout)
}

// dropsAddress makes memberlist drop all news of a node at one address.
type dropsAddress string

// NotifyAlive implements memberlist.AliveDelegate.
func (d dropsAddress) NotifyAlive(n *memberlist.Node) error {
	if n.Address() == string(d) {
		return errors.New("dropped by the test")
	}
	return nil
}

// A clone has a copy of a living node's disk and cannot connect to that node, so it takes the node for its own crashed
// process. The living node wins the name back each time.
func TestACloneClaimsALivingNodesNameOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		transport := w.network.open("127.0.0.1:0")
		witness := w.ready(func(o *Options) {
			o.tune = func(c *memberlist.Config) { c.Alive = dropsAddress(transport.address.String()) }
		}, "rook-0")[0]
		join := []string{witness.Self().GossipAddress}
		living := w.start("rook-1", join, nil)
		w.setDisk(living, 7)
		w.await("rook-0 lists its disk", func() bool { return witness.sees("rook-1").Disk == [16]byte{7} })
		clone := w.start("rook-1", join, func(o *Options) { o.Transport = cannotDial{transport, living.Self().GossipAddress} })
		w.setDisk(clone, 7)
		for range 12 {
			time.Sleep(5 * time.Second)
			clone.Exchange() // as a node without a leader does
		}
		if got := clone.lines.count("INFO announced that this node has left its old address"); got != 1 {
			t.Errorf("the clone has claimed the name %d times, want once", got)
		}
	})
}
