package store

import (
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// maxPrewarmed is how many objects can be prewarmed at the same time.
const maxPrewarmed = 1024

// Prewarm tells the store that the key's bytes are about to be stored for future readers. Unlike other new data, these
// bytes are not evicted early for being unread (they skip probation). Write.Skip also does not drop them when the disks
// are slow.
func (s *Store) Prewarm(key object.Key) { s.inserter.prewarmed.add(key.Hash(), s.opt.Now()) }

// IsPrewarming reports whether the bytes of a key would count as prewarmed if they were stored now.
func (s *Store) IsPrewarming(key object.Key) bool {
	p := &s.inserter.prewarmed
	p.mu.Lock()
	defer p.mu.Unlock()
	until, ok := p.until.Get(key.Hash())
	return ok && s.opt.Now().Before(until)
}

// prewarmedFor is how long a key counts as prewarmed after a call of Prewarm.
const prewarmedFor = time.Minute

// prewarmedKeys holds the keys that were most recently passed to Prewarm. It is safe for concurrent use.
type prewarmedKeys struct {
	mu    sync.Mutex
	until cache.LRU[object.Hash, time.Time]
}

func (p *prewarmedKeys) add(key object.Hash, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until.Max = maxPrewarmed
	p.until.Add(key, now.Add(prewarmedFor))
}

// has reports whether a key is being prewarmed. If so, it extends the key's deadline, so that the key stays prewarmed
// while its chunks keep arriving.
func (p *prewarmedKeys) has(key object.Hash, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	until, ok := p.until.Get(key)
	if ok = ok && now.Before(until); ok {
		p.until.Add(key, now.Add(prewarmedFor))
	}
	return ok
}
