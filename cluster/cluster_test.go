package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/internal/object"
	"rookery/ring"
)

func mustAddrPort(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }

func TestThreeNodesAgree(t *testing.T) {
	w := newTestCluster(t)
	nodes := w.ready(slowToDetect, "rook-0", "rook-1", "rook-2")
	for _, n := range nodes {
		if !n.Joined() {
			t.Errorf("%s has not joined", n.Self().Name)
		}
		for i := range 100 {
			key := object.Key{Bucket: "b", Name: fmt.Sprint(i)}
			if got, want := n.ring.Load().Owners(key, 0), nodes[0].ring.Load().Owners(key, 0); !slices.Equal(got, want) {
				t.Fatalf("owners of %v: %q at %s, %q at rook-0", key, got, n.Self().Name, want)
			}
		}
	}
	got := nodes[0].sees("rook-2")
	want := nodes[2].Self()
	if got.Since.IsZero() {
		t.Error("Since is not set")
	}
	if !got.sameButSince(want) {
		t.Errorf("rook-0 sees %+v, rook-2 has %+v", got, want)
	}
}

// slowTransport delays the data that its node receives on the connections that it has
// dialed.
type slowTransport struct {
	memberlist.Transport
	reading func() // called when the node starts to read, after it has sent its state
	open    chan struct{}
}

type slowConn struct {
	net.Conn
	door *slowTransport
}

func (d *slowTransport) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	c, err := d.Transport.DialTimeout(address, timeout)
	return &slowConn{c, d}, err
}

func (c *slowConn) Read(p []byte) (int, error) {
	c.door.reading()
	<-c.door.open
	return c.Conn.Read(p)
}

// TestReadyWhileJoiningIsNotLost makes a node ready after it has sent its state and
// before it has received the other's. In memberlist's queue the change is then lost, see
// joiner. memberlist's own exchanges are disabled, so only the joiner can repair that.
func TestReadyWhileJoiningIsNotLost(t *testing.T) {
	inBubble(t, func(_ *testing.T, w *testCluster) {
		quiet := func(c *memberlist.Config) { c.PushPullInterval, c.ProbeInterval = time.Hour, time.Hour }
		nodes := w.ready(func(o *Options) { o.tune = quiet }, "rook-0", "rook-1")
		knocks := make(chan struct{}, 1)
		door := &slowTransport{Transport: w.network.open("127.0.0.1:0"), open: make(chan struct{})}
		door.reading = func() {
			select {
			case knocks <- struct{}{}:
			default:
			}
		}
		late := w.start("rook-2", []string{nodes[0].Self().GossipAddress}, func(o *Options) { o.Transport, o.tune = door, quiet })
		<-knocks
		w.set(late, Ready)
		close(door.open)
		for _, n := range append(nodes, late) {
			w.awaitRing(n, "rook-0", "rook-1", "rook-2")
		}
	})
}

func TestOnlyReadyNodesOwn(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0", "rook-1")
		late := w.start("rook-2", []string{nodes[0].Self().GossipAddress}, nil)
		w.awaitState(nodes[1], "rook-2", Joining)
		w.awaitRing(nodes[1], "rook-0", "rook-1")
		w.awaitRing(late, "rook-0", "rook-1")

		w.set(late, Ready)
		w.awaitRing(nodes[1], "rook-0", "rook-1", "rook-2")

		w.set(late, Draining)
		if slices.Contains(late.ring.Load().Members(), "rook-2") {
			t.Error("SetState(Draining) returned before the node's own ring was updated")
		}
		w.awaitState(nodes[0], "rook-2", Draining)
		w.awaitRing(nodes[0], "rook-0", "rook-1")
		if err := late.SetState(Ready); err == nil {
			t.Error("a draining node became ready again")
		}
		if err := late.SetState(Failed); err == nil {
			t.Error("SetState(Failed) succeeded")
		}
	})
}

