package cluster

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// machines returns the addresses of count machines in a subnet, and members at these addresses.
func machines(subnet, count int, state State) (addresses []string, members []Member) {
	for i := range count {
		address := fmt.Sprintf("10.%d.%d.%d:7946", subnet, i/200, 1+i%200)
		addresses = append(addresses, address)
		members = append(members, Member{Name: address, GossipAddress: address, State: state})
	}
	return addresses, members
}

func (n *joinerTest) vanish(addresses []string) {
	for _, address := range addresses {
		n.gone[address] = true
	}
}

// expectCalls checks that these addresses are among those contacted since the last call.
func (n *joinerTest) expectCalls(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	called := n.takeCalls()
	for _, address := range want {
		if !slices.Contains(called, address) {
			t.Errorf("called %q, want %s among them", called, address)
		}
	}
}

func TestDeadAddressesDoNotDelayALiveOne(t *testing.T) {
	for count, within := range map[int]time.Duration{3: 0, 4: attemptDelay, 60: 15 * attemptDelay} {
		synctest.Test(t, func(t *testing.T) {
			dead, _ := machines(1, count, Failed)
			n := newJoinerTest(t, append(dead, "10.0.0.2:7946")...)
			n.vanish(dead)
			n.start(t)
			time.Sleep(within)
			n.expectCalls(t, "10.0.0.2:7946")
		})
	}
}

func TestDeadAddressDoesNotDelayTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJoinerTest(t, "10.0.0.2:7946", "10.0.0.3:7946")
		n.down["10.0.0.2:7946"], n.gone["10.0.0.3:7946"] = true, true
		n.start(t)
		n.expectCalls(t, "10.0.0.2:7946", "10.0.0.3:7946")
		time.Sleep(n.interval.alone * 5 / 4)
		synctest.Wait()
		if got := n.takeCalls(); !slices.Equal(got, []string{"10.0.0.2:7946"}) {
			t.Errorf("called %q, want only the address that has refused", got)
		}
	})
}

func TestSlowLookupDelaysNoOtherEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJoinerTest(t, "slow:7946", "quick:7946", "10.0.0.3:7946")
		var slowLookups atomic.Int64
		n.lookup = func(ctx context.Context, host string) ([]netip.Addr, error) {
			if host == "quick" {
				return []netip.Addr{netip.MustParseAddr("10.0.0.2")}, nil
			}
			slowLookups.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		n.start(t)
		n.expectCalls(t, "10.0.0.2:7946", "10.0.0.3:7946")
		time.Sleep(time.Minute)
		if got := slowLookups.Load(); got != 1 {
			t.Errorf("%d lookups of the slow name at once, want 1", got)
		}
	})
}

func TestOpenAttemptsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dead, _ := machines(1, 300, Failed)
		n := newJoinerTest(t, dead...)
		n.vanish(dead)
		n.start(t)
		time.Sleep(dialTimeout - time.Millisecond)
		if got := len(n.takeCalls()); got != maxOpenAttempts {
			t.Errorf("%d attempts are open, want %d", got, maxOpenAttempts)
		}
	})
}

func TestFailedMembersDelayNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dead, failedMembers := machines(1, 100, Failed)
		live, liveMembers := machines(2, tellDirectly, Ready)
		n := newJoinerTest(t, append(dead, "10.0.0.2:7946")...)
		n.vanish(dead)
		n.known = slices.Concat(failedMembers, liveMembers)
		n.start(t)
		n.expectCalls(t, append(live, "10.0.0.2:7946")...)
		n.news <- struct{}{}
		n.expectCalls(t, live...)

		time.Sleep(time.Minute)
		n.news <- struct{}{} // retries are under way when the next member fails
		n.expectCalls(t, live...)
		n.setMembers(append(slices.Clone(n.members()), Member{Name: "c", GossipAddress: "10.0.0.3:7946", State: Failed}))
		n.lost <- struct{}{}
		n.expectCalls(t, "10.0.0.3:7946")
	})
}

func TestFailedMembersAreRetriedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dead, members := machines(1, 6*maxRetries, Failed)
		n := newJoinerTest(t)
		n.vanish(dead)
		n.known = members
		n.round(t.Context())
		n.expectCalls(t, dead...)
		for range 6 {
			n.round(t.Context())
		}
		if got := n.takeCalls(); !slices.Equal(got, slices.Sorted(slices.Values(dead))) {
			t.Errorf("six rounds called %q, want each member once", got)
		}
	})
}

func TestSilentMemberDelaysNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		live, members := machines(1, tellDirectly, Ready)
		n := newJoinerTest(t)
		n.vanish(live[:1])
		n.known = members
		n.start(t)
		n.expectCalls(t, live...)
		n.news <- struct{}{}
		n.expectCalls(t, live[1:]...)
	})
}

func TestNewcomerExchangesWithAFewNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		live, members := machines(1, 300, Ready)
		n := newJoinerTest(t, live...)
		n.contact = func(address string) error {
			n.record(address)
			time.Sleep(10 * time.Millisecond)
			n.setMembers(members)
			return nil
		}
		n.start(t)
		time.Sleep(time.Minute)
		if got := len(n.takeCalls()); got != maxRecentAttempts {
			t.Errorf("%d exchanges, want %d", got, maxRecentAttempts)
		}
	})
}

// TestJoinerReachesEachPartOfASplitCluster checks that a successful exchange excuses only the members that it shows.
func TestJoinerReachesEachPartOfASplitCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		large, largeMembers := machines(1, 200, Ready)
		small, smallMembers := machines(2, 2, Ready)
		n := newJoinerTest(t, slices.Concat(large, small)...)
		n.contact = func(address string) error {
			part := largeMembers
			if slices.Contains(small, address) {
				part = smallMembers
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			if !slices.ContainsFunc(n.known, func(m Member) bool { return m.GossipAddress == address }) {
				n.known = slices.Concat(n.known, part)
			}
			return nil
		}
		n.round(t.Context())
		if got := len(n.members()); got != 202 {
			t.Errorf("%d members, want 202", got)
		}
	})
}
