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
	running map[*admission]bool
}

func (s *spares) add(a *admission) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		s.running = map[*admission]bool{}
	}
	s.running[a] = true
}

func (s *spares) remove(a *admission) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, a)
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
	for a := range s.running {
		if rulesOf(a.Priority.Kind()).onlySpare {
			a.cancel(object.ErrNoSpare)
		}
	}
}