func TestKilledNodeLeavesTheRing(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0", "rook-1", "rook-2")
		if err := nodes[1].Close(); err != nil { // no Leave: as if killed
			t.Fatal(err)
		}
		for _, n := range []*testNode{nodes[0], nodes[2]} {
			w.awaitState(n, "rook-1", Failed)
			w.awaitRing(n, "rook-0", "rook-2")
		}
		if err := nodes[1].SetState(Draining); !errors.Is(err, ErrClosed) {
			t.Errorf("SetState after Close: %v", err)
		}
		if err := nodes[1].Leave(context.Background()); !errors.Is(err, ErrClosed) {
			t.Errorf("Leave after Close: %v", err)
		}
	})
}

func TestLeavingNodeIsNotReportedAsFailed(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0", "rook-1")
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		if err := nodes[1].Leave(ctx); err != nil {
			t.Fatal(err)
		}
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		w.await("rook-1 is gone", func() bool { return nodes[0].sees("rook-1").Name == "" })
		w.awaitRing(nodes[0], "rook-0")
		if n := nodes[0].lines.count("WARN cluster member is failed"); n != 0 {
			t.Error("the node that left was reported as failed")
		}
	})
}

func TestLeaveWaitsNoLongerThanItsContext(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0", "rook-1")
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if err := nodes[1].Leave(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("Leave: %v", err)
		}
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		w.await("rook-1 is gone all the same", func() bool { return nodes[0].sees("rook-1").Name == "" })
	})
}

func TestUnfitNodesStayOutOfTheRing(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		a := w.ready(nil, "rook-0")[0]
		for _, c := range []struct {
			name   string
			set    func(*Options)
			reason string
		}{
			{"fingerprint", func(o *Options) { o.Fingerprint = "ring0" }, `its ring fingerprint is "ring0"`},
			{
				"protocol", func(o *Options) { o.PeerProtocol, o.PeerProtocolMin = 4, 3 },
				"it speaks the peer protocols 3 to 4, this node 1 to 2",
			},
		} {
			b := w.start(c.name, []string{a.Self().GossipAddress}, c.set)
			w.set(b, Ready)
			w.awaitState(a, c.name, Ready)
			w.awaitRing(a, "rook-0")
			w.awaitState(b, "rook-0", Ready)
			w.awaitRing(b, c.name)
			if got := a.sees(c.name).Unfit; !strings.HasPrefix(got, c.reason) {
				t.Errorf("%s is unfit because %q", c.name, got)
			}
			if n := a.lines.count("WARN cluster member is incompatible, no reads to or from it member=" + c.name); n != 1 {
				t.Errorf("%s: the reason was logged %d times", c.name, n)
			}
		}
		// During a rolling upgrade the versions differ by one.
		w.set(w.start("rook-1", []string{a.Self().GossipAddress}, func(o *Options) { o.PeerProtocol, o.PeerProtocolMin = 3, 2 }), Ready)
		w.awaitRing(a, "rook-0", "rook-1")
	})
}

// foreign is a memberlist delegate with arbitrary metadata, of a program that has the
// right key.
type foreign struct {
	delegate
	meta []byte
}

func (f foreign) NodeMeta(int) []byte { return f.meta }

func TestMalformedMetadataIsListedAndUnfit(t *testing.T) {
	w := newTestCluster(t)
	a := w.ready(nil, "rook-0")[0]
	config := memberlist.DefaultLocalConfig()
	config.Name, config.BindAddr, config.BindPort, config.AdvertisePort = "outsider", "127.0.0.1", 0, 0
	config.SecretKey, config.Delegate = testKey, foreign{meta: []byte{metaFormat, byte(Ready), 0xff}}
	config.Logger = quietLog()
	outsider, err := memberlist.Create(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = outsider.Shutdown() })
	if _, err := outsider.Join([]string{a.Self().GossipAddress}); err != nil {
		t.Fatal(err)
	}
	w.await("rook-0 lists the foreign node", func() bool { return a.sees("outsider").Name != "" })
	if m := a.sees("outsider"); m.Unfit != errMeta.Error() || m.State != Joining {
		t.Errorf("the foreign node is listed as %+v", m)
	}
	w.awaitRing(a, "rook-0")
}

