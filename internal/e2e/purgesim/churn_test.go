package purgesim

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/purge/council"
	"rookery/internal/testkit/simkit"
)

var churnFlag = flag.Duration("churn", 0, "for how long machines are replaced, in simulated time; 0 skips the test")

const (
	// churnLease is the product's default. The council's other timeouts have their defaults too.
	churnLease = 5 * time.Second
	// operationInterval is the time between two operations of clients. They do not wait for each other.
	operationInterval = 200 * time.Millisecond
)

// churnSetting configures one run in which machines are replaced.
type churnSetting struct {
	name  string
	nodes int
	lasts time.Duration
}

// interval is the time between two replacements: one machine in ten is replaced each minute.
func (s churnSetting) interval() time.Duration { return 10 * time.Minute / time.Duration(s.nodes) }

// TestChurnNeedsNoOperator replaces machines while one disk is slow. The first council must keep completing purges.
// The seed does not fix raft's election timeouts, so only a long run gives a share of slow purges that can be judged.
func TestChurnNeedsNoOperator(t *testing.T) {
	if *churnFlag == 0 {
		t.Skip("-churn is not set: make purge-sim sets it")
	}
	seed := chooseSeed()
	for _, s := range []churnSetting{
		{name: "5", nodes: 5},
		{name: "30", nodes: 30},
	} {
		s.lasts = *churnFlag
		inBubble(t, s.name, seed, func(t *testing.T) { simulateChurn(t, seed, s) })
	}
}

func simulateChurn(t *testing.T, seed uint64, s churnSetting) {
	names := make([]string, s.nodes+int(s.lasts/s.interval())+1)
	for i := range names {
		names[i] = fmt.Sprintf("rook-%d", i)
	}
	f := &fleet{random: rand.New(rand.NewPCG(seed, 1)), staying: slices.Clone(names[:s.nodes]), spares: names[s.nodes:]}
	newCouncil := func(w *world) assembly {
		o := council.Options{Lease: churnLease, Expect: s.nodes, Elect: true, DefaultFounder: names[0]}
		f.world, f.council = w, &raftCouncil{w, simkit.NewCouncil(w.network), o}
		return f.council
	}
	p := &probes{fleet: f}
	w, v := simulate(t, seed, setting{council: newCouncil, hosts: names[:s.nodes], spares: f.spares}, func(*world) error {
		return runChurn(seed, s, p)
	})
	p.check(t, s.lasts)
	if least := max(len(departures), len(f.spares)-1); f.replaced < least {
		t.Errorf("only %d machines were replaced, want at least %d", f.replaced, least)
	}
	if w.counts.troubles["slow leader"] == 0 || w.counts.troubles["lease released"] == 0 {
		t.Errorf("the faults were %v, want a slow leader and a released lease among them", w.counts.troubles)
	}
	if least := int(s.lasts / operationInterval); v.Newer < least {
		t.Errorf("only %d answers could have been older than a purge allows, want at least %d", v.Newer, least)
	}
	checkPurgeCoverage(t, v)
	if t.Failed() {
		t.Logf("the last events:\n%s", describeLast(slices.Concat(w.counts.events, p.slowPeriods())))
	}
}

// runChurn runs the clients, the probes and the faults, and then checks the nodes that remain.
func runChurn(seed uint64, s churnSetting, p *probes) error {
	f, w := p.fleet, p.fleet.world
	p.council = seatOf(w.hosts[hostNames[0]]).Status().ID
	ctx, cancel := context.WithTimeout(context.Background(), s.lasts)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { f.churn(ctx, s.interval()) })
	running.Go(func() { w.repeat(ctx, operationInterval, rand.New(rand.NewPCG(seed, 2)), w.one) })
	w.repeat(ctx, probeInterval, rand.New(rand.NewPCG(seed, 3)), p.send)
	cancel()
	running.Wait()
	w.striking.Wait()
	if err := w.defect.Load(); err != nil {
		return *err
	}
	if err := w.calm(rand.New(rand.NewPCG(seed, 4))); err != nil {
		return err
	}
	for _, name := range w.members() {
		h := w.hosts[name]
		status, isLeased := seatOf(h).Status(), h.running().state.Leased(h.Now())
		if status.ID != p.council || !isLeased && h != f.slow {
			return fmt.Errorf("%s ends with lease %t in council %x, want a lease in %x", name, isLeased, status.ID, p.council)
		}
	}
	return nil
}

// repeat starts an operation at each interval, until ctx ends or the run has failed. It waits for all of them.
func (w *world) repeat(ctx context.Context, interval time.Duration, r *rand.Rand, operation func(*rand.Rand)) {
	var running sync.WaitGroup
	defer running.Wait()
	for pause.For(ctx, interval) == nil && w.defect.Load() == nil {
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		running.Go(func() { operation(own) })
	}
}

// keepEvents is the number of events that a failed run prints.
const keepEvents = 200

// describeLast sorts events by their time, and describes the newest ones.
func describeLast(events []event) string {
	slices.SortStableFunc(events, func(a, b event) int { return a.time.Compare(b.time) })
	var lines []string
	for _, e := range events[max(0, len(events)-keepEvents):] {
		lines = append(lines, fmt.Sprintf("%s: %s", e.time.UTC().Format("15:04:05.000"), e.what))
	}
	return strings.Join(lines, "\n")
}
