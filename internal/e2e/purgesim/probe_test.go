package purgesim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/history"
)

const (
	// probeInterval is the time between two probes. They do not wait for each other, so the share of the slow ones is
	// the share of the time in which purges are slow.
	probeInterval = 500 * time.Millisecond
	// slowPurge is the time above which a purge counts as slow.
	slowPurge = time.Second
	// probeLimit is the time within which every purge must be complete.
	probeLimit = 30 * time.Second
)

// probes measures how long purges take while a fleet changes.
type probes struct {
	fleet   *fleet
	council [16]byte // the id at the start

	mu   sync.Mutex
	took []time.Duration // through nodes with a healthy disk
	// tookOnSlow has the purges through the slow node, whose clients must expect to wait for its disk.
	tookOnSlow []time.Duration
	// slowAt has the start of each slow purge through a node with a healthy disk.
	slowAt []time.Time
}

// send purges an object through a ready host. It ends the run unless the first council completes the purge in time.
func (p *probes) send(r *rand.Rand) {
	w, ready := p.fleet.world, p.fleet.ready()
	if len(ready) == 0 {
		return
	}
	h, key, began := ready[r.IntN(len(ready))], w.keys[r.IntN(len(w.keys))], time.Now()
	i := h.running()
	if i == nil {
		return
	}
	_, wasSlow := p.fleet.describe(h)
	scopes := []purge.Scope{{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}}
	order := purge.Order{ID: strconv.FormatInt(w.serial.Add(1), 10), Scopes: scopes}
	record := history.Purge{Scopes: scopes, Invoked: w.record.Now(), Via: "probe through " + i.name}
	defer func() { w.record.Purge(record) }()
	ctx, cancel := context.WithTimeout(i.life, probeLimit)
	defer cancel()
	seat := i.seat.(*raftSeat)
	report, err := seat.Purge(ctx, order, probeLimit)
	if err == nil && !report.Complete { // the order may be queued, because an election took too long
		err = seat.complete(ctx, &order, object.PurgeIndex{})
	}
	stays, isSlow := p.fleet.describe(h)
	switch status := seat.Status(); {
	case !stays:
		return
	case status.ID != p.council:
		w.fail(fmt.Errorf("%s is in council %x, want %x", h.Name, status.ID, p.council))
		return
	case err != nil:
		w.fail(fmt.Errorf("a purge through %s is not complete after %v: %w; status: %+v", h.Name, time.Since(began), err, status))
		return
	}
	w.checkLeases(object.PurgeIndex{Council: p.council, Applied: report.Number})
	record.Completed = w.record.Now()
	p.add(began, wasSlow || isSlow)
}

func (p *probes) add(began time.Time, isOnSlow bool) {
	took := time.Since(began)
	p.mu.Lock()
	defer p.mu.Unlock()
	if isOnSlow {
		p.tookOnSlow = append(p.tookOnSlow, took)
		return
	}
	p.took = append(p.took, took)
	if took > slowPurge {
		p.slowAt = append(p.slowAt, began)
	}
}

// slowPeriods returns an event for each period in which purges were slow.
func (p *probes) slowPeriods() (all []event) {
	const longestGap = 4 * probeInterval // some probes go through the slow node
	slices.SortFunc(p.slowAt, time.Time.Compare)
	first := 0
	for i, at := range p.slowAt {
		if i+1 == len(p.slowAt) || p.slowAt[i+1].Sub(at) > longestGap {
			lasts := at.Sub(p.slowAt[first]) + probeInterval
			all = append(all, event{time: p.slowAt[first], what: fmt.Sprintf("purges are slow for %v", lasts)})
			first = i + 1
		}
	}
	return all
}

// check fails if there were too few purges, or if they were slow for longer than the faults explain.
func (p *probes) check(t *testing.T, lasted time.Duration) {
	share := reportTimes(t, "healthy nodes", p.took)
	reportTimes(t, "the slow node", p.tookOnSlow)
	if least := int(lasted / probeInterval / 2); len(p.took) < least {
		t.Errorf("only %d purges through healthy nodes were complete, want at least %d", len(p.took), least)
	}
	limit := float64(p.fleet.leaseWaits) * float64(churnLease*11/10) / float64(lasted)
	t.Logf("the faults explain %d waits for a lease, or %.1f %% of the time", p.fleet.leaseWaits, 100*limit)
	if share > limit {
		t.Errorf("%.1f %% of the purges took longer than %v, want at most %.1f %%", 100*share, slowPurge, 100*limit)
	}
}

// reportTimes prints how long purges took, and returns the share of the slow ones.
func reportTimes(t *testing.T, through string, took []time.Duration) (share float64) {
	n := len(took)
	if n == 0 {
		return 0
	}
	slices.Sort(took)
	fast, _ := slices.BinarySearch(took, slowPurge+1)
	share = float64(n-fast) / float64(n)
	t.Logf("%d purges through %s: %.1f %% took longer than %v; p50 %v, p99 %v, at most %v", n, through, 100*share, slowPurge,
		took[n/2].Round(time.Millisecond), took[n*99/100].Round(time.Millisecond), took[n-1].Round(time.Millisecond))
	return share
}