func TestWrongKeyNeverJoins(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		a := w.ready(nil, "rook-0")[0]
		b := w.start("rook-1", []string{a.Self().GossipAddress}, func(o *Options) { o.GossipKey = bytes.Repeat([]byte{7}, 32) })
		w.set(b, Ready)
		w.await("three attempts to join", func() bool { return b.counters.joinFailures.Get() >= 3 })
		if n := b.lines.count("WARN cannot reach a node to join"); n != 1 {
			t.Errorf("the failure was logged as a warning %d times", n)
		}
		if len(a.Members()) != 1 || len(b.Members()) != 1 || b.Joined() {
			t.Errorf("nodes with different keys have joined: %+v and %+v", a.Members(), b.Members())
		}
		w.awaitRing(b, "rook-1")
	})
}

// TestPartitionHeals checks that nodes rejoin after memberlist has given up on them.
func TestPartitionHeals(t *testing.T) {
	inBubble(t, func(_ *testing.T, w *testCluster) {
		forgetful := func(o *Options) {
			o.tune = func(c *memberlist.Config) {
				c.GossipToTheDeadTime = time.Nanosecond
				c.PushPullInterval = time.Hour
			}
		}
		nodes := w.ready(forgetful, "rook-0", "rook-1", "rook-2")
		w.network.cut(nodes[2].Self().GossipAddress)
		w.awaitRing(nodes[0], "rook-0", "rook-1")
		w.awaitRing(nodes[1], "rook-0", "rook-1")
		w.awaitRing(nodes[2], "rook-2")
		failures := nodes[2].counters.joinFailures.Get()
		w.await("rook-2 has tried again in vain", func() bool { return nodes[2].counters.joinFailures.Get() > failures+1 })
		w.network.cut()
		for _, n := range nodes {
			w.awaitRing(n, "rook-0", "rook-1", "rook-2")
		}
	})
}

func TestCrashedNodeComesBackAtAnotherAddress(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		quick := func(o *Options) {
			o.tune = func(c *memberlist.Config) {
				c.DeadNodeReclaimTime = time.Nanosecond
			}
		}
		nodes := w.ready(quick, "rook-0", "rook-1")
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		w.awaitState(nodes[0], "rook-1", Failed)
		again := w.start("rook-1", []string{nodes[0].Self().GossipAddress}, quick)
		w.set(again, Ready)
		w.awaitRing(nodes[0], "rook-0", "rook-1")
		w.awaitState(nodes[0], "rook-1", Ready)
		if got, want := nodes[0].sees("rook-1").GossipAddress, again.Self().GossipAddress; got != want {
			t.Errorf("rook-1 is listed at %s, want %s", got, want)
		}
	})
}

func TestExchangeReachesANodeThatRestartedUnnoticed(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(slowToDetect, "rook-0", "rook-1")
		address := nodes[0].Self().GossipAddress
		if err := nodes[0].Close(); err != nil {
			t.Fatal(err)
		}
		again := w.start("rook-0", nil, func(o *Options) {
			slowToDetect(o)
			o.Bind = address
		})
		nodes[1].Exchange()
		w.awaitState(again, "rook-1", Ready)
	})
}

// dropsReady makes memberlist drop a node's first update after it became ready.
type dropsReady struct {
	node  string
	drops atomic.Int32
}

// NotifyAlive implements memberlist.AliveDelegate.
func (d *dropsReady) NotifyAlive(n *memberlist.Node) error {
	if m, err := decodeMeta(n.Meta); err == nil && n.Name == d.node && m.state == Ready && d.drops.Add(1) == 1 {
		return errors.New("dropped by the test")
	}
	return nil
}

// TestDroppedUpdateIsRepeated drops a node's update, as memberlist does when it corrects old news about the
// node at the same moment.
func TestDroppedUpdateIsRepeated(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		d := &dropsReady{node: "rook-0"}
		nodes := w.ready(func(o *Options) {
			if o.Name == d.node {
				o.tune = func(c *memberlist.Config) { c.Alive = d }
			}
		}, "rook-0", "rook-1")
		if d.drops.Load() < 2 || nodes[1].sees("rook-0").State != Ready {
			t.Errorf("%d updates, and rook-0 is listed as %+v", d.drops.Load(), nodes[1].sees("rook-0"))
		}
	})
}

