// Package written remembers which objects were written through the cluster. Every node learns that from the purges of
// the writes. The package answers four questions: whether a miss is the first read of an upload, whether a change
// at S3 came from a writer that bypasses the cluster, whether an object has got tags or a lock, and whether a store's
// event only repeats a write (requests.go).
package written

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
)

const (
	// slots is how many writes are remembered at most. A write replaces the one in its slot.
	slots = 1 << 16
	// maxPersonal is how many objects with tags or a lock are remembered. The least recently used one is dropped.
	maxPersonal = 100_000
	// maxChanges is how many changes wait for their writes, or are remembered so that they count once.
	maxChanges = 1024
	// maxWaiting is how many changes of one bucket wait. Further ones are ignored, because they would push the earlier
	// ones out before their reports.
	maxWaiting = maxChanges / 8
	// lateWrite is the longest time between two purges of a write whose response was lost.
	lateWrite = 10 * time.Minute
	// PurgeWait is how long after S3 has shown a change the purge of its write may arrive. A writer waits 15 s for it.
	PurgeWait = 20 * time.Second
	// justBefore is by how much the purge of a write may precede the report of its change.
	justBefore = 2 * time.Second
)

type name struct{ bucket, object string }

type write struct {
	name uint64 // a hash; 0 if the slot is free
	at   time.Duration
}

// change is a version that S3 no longer has.
type change struct {
	old   object.Version
	timer *time.Timer // reports the change, unless a write stops it
}

// Log has the recent writes. Safe for concurrent use.
type Log struct {
	began time.Time
	seed  maphash.Seed
	ids   []string

	mu      sync.Mutex
	writes  []write // nil until the first one
	changes cache.LRU[name, change]
	waiting map[string]int // the running timers, by bucket
	// personal has the hashes of the objects that have got tags or a lock.
	personal cache.LRU[uint64, struct{}]
	// requests has the hashes of the last changes whose purges name S3's request ID.
	requests cache.LRU[uint64, struct{}]
}

// New returns an empty log. A purge counts as a write if its ID begins with one of ids. The caller closes the log.
func New(ids ...string) *Log {
	l := &Log{began: time.Now(), seed: maphash.MakeSeed(), ids: ids, waiting: map[string]int{}}
	l.changes.Max, l.personal.Max, l.requests.Max = maxChanges, maxPersonal, slots
	l.changes.Removed = func(n name, c change) {
		if c.timer.Stop() {
			l.endWait(n.bucket)
		}
	}
	return l
}

// Observe records the writes among the purges of a step. It does not block.
func (l *Log) Observe(step *purge.Step) {
	for i := range step.Orders {
		switch o := &step.Orders[i]; {
		case slices.ContainsFunc(l.ids, func(id string) bool { return strings.HasPrefix(o.ID, id) }):
			l.add(o.Scopes)
			l.addRequest(o)
		case strings.HasPrefix(o.ID, purge.PersonalID):
			l.addPersonal(o.Scopes)
		}
	}
}

func (l *Log) addPersonal(scopes []purge.Scope) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range scopes {
		l.personal.Add(maphash.Comparable(l.seed, name{s.Bucket, s.Name}), struct{}{})
	}
}

// HasPersonalHeader reports whether a write has given any version of an object tags or a lock.
func (l *Log) HasPersonalHeader(key object.Key) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.personal.Get(maphash.Comparable(l.seed, name{key.Bucket, key.Name}))
	return ok
}

func (l *Log) add(scopes []purge.Scope) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writes == nil {
		l.writes = make([]write, slots)
	}
	for _, s := range scopes {
		if s.Kind != purge.Object { // the write may have changed any object
			l.changes.Clear()
			continue
		}
		n := name{s.Bucket, s.Name}
		hash := maphash.Comparable(l.seed, n)
		l.writes[hash%slots] = write{hash, time.Since(l.began)}
		l.changes.Remove(n)
	}
}

// age returns how long ago an object was last written. The caller holds mu.
func (l *Log) age(n name) (age time.Duration, ok bool) {
	if l.writes == nil {
		return 0, false
	}
	hash := maphash.Comparable(l.seed, n)
	w := l.writes[hash%slots]
	return time.Since(l.began) - w.at, w.name == hash
}

// Has reports whether an object was among the recent writes.
func (l *Log) Has(key object.Key) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.age(name{key.Bucket, key.Name})
	return ok
}

// Expect says that S3 no longer has a version of an object. The zero version stands for a missing object. If no
// write explains that within PurgeWait, or within the longer time for which a write may wait for S3's response, unseen
// is called once, on a goroutine of its own.
func (l *Log) Expect(key object.Key, old object.Version, s3Timeout time.Duration, unseen func()) {
	n := name{strings.Clone(key.Bucket), strings.Clone(key.Name)}
	l.mu.Lock()
	defer l.mu.Unlock()
	age, wasWritten := l.age(n)
	if (wasWritten && age < justBefore) || l.waiting[n.bucket] >= maxWaiting {
		return
	}
	if known, ok := l.changes.Get(n); ok && known.old == old {
		return
	}
	wait := max(PurgeWait, s3Timeout)
	if wasWritten && old == (object.Version{}) { // S3 may have finished that write late
		wait += max(lateWrite-age, 0)
	}
	l.waiting[n.bucket]++
	l.changes.Add(n, change{old, time.AfterFunc(wait, func() {
		l.mu.Lock()
		l.endWait(n.bucket)
		l.mu.Unlock()
		unseen()
	})})
}

// endWait counts a timer that has fired or was stopped. The caller holds mu.
func (l *Log) endWait(bucket string) {
	l.waiting[bucket]--
	if l.waiting[bucket] == 0 {
		delete(l.waiting, bucket)
	}
}

// Close ends the waits for writes.
func (l *Log) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changes.Clear()
}
