package limit

import (
	"hash/maphash"
	"sync"
	"time"
)

// A table tracks up to shards times perShard clients. An entry takes about 150 bytes.
const (
	shards   = 64
	perShard = 1024
	// looks is how many entries are checked for an idle one when a shard is full.
	looks = 8
)

// table has a meter for each client. It is safe for concurrent use.
//
// It is not a cache, because only idle meters may be dropped. Otherwise a flood of new addresses would evict the meter
// of a limited client, and so give it a new allowance.
type table[K comparable] struct {
	plan   plan
	seed   maphash.Seed
	shards [shards]shard[K]
}

// shard is a part of a table with its own lock.
type shard[K comparable] struct {
	mu    sync.Mutex
	index map[K]int
	all   []entry[K]
	hand  int   // index where the search for idle entries continues
	rest  meter // shared by all clients without an entry
}

type entry[K comparable] struct {
	key K
	meter
}

func newTable[K comparable](r Rate) *table[K] {
	if !r.Limited() {
		return nil
	}
	return &table[K]{plan: newPlan(r), seed: maphash.MakeSeed()}
}

func (t *table[K]) admit(key K, now time.Duration) (Kind, time.Duration) {
	s := t.shard(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.meter(key, &t.plan, now).admit(&t.plan, now)
}

func (t *table[K]) charge(key K, now time.Duration, bytes int64) {
	s := t.shard(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.meter(key, &t.plan, now).charge(&t.plan, now, bytes)
}

func (t *table[K]) shard(key K) *shard[K] {
	return &t.shards[maphash.Comparable(t.seed, key)%shards]
}

// meter returns a client's meter. For a new client it adds an entry or replaces an idle
// one. If neither is possible, it returns the shared meter.
func (s *shard[K]) meter(key K, p *plan, now time.Duration) *meter {
	if at, ok := s.index[key]; ok {
		return &s.all[at].meter
	}
	if s.index == nil {
		s.index = map[K]int{}
	}
	if len(s.all) < perShard {
		s.all = append(s.all, entry[K]{key: key})
		s.index[key] = len(s.all) - 1
		return &s.all[len(s.all)-1].meter
	}
	for range looks {
		at := s.hand
		s.hand = (s.hand + 1) % perShard
		if old := &s.all[at]; old.idle(p, now) {
			delete(s.index, old.key)
			*old = entry[K]{key: key}
			s.index[key] = at
			return &old.meter
		}
	}
	return &s.rest
}