// slowToDetect makes nodes never detect a failure by themselves.
func slowToDetect(o *Options) {
	o.tune = func(c *memberlist.Config) { c.ProbeInterval, c.PushPullInterval = time.Hour, time.Hour }
}

func (w *testCluster) setDisk(r *testNode, disk byte) {
	w.t.Helper()
	if err := r.SetCouncil([16]byte{1}, [16]byte{disk}); err != nil {
		w.t.Fatal(err)
	}
}

func TestCrashedNodeWithItsDiskReplacesItself(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(slowToDetect, "rook-0", "rook-1", "rook-2")
		w.setDisk(nodes[1], 7)
		for _, i := range []int{0, 2} {
			w.await("the others list its disk", func() bool { return nodes[i].sees("rook-1").Disk == [16]byte{7} })
		}
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		again := w.start("rook-1", []string{nodes[0].Self().GossipAddress}, slowToDetect)
		w.setDisk(again, 7)
		w.set(again, Ready)
		for _, i := range []int{0, 2} {
			w.await("the others list its new address", func() bool {
				m := nodes[i].sees("rook-1")
				return m.State == Ready && m.GossipAddress == again.Self().GossipAddress
			})
			w.awaitRing(nodes[i], "rook-0", "rook-1", "rook-2")
			if n := nodes[i].lines.count("ERROR two nodes have the same name"); n != 0 {
				t.Error("it was reported as another node with the same name")
			}
		}
	})
}

// TestAnotherDiskReplacesNoNode starts a node with the name of a crashed one, but another disk. It may be
// another machine with a wrong name, so it has to wait until the crash is detected.
func TestAnotherDiskReplacesNoNode(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(slowToDetect, "rook-0", "rook-1")
		w.setDisk(nodes[1], 7)
		w.await("rook-0 lists its disk", func() bool { return nodes[0].sees("rook-1").Disk == [16]byte{7} })
		old := nodes[1].Self().GossipAddress
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		other := w.start("rook-1", []string{nodes[0].Self().GossipAddress}, slowToDetect)
		w.setDisk(other, 8)
		w.await("it has tried to join several times", func() bool { return nodes[0].lines.count("DEBUG Conflicting address for rook-1") > 5 })
		if got := nodes[0].sees("rook-1").GossipAddress; got != old {
			t.Errorf("rook-1 is listed at %s, want %s", got, old)
		}
	})
}

// TestTwoNodesOfOneNameAreReported starts a second node with a name that is in use. Even a copy of the first
// one's disk does not help it.
func TestTwoNodesOfOneNameAreReported(t *testing.T) {
	for _, disk := range []byte{7, 8} {
		inBubble(t, func(t *testing.T, w *testCluster) {
			var passed atomic.Int64
			clock := func(o *Options) { o.Now = func() time.Time { return time.Now().Add(time.Duration(passed.Load())) } }
			nodes := w.ready(clock, "rook-0", "rook-1")
			w.setDisk(nodes[1], 7)
			twin := w.start("rook-1", []string{nodes[0].Self().GossipAddress}, clock)
			w.setDisk(twin, disk)
			reports := func(n *testNode) bool {
				return n.lines.count("ERROR two nodes have the same name") == 1 && n.counters.conflicts.Get() == 1
			}
			w.await("the twin reports it", func() bool { return reports(twin) })
			w.await("rook-0 reports it after a while", func() bool {
				passed.Add(int64(returnsWithin))
				return reports(nodes[0])
			})
			names := func(n *testNode) string { return strings.Join(n.NamesUsedTwice(), " ") }
			w.await("both name it", func() bool { return names(twin) == "rook-1" && names(nodes[0]) == "rook-1" })
			if err := twin.Close(); err != nil {
				t.Fatal(err)
			}
			w.await("rook-0 no longer names it", func() bool {
				passed.Add(int64(disputeLasts))
				return names(nodes[0]) == ""
			})
			if got, want := nodes[0].sees("rook-1").GossipAddress, nodes[1].Self().GossipAddress; got != want {
				t.Errorf("rook-1 is listed at %s, want the first node's address %s", got, want)
			}
		})
	}
}

