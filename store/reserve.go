package store

import (
	"slices"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// Reserve is disk space that is set aside for certain objects. The bytes that the reserve holds are never evicted to
// make room for other objects.
type Reserve struct {
	// Bucket and Match identify the reserve. The store does not interpret them.
	Bucket, Match string
	Bytes         int64
	// Idle applies when the reserve is full. If one of the reserve's segments has not been read for this long, newer
	// bytes may take that segment's place in the reserve.
	Idle time.Duration
}

// ReserveOf returns the index of the reserve that a chunk belongs to, or -1 if there is none. size is the size of the
// whole object, and chunk is 0 for an info. The function must not block or call the store.
type ReserveOf func(key object.Key, chunk, size int64) int

// ReserveUse is a reserve and the number of bytes that it keeps. Used may exceed Bytes by up to one segment.
type ReserveUse struct {
	Reserve
	Used int64
}

// UseReserves replaces the reserves. A reserve admits the bytes of its objects in order of arrival until it is full,
// and keeps those bytes until they are purged or replaced. Bytes that do not fit are cached like any others, and all
// objects may use the space that a reserve leaves empty. If the reserves fill the whole disk, their bytes are evicted
// too. UseReserves must not be called concurrently with itself.
func (s *Store) UseReserves(all []Reserve, of ReserveOf) { s.reclaimer.reserves.use(all, of) }

// Reserves returns the reserves in use. After a start or a change of the reserves, the bytes in each reserve are
// counted again in the background.
func (s *Store) Reserves() (all []ReserveUse) {
	if plan := s.reclaimer.reserves.plan.Load(); plan != nil {
		for i, r := range plan.all {
			all = append(all, ReserveUse{r, plan.used[i].Load()})
		}
	}
	return all
}

// reservePlan is the configuration from a call of UseReserves, with the usage of each reserve. Only the atomic values
// change after it is created.
type reservePlan struct {
	all  []Reserve
	of   atomic.Pointer[ReserveOf]
	used []atomic.Int64 // for each reserve, the bytes that it keeps
}

// use implements UseReserves. It does not wait for a running eviction; the reclaimer switches to the new configuration
// the next time that it needs the reserves.
func (r *reserves) use(all []Reserve, of ReserveOf) {
	plan := r.plan.Load()
	if len(all) == 0 {
		r.plan.Store(nil)
		r.space.spare.Store(0)
		return
	}
	if plan == nil || !slices.Equal(plan.all, all) {
		plan = &reservePlan{all: slices.Clone(all), used: make([]atomic.Int64, len(all))}
	}
	plan.of.Store(&of)
	r.plan.Store(plan)
	r.space.spare.Store(1)
}

// reserveOf returns the index of a record's reserve, or -1. p may be nil.
func (p *reservePlan) reserveOf(h *header) int {
	if p == nil {
		return -1
	}
	key, err := object.ParseKey(h.key)
	if err != nil {
		return -1
	}
	return (*p.of.Load())(key, object.ChunkOf(offsetOf(h.chunk)), h.size)
}
