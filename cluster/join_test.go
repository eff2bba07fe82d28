package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// joinerTest is a joiner with simulated members, DNS and connections.
type joinerTest struct {
	joiner
	lines   lines
	down    map[string]bool // addresses that refuse connections
	gone    map[string]bool // addresses that drop packets
	dns     map[string][]netip.Addr
	known   []Member
	mu      sync.Mutex // guards called, and known while attempts run
	called  []string
	rounds  atomic.Int64
	nothing atomic.Bool
}

var errDown = errors.New("connection refused")

const dialTimeout = 5 * time.Second

func newJoinerTest(t *testing.T, entries ...string) *joinerTest {
	t.Helper()
	n := &joinerTest{down: map[string]bool{}, gone: map[string]bool{}, dns: map[string][]netip.Addr{}}
	parsed, err := parseJoin(entries)
	if err != nil {
		t.Fatal(err)
	}
	n.joiner = joiner{
		news: make(chan struct{}, 1), lost: make(chan struct{}, 1),
		entries: parsed, self: "self",
		lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
			if ips, ok := n.dns[host]; ok {
				return ips, nil
			}
			return nil, errors.New("no such host")
		},
		isOwn: func(a netip.AddrPort) bool { return a == mustAddrPort("10.0.0.1:7946") },
		members: func() []Member {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.known
		},
		contact: func(address string) error {
			n.record(address)
			switch {
			case n.gone[address]:
				time.Sleep(dialTimeout)
				return errDown
			case n.down[address]:
				return errDown
			}
			return nil
		},
		interval: interval{alone: time.Second, company: 15 * time.Second, soon: 2 * time.Second},
		log:      slog.New(&n.lines), failures: metrics.NewSet().NewCounter("failures"),
		former: func() *former { return nil },
		alone:  &n.nothing, after: func() { n.rounds.Add(1) },
	}
	n.prepare()
	return n
}

func (n *joinerTest) record(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.called = append(n.called, address)
}

// takeCalls returns and removes the addresses that were contacted, sorted.
func (n *joinerTest) takeCalls() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	called := n.called
	n.called = nil
	slices.Sort(called)
	return called
}

func (n *joinerTest) setMembers(members []Member) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.known = members
}

// round starts a round and waits for its attempts. It reports whether there is another node.
func (n *joinerTest) round(ctx context.Context) (company bool) {
	n.startRound(ctx)
	n.work.Wait()
	select {
	case <-n.exchanged:
		return true
	default:
		present, _ := n.addresses()
		return len(present) > 0
	}
}

// start runs the joiner in a bubble until the test ends. It returns when all goroutines are blocked.
func (n *joinerTest) start(t *testing.T) {
	t.Helper()
	var running sync.WaitGroup
	running.Go(func() { n.run(t.Context()) })
	t.Cleanup(running.Wait)
	synctest.Wait()
}

func (n *joinerTest) expect(t *testing.T, company bool, called ...string) {
	t.Helper()
	if gotCompany, got := n.round(t.Context()), n.takeCalls(); gotCompany != company || !slices.Equal(got, called) {
		t.Errorf("round: company %v, called %q; want %v, %q", gotCompany, got, company, called)
	}
}

func TestJoinerContactsMissingNodes(t *testing.T) {
	n := newJoinerTest(t, "10.0.0.1:7946", "10.0.0.2:7946", "dns+rook:7946")
	n.dns["rook"] = []netip.Addr{
		netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("::ffff:10.0.0.2"),
		netip.MustParseAddr("10.0.0.3"), netip.MustParseAddr("fd00::4"),
	}
	n.down["10.0.0.3:7946"] = true
	n.round(t.Context())
	// An address that two entries name is contacted again if its first attempt has ended before the lookup.
	got, want := slices.Compact(n.takeCalls()), []string{"10.0.0.2:7946", "10.0.0.3:7946", "[fd00::4]:7946"}
	if !slices.Equal(got, want) {
		t.Errorf("called %q, want %q", got, want)
	}

	n.known = []Member{
		{Name: "self", GossipAddress: "10.0.0.1:7946"},
		{Name: "b", GossipAddress: "10.0.0.2:7946", State: Ready},
		{Name: "c", GossipAddress: "10.0.0.3:7946", State: Failed},
		{Name: "d", GossipAddress: "[fd00::4]:7946", State: Draining},
		{Name: "e", GossipAddress: "10.0.0.5:7946", State: Failed},
	}
	n.expect(t, true, "10.0.0.3:7946", "10.0.0.5:7946")
	if n.nothing.Load() {
		t.Error("alone is set although there are other nodes")
	}
}

// TestJoinerSendsChangesDirectly checks that a change of this node is sent to
// tellDirectly nodes, because gossip may lose it.
func TestJoinerSendsChangesDirectly(t *testing.T) {
	n := newJoinerTest(t)
	for i := range 5 {
		address := fmt.Sprintf("10.0.0.%d:7946", 2+i)
		n.known = append(n.known, Member{Name: fmt.Sprint(i), GossipAddress: address, State: Ready})
	}
	n.known = append(n.known, Member{Name: "self", GossipAddress: "10.0.0.1:7946"})
	expectSent := func(want int) {
		t.Helper()
		n.called = nil
		n.round(context.Background())
		slices.Sort(n.called)
		if got := len(slices.Compact(n.called)); got != want {
			t.Errorf("called %q, want %d of them", n.called, want)
		}
	}
	expectSent(tellDirectly)
	expectSent(0)
	n.audience.Store(new(audience))
	expectSent(tellDirectly)
	expectSent(0)

	n.audience.Store(new(audience))
	for _, m := range n.known[:4] {
		n.down[m.GossipAddress] = true
	}
	expectSent(5) // four are unreachable
	expectSent(4)
	clear(n.down)
	expectSent(tellDirectly - 1)
	expectSent(0)
}