func TestNodeAlone(t *testing.T) {
	w := newTestCluster(t)
	a := w.start("only", nil, func(o *Options) { o.GossipKey, o.Bind = nil, "" })
	if !a.Joined() {
		t.Error("a node without join entries has not joined")
	}
	w.set(a, Ready)
	if got := a.ring.Load().Members(); !slices.Equal(got, []string{"only"}) {
		t.Errorf("the ring after SetState(Ready): %q", got)
	}
	if m := a.Self(); m.GossipAddress != "" || m.PeerAddress != "127.0.0.1:7947" {
		t.Errorf("Self is %+v", m)
	}
	if err := a.Leave(context.Background()); err != nil {
		t.Error(err)
	}
	if len(a.ring.Load().Members()) != 0 {
		t.Error("the node is in the ring after Leave")
	}
}

func TestCouncilIsGossiped(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0", "rook-1")
		id, disk := [16]byte{1, 2, 3, 15: 16}, [16]byte{4}
		if err := nodes[1].SetCouncil(id, disk); err != nil {
			t.Fatal(err)
		}
		w.await("rook-0 knows rook-1's council", func() bool { m := nodes[0].sees("rook-1"); return m.Council == id && m.Disk == disk })
	})
}

func TestPortInUseIsNamed(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	address := taken.Addr().String()
	_, err = Start(context.Background(), Options{Name: "rook-0", GossipKey: testKey, Bind: address, Ring: &ring.Ring{}})
	if err == nil || !strings.Contains(err.Error(), "listen for gossip on "+address) ||
		!strings.Contains(err.Error(), "address already in use") {
		t.Errorf("the error does not name %s: %v", address, err)
	}
}

func TestMetrics(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		nodes := w.ready(nil, "rook-0", "rook-1")
		w.start("rook-2", []string{nodes[0].Self().GossipAddress}, func(o *Options) { o.Fingerprint = "ring0" })
		w.awaitState(nodes[0], "rook-2", Joining)
		var page bytes.Buffer
		nodes[0].metrics.WritePrometheus(&page)
		for _, line := range []string{
			`rookery_cluster_members{state="ready"} 2`,
			`rookery_cluster_members{state="joining"} 1`,
			`rookery_cluster_members{state="failed"} 0`,
			`rookery_cluster_unfit_members 1`,
			`rookery_ring_members 2`,
			`rookery_ring_changes_total 2`,
			`rookery_ring_info{fingerprint="` + ring.Fingerprint() + `"} 1`,
			fmt.Sprintf("rookery_ring_digest %d", uint32(ring.Build([]string{"rook-0", "rook-1"}).Digest())),
		} {
			if !strings.Contains(page.String(), line+"\n") {
				t.Errorf("no line %s in\n%s", line, page.String())
			}
		}
	})
}

// TestEachZoneHasItsOwnRing stops the only node of a zone. The other zone's ring stays as it is, and the
// digest shows whether nodes agree about all zones.
func TestEachZoneHasItsOwnRing(t *testing.T) {
	inBubble(t, func(t *testing.T, w *testCluster) {
		zone := func(name string) func(*Options) {
			return func(o *Options) { o.Zone, o.AllZones = name, new(ring.Ring) }
		}
		a := w.start("a", nil, zone("z1"))
		join := []string{a.Self().GossipAddress}
		b, c := w.start("b", join, zone("z2")), w.start("c", join, zone("z1"))
		for _, n := range []*testNode{a, b, c} {
			w.set(n, Ready)
		}
		w.awaitRing(a, "a", "c")
		w.awaitRing(c, "a", "c")
		w.awaitRing(b, "b")
		w.await("the same digest on all nodes", func() bool {
			return a.owners.Load() == ring.Digest([]string{"a", "b", "c"}) &&
				b.owners.Load() == a.owners.Load() && c.owners.Load() == a.owners.Load()
		})
		before := a.ring.Load()
		w.set(b, Draining)
		w.awaitRing(b)
		w.awaitState(a, "b", Draining)
		if a.ring.Load() != before {
			t.Error("a change in another zone has changed the ring")
		}
		if got := a.opts.AllZones.Load().Members(); !slices.Equal(got, []string{"a", "c"}) {
			t.Errorf("the ring of all zones has %q", got)
		}
	})
}
