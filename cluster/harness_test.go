package cluster

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/hashicorp/memberlist"
	"go.uber.org/goleak"

	"rookery/ring"
)

// memberlistsOwn ignores memberlist's probes, which end only some time after its Shutdown.
var memberlistsOwn = goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m, memberlistsOwn) }

var testKey = []byte("0123456789abcdef")

// waitTimeout bounds every wait. Only a failing test waits that long.
const waitTimeout = 30 * time.Second

// testCluster is several nodes on loopback sockets. bell receives a value whenever one of
// them changes or logs something.
type testCluster struct {
	t    *testing.T
	bell chan struct{}
}

func newTestCluster(t *testing.T) *testCluster {
	return &testCluster{t: t, bell: make(chan struct{}, 1)}
}

func (w *testCluster) ring() {
	select {
	case w.bell <- struct{}{}:
	default:
	}
}

// await waits until a condition holds. It checks it after each change.
func (w *testCluster) await(what string, holds func() bool) {
	w.t.Helper()
	deadline := time.NewTimer(waitTimeout)
	defer deadline.Stop()
	for !holds() {
		select {
		case <-w.bell:
		case <-deadline.C:
			w.t.Fatalf("timeout: %s", what)
		}
	}
}

// testNode is one node of a testCluster.
type testNode struct {
	*Cluster
	ring    *ring.Ring
	lines   *lines
	metrics *metrics.Set
}

// start starts a node, which is closed at the end of the test. set may change its
// options.
func (w *testCluster) start(name string, join []string, set func(*Options)) *testNode {
	w.t.Helper()
	r := &testNode{ring: &ring.Ring{}, lines: &lines{bell: w.ring}, metrics: metrics.NewSet()}
	o := Options{
		Name: name, Zone: "z1", Version: "test", GossipKey: testKey, Bind: "127.0.0.1:0",
		PeerAddress: "127.0.0.1:7947", Join: join, PeerProtocol: 2, PeerProtocolMin: 1,
		Ring: r.ring, OnChange: func([]Member) { w.ring() }, Profile: Loopback,
		Log: slog.New(r.lines), Metrics: r.metrics,
	}
	if set != nil {
		set(&o)
	}
	c, err := Start(context.Background(), o)
	if err != nil {
		w.t.Fatal(err)
	}
	r.Cluster = c
	w.t.Cleanup(func() {
		if err := c.Close(); err != nil {
			w.t.Errorf("close %s: %v", name, err)
		}
	})
	return r
}

// ready starts nodes that join the first one, and waits until each sees all of them ready.
func (w *testCluster) ready(set func(*Options), names ...string) []*testNode {
	w.t.Helper()
	var all []*testNode
	for _, name := range names {
		var join []string
		if len(all) > 0 {
			join = []string{all[0].Self().GossipAddress}
		}
		r := w.start(name, join, set)
		w.set(r, Ready)
		all = append(all, r)
	}
	for _, r := range all {
		w.awaitRing(r, names...) // which has joining members too
		w.await(r.Self().Name+" sees all nodes ready", func() bool {
			return !slices.ContainsFunc(names, func(name string) bool { return r.sees(name).State != Ready })
		})
	}
	return all
}

func (w *testCluster) set(r *testNode, s State) {
	w.t.Helper()
	if err := r.SetState(s); err != nil {
		w.t.Fatalf("%s becomes %s: %v", r.Self().Name, s, err)
	}
}

func (w *testCluster) awaitRing(r *testNode, members ...string) {
	w.t.Helper()
	w.await(r.Self().Name+" has the ring "+strings.Join(members, " "), func() bool {
		return slices.Equal(r.ring.Load().Members(), members)
	})
}

// sees returns the member with a name as r lists it, or a zero Member.
func (r *testNode) sees(name string) Member {
	for _, m := range r.Members() {
		if m.Name == name {
			return m
		}
	}
	return Member{}
}

func (w *testCluster) awaitState(r *testNode, name string, s State) {
	w.t.Helper()
	w.await(r.Self().Name+" sees "+name+" "+s.String(), func() bool {
		m := r.sees(name)
		return m.Name == name && m.State == s
	})
}

// impatient sets short timeouts, for tests that wait for the detection of a failure.
func impatient(c *memberlist.Config) {
	c.ProbeInterval = 200 * time.Millisecond
	c.ProbeTimeout = 100 * time.Millisecond
	c.SuspicionMult = 3
	c.AwarenessMaxMultiplier = 1
	c.GossipInterval = 20 * time.Millisecond
}

// lines is a slog.Handler that stores all messages.
type lines struct {
	mu   sync.Mutex
	kept []string
	bell func()
}

func (l *lines) Enabled(context.Context, slog.Level) bool { return true }
func (l *lines) WithAttrs([]slog.Attr) slog.Handler       { return l }
func (l *lines) WithGroup(string) slog.Handler            { return l }

func (l *lines) Handle(_ context.Context, r slog.Record) error {
	line := r.Level.String() + " " + r.Message
	r.Attrs(func(a slog.Attr) bool {
		line += " " + a.String()
		return true
	})
	l.mu.Lock()
	l.kept = append(l.kept, line)
	l.mu.Unlock()
	if l.bell != nil {
		l.bell()
	}
	return nil
}

// count returns how many lines have the prefix.
func (l *lines) count(prefix string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for _, line := range l.kept {
		if strings.HasPrefix(line, prefix) {
			n++
		}
	}
	return n
}

// quietLog returns a logger for memberlist that discards everything.
func quietLog() *log.Logger { return loudLog(slog.New(slog.DiscardHandler)) }

func loudLog(to *slog.Logger) *log.Logger {
	return gossipLog(to, newRejected(&Options{Now: time.Now, Log: to, Metrics: metrics.NewSet()}))
}

// partition simulates a network partition: nodes on one side cannot reach those on the
// other.
type partition struct {
	mu  sync.Mutex
	far map[string]bool // addresses on the other side
}

var errCut = errors.New("no route: the network is partitioned")

func (f *partition) cut(addresses ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.far = map[string]bool{}
	for _, a := range addresses {
		f.far[a] = true
	}
}

func (f *partition) between(a, b string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.far[a] != f.far[b]
}

// partitionedTransport is a node's transport that respects a partition.
type partitionedTransport struct {
	*memberlist.NetTransport
	at        string
	partition *partition
}

// transport opens sockets for one node.
func (f *partition) transport(t *testing.T) *partitionedTransport {
	t.Helper()
	s, err := listen(context.Background(), mustAddrPort("127.0.0.1:0"), quietLog())
	if err != nil {
		t.Fatal(err)
	}
	at := mustAddrPort("127.0.0.1:0").Addr()
	return &partitionedTransport{
		NetTransport: s.NetTransport, at: endpoint{at.String(), uint16(s.GetAutoBindPort())}.String(), partition: f,
	}
}

func (b *partitionedTransport) WriteToAddress(p []byte, a memberlist.Address) (time.Time, error) {
	if b.partition.between(b.at, a.Addr) {
		return time.Now(), nil
	}
	return b.NetTransport.WriteToAddress(p, a)
}

func (b *partitionedTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if b.partition.between(b.at, a.Addr) {
		return nil, errCut
	}
	return b.NetTransport.DialAddressTimeout(a, timeout)
}
