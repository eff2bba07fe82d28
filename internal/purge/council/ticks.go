package council

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
	"rookery/internal/lib/wakeup"
)

// ticks proposes ticks: log entries whose commit proves that this node was still the
// leader after a lease request arrived. One tick serves all waiting requests.
type ticks struct {
	delay   time.Duration // how long to collect lease requests before proposing a tick, so that it serves more of them
	propose func(context.Context) tick
	kick    chan struct{} // wakes the method run when a request arrives; buffered for one value

	mu      sync.Mutex
	waiting []chan tick
}

type tick struct {
	number uint64
	lease  time.Duration
	next   time.Duration // how long the member should wait before its next request
	err    error
}

func newTicks(delay time.Duration, propose func(context.Context) tick) *ticks {
	return &ticks{delay: delay, propose: propose, kick: make(chan struct{}, 1)}
}

// next requests a tick, and waits until a tick that was proposed after this call has been committed or has failed.
func (t *ticks) next(ctx context.Context) tick {
	done := make(chan tick, 1)
	t.mu.Lock()
	t.waiting = append(t.waiting, done)
	t.mu.Unlock()
	wakeup.Send(t.kick)
	select {
	case got := <-done:
		return got
	case <-ctx.Done():
		return tick{err: ctx.Err()}
	}
}

// run proposes ticks for the waiting requests until ctx ends.
func (t *ticks) run(ctx context.Context) {
	for {
		select {
		case <-t.kick:
		case <-ctx.Done():
			return
		}
		if pause.For(ctx, t.delay) != nil {
			return
		}
		t.mu.Lock()
		waiting := t.waiting
		t.waiting = nil
		t.mu.Unlock()
		if len(waiting) == 0 { // the previous tick has already served the request that woke this loop
			continue
		}
		got := t.propose(ctx)
		for _, done := range waiting {
			done <- got
		}
	}
}

// proposeForLeases proposes the tick for the waiting lease requests.
func (s *replica) proposeForLeases(ctx context.Context) tick {
	f := s.leadership.Load()
	if f == nil {
		return tick{err: errNotLeader}
	}
	// A new leader may not have applied all earlier log entries yet. Commit a first tick, which applies them. The state
	// machine then has all claims (the members' announced writes) and the longest lease length.
	if !f.open.Load() {
		first := s.proposeTick(ctx, f, raft.Log{Data: encodeTick(s.o.Lease)})
		if first.err != nil || len(s.machine.facts().claims()) == 0 {
			return first
		}
	}
	writes := cover{leadership: f, o: s.o, machine: s.machine, tickTimes: &s.tickTimes, apply: s.apply}
	terms, err := writes.commit(ctx)
	if err != nil {
		return tick{err: err}
	}
	_, largest := s.machine.leases()
	entry := raft.Log{
		Data:       f.appendLeaseless(encodeTick(terms.lease), s.members(), largest),
		Extensions: encodeHorizon(f.term, terms.horizon),
	}
	return s.proposeTick(ctx, f, entry)
}

// proposeTick proposes a tick and waits until this node has applied it. It then sets f.open, because this node has now
// applied all entries of earlier leaders.
func (s *replica) proposeTick(ctx context.Context, f *leadership, entry raft.Log) tick {
	before := s.o.Now()
	number, response, err := s.apply(ctx, entry)
	if err != nil {
		return tick{err: err}
	}
	f.open.Store(true)
	s.counts.ticks.Inc()
	applied := response.(appliedTick)
	s.tickTimes.record(number, applied.lease, before)
	f.inheritLeaseless(applied.leaselessBefore, s.members())
	return tick{number: number, lease: applied.lease}
}

// recordTick sets lastTick to the current time. It is called when a tick reaches this node's log. It is also called
// when a snapshot arrives and when the replica starts, because the snapshot or the stored log may contain a recent
// tick.
func (s *replica) recordTick() {
	now := s.o.Now()
	s.lastTick.Store(&now)
}

func isTick(e *raft.Log) bool {
	return e.Type == raft.LogCommand && len(e.Data) > 0 && e.Data[0] == entryTick
}
