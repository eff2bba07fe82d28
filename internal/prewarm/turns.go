package prewarm

import (
	"context"
	"slices"
	"sync"
	"time"
)

// longTurn is how long a token waits for a place before it gets a further one. The requests that hold all places may
// hang.
const longTurn = time.Second

// turns shares a node's places among the requests of several tasks. There are as many as the highest concurrency among
// these tasks, and a free place goes to the token that has the fewest. The zero value is ready for use. Safe for
// concurrent use.
type turns struct {
	mu      sync.Mutex
	waiting []*turn // the oldest first
	running []*turn
	granted uint64            // how many turns there were
	last    map[string]uint64 // the number of each token's last turn
}

// turn is one request's place.
type turn struct {
	order     *Order
	ready     chan struct{} // closed when it runs
	isOverdue bool          // it has waited for longTurn
}

// send calls request when it is the order's turn. If that takes long, setPause gets the reason until then.
func (s *turns) send(ctx context.Context, o *Order, setPause func(why string), request func() error) error {
	t := &turn{order: o, ready: make(chan struct{})}
	s.change(func() { s.waiting = append(s.waiting, t) })
	defer s.leave(t)
	late := time.NewTimer(longTurn)
	defer late.Stop()
	for {
		select {
		case <-t.ready:
			if t.isOverdue {
				setPause("")
			}
			return request()
		case <-ctx.Done():
			return ctx.Err()
		case <-late.C:
			s.change(func() { t.isOverdue = true })
			setPause("other tasks have their turn")
		}
	}
}

// leave ends a turn, or the wait for it.
func (s *turns) leave(t *turn) {
	isIt := func(other *turn) bool { return other == t }
	s.change(func() { s.waiting, s.running = slices.DeleteFunc(s.waiting, isIt), slices.DeleteFunc(s.running, isIt) })
}

// change calls do with the lock held, and then gives free places to waiting requests.
func (s *turns) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	if s.last == nil {
		s.last = map[string]uint64{}
	}
	for i := s.next(); i >= 0; i = s.next() {
		t := s.waiting[i]
		s.waiting, s.running = slices.Delete(s.waiting, i, i+1), append(s.running, t)
		s.granted++
		s.last[t.order.Token] = s.granted
		close(t.ready)
	}
}

// next returns the index of the waiting request that may run now; -1 for none. It is the oldest of the token with the
// fewest places, and among several such tokens of the one whose last turn was longest ago. The caller holds mu.
func (s *turns) next() int {
	all, held := 0, map[string]int{}
	for _, t := range s.running {
		all = max(all, t.order.Concurrency)
		held[t.order.Token]++
	}
	for _, t := range s.waiting {
		all = max(all, t.order.Concurrency)
	}
	if len(s.running) >= all {
		return slices.IndexFunc(s.waiting, func(t *turn) bool { return t.isOverdue && held[t.order.Token] == 0 })
	}
	best := min(0, len(s.waiting)-1)
	for i, t := range s.waiting {
		token, leading := t.order.Token, s.waiting[best].order.Token
		isEarlier := held[token] == held[leading] && s.last[token] < s.last[leading]
		if held[token] < held[leading] || isEarlier {
			best = i
		}
	}
	return best
}
