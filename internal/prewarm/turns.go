package prewarm

import (
	"context"
	"slices"
	"sync"
)

// turns shares a node among the requests of several tasks. Together they get the highest limits that any one of them
// has, so a further task adds no load. A free place goes to the token that has the fewest. The zero value is ready for
// use. Safe for concurrent use.
type turns struct {
	requests, bytes rateLimit

	mu      sync.Mutex
	waiting []*turn // the oldest first
	running []*turn
	granted uint64            // how many turns there were
	last    map[string]uint64 // the number of each token's last turn
}

// turn is one request's place.
type turn struct {
	order *Order
	ready chan struct{} // closed when it runs
}

// take returns when a request of an order may be sent. Unless it returns an error, the caller must call leave.
func (s *turns) take(ctx context.Context, o *Order) (*turn, error) {
	t := &turn{order: o, ready: make(chan struct{})}
	s.mu.Lock()
	s.waiting = append(s.waiting, t)
	s.grant()
	s.mu.Unlock()
	select {
	case <-t.ready:
	case <-ctx.Done():
	}
	err := s.bytes.wait(ctx)
	if err == nil {
		err = s.requests.take(ctx)
	}
	if err != nil {
		s.leave(t)
	}
	return t, err
}

// leave ends a turn, or the wait for it.
func (s *turns) leave(t *turn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isIt := func(other *turn) bool { return other == t }
	s.waiting, s.running = slices.DeleteFunc(s.waiting, isIt), slices.DeleteFunc(s.running, isIt)
	s.grant()
}

// grant sets the limits, and gives free places to waiting requests. The caller holds mu.
func (s *turns) grant() {
	if len(s.waiting) == 0 {
		return
	}
	var most Limits
	for _, t := range slices.Concat(s.running, s.waiting) {
		l := t.order.Limits
		most = Limits{max(most.Requests, l.Requests), max(most.Bytes, l.Bytes), max(most.Concurrency, l.Concurrency)}
	}
	s.requests.setRate(float64(most.Requests))
	s.bytes.setRate(float64(most.Bytes))
	if s.last == nil || len(s.running) == 0 && len(s.waiting) == 1 {
		s.last = map[string]uint64{}
	}
	for len(s.waiting) > 0 && len(s.running) < most.Concurrency {
		i := s.next()
		t := s.waiting[i]
		s.waiting, s.running = slices.Delete(s.waiting, i, i+1), append(s.running, t)
		s.granted++
		s.last[t.order.Token] = s.granted
		close(t.ready)
	}
}

// next returns the index of the oldest request of the token with the fewest places. Among several such tokens, it
// chooses the one whose last turn was longest ago. The caller holds mu.
func (s *turns) next() (best int) {
	places := map[string]int{}
	for _, t := range s.running {
		places[t.order.Token]++
	}
	for i, t := range s.waiting {
		token, leading := t.order.Token, s.waiting[best].order.Token
		isEarlier := places[token] == places[leading] && s.last[token] < s.last[leading]
		if places[token] < places[leading] || isEarlier {
			best = i
		}
	}
	return best
}
