package purgesim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"rookery/internal/lib/pause"
)

// troubles lists all faults. The frequent ones appear several times.
var troubles = []func(*world, context.Context, *rand.Rand){
	kill, kill, restart, restart, loseDisk, stop, stop, stopLeader, stopLeader,
	split, split, turn, turn, trim, trim, lag, lag, originAway, newCouncil, reload, reload,
}

// trouble injects random faults until ctx ends, and then waits until all of them are over.
func (w *world) trouble(ctx context.Context, r *rand.Rand) {
	defer w.striking.Wait()
	all := troubles
	if w.tier != nil {
		all = slices.Concat(troubles, tierTroubles)
	}
	for {
		for _, i := range r.Perm(len(all)) {
			if pause.For(ctx, time.Duration(r.Int64N(int64(time.Second)))) != nil {
				return
			}
			all[i](w, ctx, r)
		}
	}
}

// long returns a random duration for a fault, which is often longer than a lease.
func long(r *rand.Rand) time.Duration { return time.Duration(r.Int64N(int64(3 * lease))) }

func kill(w *world, ctx context.Context, r *rand.Rand) {
	h := w.hosts[w.any(r)]
	w.strike(ctx, "kill", h, long(r), h.kill, h.start)
}

func restart(w *world, ctx context.Context, r *rand.Rand) {
	h := w.hosts[w.any(r)]
	w.strike(ctx, "restart", h, long(r)/4, h.shutDown, h.start)
}

func loseDisk(w *world, ctx context.Context, r *rand.Rand) {
	h := w.hosts[w.any(r)]
	w.strike(ctx, "disk lost", h, long(r), func() error { return errors.Join(h.kill(), h.lose()) }, h.start)
}

func stop(w *world, ctx context.Context, r *rand.Rand) {
	h := w.hosts[w.any(r)]
	w.strike(ctx, "stop", h, long(r), h.Gate.Stop, h.Gate.Resume)
}

// stopLeader makes the leader hang, or any host if none leads.
func stopLeader(w *world, ctx context.Context, r *rand.Rand) {
	h, what, lasts := w.hosts[w.any(r)], "stop", long(r)
	if leader := w.council.leader(); leader != nil {
		h, what = leader, "hung leader"
	}
	w.strike(ctx, what, h, lasts, h.Gate.Stop, h.Gate.Resume)
}

// lag delays each message independently, so messages may be reordered.
func lag(w *world, ctx context.Context, r *rand.Rand) {
	h, by := w.hosts[w.any(r)], long(r)/2
	set := func(d time.Duration) func() error {
		return func() error {
			h.Lag.Store(int64(d))
			return nil
		}
	}
	w.strike(ctx, "lag", h, long(r), set(by), set(0))
}

// split partitions the network in two. The council's log may end up on either side.
func split(w *world, ctx context.Context, r *rand.Rand) {
	w.countTrouble("split")
	all := append(slices.Clone(hostNames), "council")
	r.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
	at := 1 + r.IntN(len(all)-1)
	w.logEvent(fmt.Sprintf("%v from %v", all[:at], all[at:]))
	w.network.Split(all[:at], all[at:])
	_ = pause.For(ctx, long(r))
	w.network.Heal()
	w.logEvent("the network is whole")
}

// turn changes the ring, on all hosts or only on some.
func turn(w *world, _ context.Context, r *rand.Rand) {
	w.countTrouble("ring")
	to := w.rings[len(w.rings)-1]
	if r.IntN(3) > 0 {
		to = w.rings[r.IntN(len(w.rings))]
	}
	everywhere := r.IntN(2) == 0
	for _, name := range hostNames {
		if everywhere || r.IntN(2) == 0 {
			w.hosts[name].ring.Store(to)
		}
	}
}

func trim(w *world, _ context.Context, _ *rand.Rand) {
	w.countTrouble("trim")
	w.council.trim(longBucket)
}

func originAway(w *world, ctx context.Context, r *rand.Rand) {
	w.countTrouble("S3 away")
	w.memoryS3.away.Store(true)
	_ = pause.For(ctx, long(r)/8)
	w.memoryS3.away.Store(false)
}

func newCouncil(w *world, ctx context.Context, _ *rand.Rand) {
	w.countTrouble("new council")
	founded, err := w.council.found(ctx)
	if err != nil {
		w.fail(fmt.Errorf("found a council: %w", err))
	}
	if founded {
		w.countTrouble("new council founded")
	}
}

// countTrouble counts a fault that begins. logEvent adds the details.
func (w *world) countTrouble(what string) {
	w.counts.mu.Lock()
	defer w.counts.mu.Unlock()
	w.counts.troubles[what]++
}

func (w *world) logEvent(what string) {
	w.counts.mu.Lock()
	defer w.counts.mu.Unlock()
	w.counts.events = append(w.counts.events, event{w.record.Now(), time.Now(), what})
}

// strike applies a fault to a host that has none at present, and undoes it after some time.
func (w *world) strike(ctx context.Context, what string, h *host, long time.Duration, strike, heal func() error) {
	w.striking.Go(func() {
		if !h.struck.TryLock() {
			return
		}
		defer h.struck.Unlock()
		w.countTrouble(what)
		w.logEvent(fmt.Sprintf("%s of %s for %v", what, h.Name, long))
		err := strike()
		_ = pause.For(ctx, long)
		w.logEvent(fmt.Sprintf("%s of %s ends", what, h.Name))
		if err = errors.Join(err, heal()); err != nil {
			w.fail(fmt.Errorf("%s of %s: %w", what, h.Name, err))
		}
	})
}
