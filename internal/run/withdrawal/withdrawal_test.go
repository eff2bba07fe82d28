package withdrawal

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/cluster"
)

// fleet is some watchers, and the gossip between them.
type fleet struct {
	t        *testing.T
	watchers []*Watcher

	mu      sync.Mutex
	members []cluster.Member
	sick    []int
}

func inFleet(t *testing.T, nodes int, test func(f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, members: make([]cluster.Member, nodes)}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		for i := range nodes {
			f.members[i] = cluster.Member{Name: fmt.Sprint(i), State: cluster.Ready, Weight: 1}
			w := New(f.options(i))
			f.watchers = append(f.watchers, w)
			running.Go(func() { w.Run(ctx) })
		}
		test(f)
		cancel()
		running.Wait()
	})
}

func (f *fleet) options(i int) Options {
	return Options{
		Name: fmt.Sprint(i), Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
		Refuses: func() bool {
			f.mu.Lock()
			defer f.mu.Unlock()
			return slices.Contains(f.sick, i)
		},
		Members: func() []cluster.Member {
			f.mu.Lock()
			defer f.mu.Unlock()
			return slices.Clone(f.members)
		},
		Announce: func(refuses bool) error {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.members[i].RefusesWrites = refuses
			return nil
		},
	}
}

// after lets some nodes refuse writes for a while, and then checks which ones are withdrawn.
func (f *fleet) after(d time.Duration, sick []int, want ...int) {
	f.t.Helper()
	f.mu.Lock()
	f.sick = sick
	f.mu.Unlock()
	time.Sleep(d)
	var got []int
	for i, w := range f.watchers {
		if w.IsWithdrawn() {
			got = append(got, i)
		}
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("after %v in which %v refuse writes, %v are withdrawn, want %v", d, sick, got, want)
	}
}

func TestANodeReturnsWithAGrowingBackOff(t *testing.T) {
	inFleet(t, 3, func(f *fleet) {
		for _, c := range []struct{ quiet, backOff time.Duration }{
			{0, 5 * time.Second}, {0, 10 * time.Second}, {time.Minute, 20 * time.Second}, {time.Hour, 5 * time.Second},
		} {
			f.after(c.quiet, nil)
			f.after(9*time.Second, []int{0})
			f.after(2*time.Second, []int{0}, 0)
			f.after(c.backOff-time.Second, nil, 0)
			f.after(2*time.Second, nil)
		}
	})
}

func TestAtMostAThirdWithdraws(t *testing.T) {
	inFleet(t, 6, func(f *fleet) {
		f.after(time.Minute, []int{0, 1}, 0, 1)
		f.after(4*time.Second, []int{0, 1, 2})
		f.after(time.Minute, []int{0, 1, 2, 3, 4, 5})
		f.after(5*time.Second, []int{5}) // the last node to get its lease back
		f.after(time.Minute, nil)
	})
	inFleet(t, 2, func(f *fleet) { f.after(time.Minute, []int{0}) })
}

func TestNodesThatDoNotServeAreNoReasonToWithdraw(t *testing.T) {
	for _, state := range []cluster.State{cluster.Joining, cluster.Draining, cluster.Failed} {
		inFleet(t, 3, func(f *fleet) {
			f.mu.Lock()
			f.members[2].State = state
			f.mu.Unlock()
			f.after(time.Minute, []int{0})
		})
	}
}

func TestNodesThatOwnNothingStayReadyAndDoNotCount(t *testing.T) {
	inFleet(t, 9, func(f *fleet) {
		f.mu.Lock()
		for i := 3; i < 9; i++ {
			f.members[i].Weight = 0
		}
		f.mu.Unlock()
		f.after(time.Minute, []int{0, 1}) // two of three owners, although only two of nine nodes
	})
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, sick: []int{0}}
		for i := range 6 {
			f.members = append(f.members, cluster.Member{Name: fmt.Sprint(i), State: cluster.Ready, Weight: float64(i)})
		}
		o := f.options(0)
		o.StaysReady = true
		w := New(o)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if w.Run(ctx); w.IsWithdrawn() {
			t.Error("a node that owns nothing is withdrawn, want it ready")
		}
	})
}

// Each fault is over as soon as the node has withdrawn, so the node is healthy for all of its back-off.
func TestAHealthyNodeIsWithdrawnForFiveMinutesAtMost(t *testing.T) {
	inFleet(t, 3, func(f *fleet) {
		for _, seconds := range []int{5, 10, 20, 40, 80, 160, 300, 300} {
			f.after(11*time.Second, []int{0}, 0)
			f.after(time.Duration(seconds-1)*time.Second, nil, 0)
			f.after(2*time.Second, nil)
		}
	})
}
