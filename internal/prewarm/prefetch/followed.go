package prefetch

import (
	"cmp"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// followed has the folders and objects whose hits a node reports. A hit takes no lock. Safe for concurrent use.
type followed struct {
	mu      sync.Mutex // is held while current is replaced
	current atomic.Pointer[followedSet]

	seed     maphash.Seed
	reported [4096]atomic.Uint64 // hashes of recent hits
}

// followedSet never changes.
type followedSet struct {
	until  map[[2]string]time.Time // by bucket and prefix
	latest time.Time
}

func (f *followed) add(prefixes []path, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := &followedSet{until: map[[2]string]time.Time{}, latest: now.Add(followFor)}
	for _, p := range prefixes {
		next.until[[2]string{p.key().Bucket, p.key().Name}] = next.latest
	}
	for prefix, until := range cmp.Or(f.current.Load(), new(followedSet)).until {
		if until.After(now) && len(next.until) < maxFollowed && next.until[prefix].IsZero() {
			next.until[prefix] = until
		}
	}
	f.current.Store(next)
}

func (f *followed) has(key *object.Key, now time.Time) bool {
	set := f.current.Load()
	if set == nil || now.After(set.latest) {
		return false
	}
	for prefix := path(key.Name); ; prefix = prefix.parent() {
		if set.until[[2]string{key.Bucket, string(prefix)}].After(now) {
			return true
		}
		if prefix == "" {
			return false
		}
	}
}

// isNew returns true about once in two seconds for each range, so that popular objects do not flood the planner.
func (f *followed) isNew(key *object.Key, offset, length int64, now time.Time) bool {
	type hit struct {
		bucket, name string
		bytes        [2]int64
		period       int64
	}
	hash := maphash.Comparable(f.seed, hit{key.Bucket, key.Name, [2]int64{offset, length}, now.Unix() / 2})
	slot := &f.reported[hash%uint64(len(f.reported))]
	return slot.Load() != hash && slot.Swap(hash) != hash
}
