package scale

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/cluster"
	"rookery/internal/testkit"
	"rookery/ring"
)

// gossipCluster is a large cluster in which only a few nodes are ready. The test measures how fast updates spread,
// and a ring with few members is cheap to build.
type gossipCluster struct {
	t     *testing.T
	net   *network
	nodes []*gossipNode
}

type gossipNode struct {
	*cluster.Cluster
	name string
	port *port
	ring ring.Ring
}

func (w *gossipCluster) start(i int) {
	c := &gossipNode{name: fmt.Sprintf("rook-%d", i), port: w.net.open(i)}
	o := cluster.Options{
		Name: c.name, GossipKey: []byte("0123456789abcdef"), PeerAddress: fmt.Sprintf("%s:7947", c.port.ip),
		PeerProtocol: 1, Ring: &c.ring, Profile: cluster.LAN, Transport: c.port,
	}
	if i > 0 {
		o.Join = []string{w.nodes[0].port.String()}
	}
	var err error
	c.Cluster, err = cluster.Start(context.Background(), o)
	testkit.Must(w.t, err)
	w.nodes = append(w.nodes, c)
}

func (w *gossipCluster) ready(i int) {
	testkit.Must(w.t, w.nodes[i].SetState(cluster.Ready))
}

// times records when an update had reached the first node, half of the nodes, and all of them.
type times struct{ first, half, all time.Duration }

func (t times) String() string {
	round := func(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
	return fmt.Sprintf("first %v, half %v, all %v", round(t.first), round(t.half), round(t.all))
}

// await polls on the fake clock until knows returns true for every node.
func (w *gossipCluster) await(what string, every time.Duration, knows func(*gossipNode) bool) times {
	w.t.Helper()
	var got times
	start := time.Now()
	for left := slices.Clone(w.nodes); len(left) > 0; {
		time.Sleep(every)
		passed := time.Since(start)
		if passed > 10*time.Minute {
			w.t.Fatalf("%s: %d of %d nodes never learned of it", what, len(left), len(w.nodes))
		}
		left = slices.DeleteFunc(left, knows)
		if got.first == 0 && len(left) < len(w.nodes) {
			got.first = passed
		}
		if got.half == 0 && 2*len(left) <= len(w.nodes) {
			got.half = passed
		}
		got.all = passed
	}
	return got
}

func (w *gossipCluster) awaitRing(what string, members ...string) times {
	w.t.Helper()
	slices.Sort(members)
	digest := ring.Build(members).Digest()
	return w.await(what, 10*time.Millisecond, func(c *gossipNode) bool { return c.ring.Load().Digest() == digest })
}

// gone removes a node from the set that await polls.
func (w *gossipCluster) gone(i int) *gossipNode {
	c := w.nodes[i]
	w.nodes = slices.Delete(slices.Clone(w.nodes), i, i+1)
	return c
}

func (w *gossipCluster) close(all []*gossipNode) {
	var closing sync.WaitGroup
	for _, c := range all {
		closing.Go(func() {
			if err := c.Close(); err != nil {
				w.t.Error(err)
			}
		})
	}
	closing.Wait()
	time.Sleep(time.Minute) // lets memberlist's last probes finish
}

// This test measures how long it takes until every node has the new ring after a node becomes ready, leaves, or is
// killed.
func TestAgreementAtScale(t *testing.T) {
	for _, n := range sizes(t) {
		began := time.Now()
		synctest.Test(t, func(t *testing.T) { agree(t, n) })
		t.Logf("%4d nodes: simulated in %v", n, time.Since(began).Round(time.Millisecond))
	}
}

func agree(t *testing.T, n int) {
	w := &gossipCluster{t: t, net: &network{ports: make(map[string]*port)}}
	for i := range n {
		w.start(i)
	}
	all := slices.Clone(w.nodes)
	defer w.close(all)
	t.Logf("%4d nodes start at once; all know all: %v",
		n, w.await("the members", 250*time.Millisecond, func(c *gossipNode) bool { return len(c.Members()) == n }))
	for i := range 3 {
		w.ready(i)
	}
	t.Logf("%4d nodes, still full of that news, 3 become ready: %v", n, w.awaitRing("the first ring", "rook-0", "rook-1", "rook-2"))
	time.Sleep(time.Minute)

	const rest = 30 * time.Second
	packets, bytes := w.net.sent()
	time.Sleep(rest)
	laterPackets, laterBytes := w.net.sent()
	each := rest.Seconds() * float64(n)
	t.Logf("%4d nodes at rest: %.1f packets and %.0f bytes a second and node",
		n, float64(laterPackets-packets)/each, float64(laterBytes-bytes)/each)

	last := w.nodes[n-1].name
	w.ready(n - 1)
	t.Logf("%4d nodes, one becomes ready: %v", n, w.awaitRing("a node that is ready", "rook-0", "rook-1", "rook-2", last))

	leaver := w.gone(1)
	left := make(chan error, 1)
	go func() { left <- leaver.Leave(context.Background()) }()
	t.Logf("%4d nodes, one leaves: %v", n, w.awaitRing("a node that leaves", "rook-0", "rook-2", last))
	if err := <-left; err != nil {
		t.Error(err)
	}

	killed := w.gone(1)
	if err := killed.port.Shutdown(); err != nil {
		t.Error(err)
	}
	t.Logf("%4d nodes, one is killed: %v", n, w.awaitRing("a node that is killed", "rook-0", last))
}
