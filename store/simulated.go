package store

import (
	"sync"
	"time"
)

// simulatedFS is a file system whose operations take time on the clock of a testing/synctest bubble.
type simulatedFS interface {
	// MaintenanceTicks returns the channel that triggers the maintenance loop. The channel replaces the usual ticker,
	// which would fire very often on a fast simulated clock. That would be costly, because each tick verifies records.
	MaintenanceTicks() <-chan time.Time
}

// ioLock is a mutex that is held while files are read or written. On a simulatedFS it is implemented with a channel,
// because a goroutine that waits for a sync.Mutex keeps the clock of a synctest bubble from advancing.
type ioLock struct {
	mu   sync.Mutex
	held chan struct{} // nil on a real file system
}

// simulateLocks turns the store's ioLocks into channels. It must be called before their first use.
func simulateLocks(db *database, w *writer, r *reclaimer) {
	r.mu.held = make(chan struct{}, 1)
	for _, one := range w.streams() {
		one.mu.held = make(chan struct{}, 1)
	}
	for i := range db.stripes {
		db.stripes[i].held = make(chan struct{}, 1)
	}
}

func (l *ioLock) Lock() {
	if l.held == nil {
		l.mu.Lock()
		return
	}
	l.held <- struct{}{}
}

func (l *ioLock) TryLock() bool {
	if l.held == nil {
		return l.mu.TryLock()
	}
	select {
	case l.held <- struct{}{}:
		return true
	default:
		return false
	}
}

func (l *ioLock) Unlock() {
	if l.held == nil {
		l.mu.Unlock()
		return
	}
	<-l.held
}
