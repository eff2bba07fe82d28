package node

import (
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// maxRenewals limits the renewals that wait. Further ones are left out, which costs their objects a HEAD.
const maxRenewals = 20_000

// renewals are stored infos that lists have confirmed. Writing a thousand index entries takes longer than
// a list may wait, so they are written in the background, or by the first read that needs one. Safe for
// concurrent use.
type renewals struct {
	node  *Node
	count atomic.Int64 // of waiting

	mu        sync.Mutex
	waiting   map[object.Key]renewal
	isRunning bool
}

type renewal struct {
	version   object.Version
	validated time.Time
}

func newRenewals(n *Node) *renewals { return &renewals{node: n, waiting: make(map[object.Key]renewal)} }

// add records that S3 had a version at a time. Call start afterwards.
func (r *renewals) add(key object.Key, v object.Version, validated time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) < maxRenewals && validated.After(r.waiting[key].validated) {
		r.waiting[key.Clone()] = renewal{v, validated}
		r.count.Store(int64(len(r.waiting)))
	}
}

// start writes all waiting renewals in the background.
func (r *renewals) start() {
	r.mu.Lock()
	begins := len(r.waiting) > 0 && !r.isRunning
	r.isRunning = r.isRunning || begins
	r.mu.Unlock()
	if begins {
		r.node.inBackground(func() {
			for key, ok := r.next(); ok; key, ok = r.next() {
				r.write(key)
			}
		})
	}
}

// next returns a key whose renewal waits. If there is none, the background work ends.
func (r *renewals) next() (object.Key, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key := range r.waiting {
		return key, r.node.ctx.Err() == nil
	}
	r.isRunning = false
	return object.Key{}, false
}

// write writes the key's renewal now, if one waits.
func (r *renewals) write(key object.Key) {
	if r.count.Load() == 0 {
		return
	}
	r.mu.Lock()
	one, ok := r.waiting[key]
	r.mu.Unlock()
	if !ok {
		return
	}
	err := r.node.store.Extend(key, one.version, one.validated)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting[key] != one { // another reader has written it, or a later list has replaced it
		return
	}
	delete(r.waiting, key)
	r.count.Store(int64(len(r.waiting)))
	if err == nil {
		r.node.policy(key).count.listedRenewed.Inc()
	}
}
