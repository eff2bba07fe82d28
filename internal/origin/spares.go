package origin

import (
	"sync"

	"rookery/internal/object"
)

// spares tracks a replica's running prefetches: GETs for parallel parts and read-ahead, which were sent before any
// reader needed their bytes. They are tracked so that they can be canceled, because their bodies can occupy all the
// workers of a small store. Safe for concurrent use.
type spares struct {
	mu      sync.Mutex
	running map[*request]bool
}

func (s *spares) add(r *request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		s.running = map[*request]bool{}
	}
	s.running[r] = true
}

func (s *spares) remove(r *request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, r)
}

func (s *spares) areRunning() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.running) > 0
}

// cancel cancels the prefetches that no reader is waiting for yet.
func (s *spares) cancel() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.running {
		if rulesOf(r.Priority.Kind()).onlySpare {
			r.cancel(object.ErrNoSpare)
		}
	}
}