func TestJoinerWarnsOnlyOnce(t *testing.T) {
	const (
		unreached = "WARN cannot reach a node to join, will retry"
		exchanged = "INFO exchanged members with a node"
		unknown   = "WARN cannot look up a node to join, will retry"
	)
	n := newJoinerTest(t, "10.0.0.2:7946", "dns+rook:7946")
	loud := func(prefix string, want int) {
		t.Helper()
		if got := n.lines.count(prefix); got != want {
			t.Errorf("%d lines %q, want %d", got, prefix, want)
		}
	}
	n.down["10.0.0.2:7946"] = true
	for range 3 {
		n.expect(t, false, "10.0.0.2:7946")
	}
	loud(unreached, 1)
	loud(unknown, 1)
	if got := n.failures.Get(); got != 6 {
		t.Errorf("%d failures counted, want 6", got)
	}
	delete(n.down, "10.0.0.2:7946")
	for range 3 {
		n.expect(t, true, "10.0.0.2:7946")
	}
	loud(exchanged, 1)
	n.down["10.0.0.2:7946"] = true
	n.expect(t, false, "10.0.0.2:7946")
	loud(unreached, 2)
}

func TestJoinEntriesNameOnlyThisNode(t *testing.T) {
	n := newJoinerTest(t, "dns+rook:7946", "10.0.0.1:7946", "rook:7946")
	n.expect(t, false)
	if n.nothing.Load() {
		t.Error("alone is set although a name could not be looked up")
	}
	n.dns["rook"] = []netip.Addr{netip.MustParseAddr("10.0.0.1")}
	n.expect(t, false)
	if !n.nothing.Load() {
		t.Error("alone is not set although the name has only this node's address")
	}
}

func TestJoinerRetriesFasterWhileAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJoinerTest(t, "10.0.0.2:7946")
		n.down["10.0.0.2:7946"] = true
		start := time.Now()
		n.members = func() []Member {
			if time.Since(start) < 10*time.Second {
				return nil
			}
			return []Member{{Name: "b", GossipAddress: "10.0.0.9:7946", State: Ready}}
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() {
			defer close(done)
			n.run(ctx)
		}()
		time.Sleep(12 * time.Second) // on the bubble's clock
		synctest.Wait()
		alone := n.rounds.Load()
		if alone < 8 || alone > 15 {
			t.Errorf("%d rounds in 10 s alone, want about one a second", alone)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if got := n.rounds.Load() - alone; got < 3 || got > 6 {
			t.Errorf("%d rounds in a minute with other nodes, want about four", got)
		}
		cancel()
		<-done
	})
}

// TestJoinerContactsFailedMembersAtOnce checks that a failed member is contacted before
// the next round. After a network fault it may be alive.
func TestJoinerContactsFailedMembersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJoinerTest(t)
		n.known = []Member{
			{Name: "b", GossipAddress: "10.0.0.2:7946", State: Ready}, {Name: "c", GossipAddress: "10.0.0.3:7946", State: Ready},
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			n.run(ctx)
		}()
		synctest.Wait()
		n.called, n.known = nil, []Member{n.known[0], {Name: "c", GossipAddress: "10.0.0.3:7946", State: Failed}}
		n.lost <- struct{}{}
		synctest.Wait()
		if !slices.Equal(n.called, []string{"10.0.0.3:7946"}) {
			t.Errorf("called %q", n.called)
		}
		cancel()
		<-done
	})
}

// TestJoinerRepeatsAFailedAnnouncement checks that the others do not wait for the next round if they could not
// be told about a change, as on an overloaded machine.
func TestJoinerRepeatsAFailedAnnouncement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJoinerTest(t)
		n.known = []Member{{Name: "b", GossipAddress: "10.0.0.2:7946", State: Ready}}
		n.contact = func(address string) error {
			n.called = append(n.called, address)
			if len(n.called) == 1 {
				return errDown
			}
			return nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			n.run(ctx)
		}()
		time.Sleep(3 * time.Second) // on the bubble's clock
		synctest.Wait()
		if len(n.called) != 2 {
			t.Errorf("called %q", n.called)
		}
		cancel()
		<-done
	})
}

// TestJoinerCorrectsItsAddressAtOnce checks that a node which has returned at another address does not wait for a dead
// join entry, and that quick rounds end if another node has its name.
func TestJoinerCorrectsItsAddressAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJoinerTest(t, "10.0.0.2:7946", "10.0.0.3:7946")
		n.gone["10.0.0.3:7946"] = true
		var isListed atomic.Bool
		var replaced atomic.Int64
		contact := n.contact
		n.contact = func(address string) error {
			err := contact(address)
			isListed.CompareAndSwap(false, err == nil)
			return err
		}
		n.former = func() *former {
			if isListed.Swap(false) {
				return &former{}
			}
			return nil
		}
		n.replace = func(context.Context, *former) bool { replaced.Add(1); return false }
		n.start(t)
		if got := replaced.Load(); got != 1 {
			t.Errorf("%d corrections at the start, want 1", got)
		}
		time.Sleep(10 * time.Minute)
		if got := replaced.Load(); got != maxMovedRounds {
			t.Errorf("%d corrections in all, want %d", got, maxMovedRounds)
		}
	})
}
