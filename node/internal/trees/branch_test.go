package trees

import (
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/host"
)

// newTrees returns the Trees of a node that has no disk and no peers, and 8 MiB of memory for relays.
func newTrees(t *testing.T) *Trees {
	h := host.Host{
		Name: "self", Rings: new(host.Rings), Tasks: host.NewTasks(),
		Now: time.Now, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
	}
	t.Cleanup(func() {
		h.Tasks.Stop()
		h.Tasks.Wait()
	})
	return New(h, nil, flight.New(flight.Options{Bytes: 24 * mib}), nil, Options{})
}

// The parents are healthy, but each referral ends with the same verdict.
func TestWrongVerdictsCostAtMostOneExtentFromTheOwner(t *testing.T) {
	for verdict, want := range map[error]int{errSlowBranch: 5, errStalled: 5, object.ErrBusy: 5, errDropped: 1} {
		b, key, referrals := newTrees(t).NewBranch(), object.Key{Name: "k"}, 0
		for ; referrals < 100 && b.Ask(key, int64(referrals)).Role.Asks(); referrals++ {
			if b.owner, b.parent = "owner", "parent"; !b.Continues(verdict) {
				t.Fatalf("%v: the body ends, want it to continue", verdict)
			}
		}
		if referrals != want {
			t.Errorf("%v: the body reads from the owner after %d referrals, want %d", verdict, referrals, want)
		}
		if got := b.Ask(key, object.ExtentBytes).Role; got != object.TreeAsk {
			t.Errorf("%v: got the role %v in the next extent, want %v", verdict, got, object.TreeAsk)
		}
	}
}
