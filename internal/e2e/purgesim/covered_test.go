package purgesim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

// TestACoveredWriteIsSeenEverywhere cuts a node off while S3 does its writes. The writes must succeed.
// Clients read from all nodes meanwhile, and must get no older version after a write.
func TestACoveredWriteIsSeenEverywhere(t *testing.T) {
	first := chooseSeed()
	for n := range uint64(max(4, *operationsFlag/10_000)) {
		inBubble(t, fmt.Sprint(n), first+n, func(t *testing.T) {
			s := setting{hosts: hostNames, council: func(w *world) assembly { return newRaftCouncil(w) }}
			w, err := newWorld(first+n, s)
			testkit.Must(t, err)
			writes := w.cutOffWriter(rand.New(rand.NewPCG(first+n, 4)), n%2 == 0, n%4 < 2)
			if err := w.close(); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Minute) // lets the remaining timers expire
			v, err := w.record.Check()
			testkit.Must(t, err)
			for _, violation := range v.Violations[:min(len(v.Violations), keepViolations)] {
				t.Errorf("%v\n%s", violation, w.counts.before(violation))
			}
			if got := w.counts.troubles[coveredWrite]; got != writes || v.Newer == 0 {
				t.Errorf("%d of %d writes were covered, and %d reads were bound; want all, and some", got, writes, v.Newer)
			}
		})
	}
}

// cutOffWriter returns the number of writes whose response came after the cut.
func (w *world) cutOffWriter(r *rand.Rand, changesLeaders, isLeader bool) int {
	w.memoryS3.prompt.Store(true)
	keys := slices.DeleteFunc(slices.Clone(w.keys), func(k object.Key) bool { return k.Bucket != longBucket || isLarge(k) })
	writer := w.council.leader()
	for leader := writer; !isLeader && writer == leader; {
		writer = w.hosts[w.any(r)]
	}
	others := slices.DeleteFunc(slices.Clone(hostNames), func(name string) bool { return name == writer.Name })
	w.write(r, writer.Name, keys[0]) // the next writes need not wait for a claim

	ctx, cancel := context.WithCancel(context.Background())
	var background, writes sync.WaitGroup
	defer background.Wait()
	defer cancel()
	for _, name := range hostNames {
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		background.Go(func() {
			for pause.For(ctx, lease/100) == nil {
				w.get(own, name, keys[own.IntN(len(keys))])
			}
		})
	}
	time.Sleep(lease + time.Duration(r.Int64N(int64(lease))))
	w.network.Split([]string{writer.Name}, others)
	if changesLeaders {
		background.Go(func() { w.changeLeaders(ctx, others) })
	}
	for _, key := range keys {
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		writes.Go(func() {
			time.Sleep(time.Duration(own.Int64N(int64(lease / 2)))) // within the lease
			w.write(own, writer.Name, key)
		})
	}
	writes.Wait()
	time.Sleep(2 * lease)
	w.network.Heal()
	time.Sleep(2 * lease)
	return len(keys)
}

// changeLeaders causes an election as soon as a leader among the hosts has granted leases, so that none of them stays
// long enough to find a lost writer.
func (w *world) changeLeaders(ctx context.Context, hosts []string) {
	for pause.For(ctx, heartbeat/10) == nil {
		for _, name := range hosts {
			h := w.hosts[name]
			i := h.running()
			isLeading := func() bool { return i.seat.(*raftSeat).Status().Leader == name }
			if !isLeading() || !i.state.Leased(h.Now().Add(lease-heartbeat/2)) {
				continue
			}
			w.logEvent("the leader " + name + " is deposed")
			others := slices.DeleteFunc(slices.Clone(hostNames), func(other string) bool { return other == name })
			w.network.Split([]string{name}, others)
			for isLeading() && pause.For(ctx, heartbeat/10) == nil {
			}
			w.network.Join(name, hosts)
		}
	}
}
