package node

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
)

// This file purges a version on all nodes when one node finds that S3 has replaced or deleted it. Otherwise other nodes
// could serve their copies of the old version after a client has seen the new version.

// maxEnded limits the number of keys in replacements.ended. A small limit is enough, because an entry is needed only by
// the requests to S3 that are in progress when the entry is added.
const maxEnded = 1000

// replacements requests the purge of a version that S3 has replaced, and tracks the purges that reads still wait for.
// Safe for concurrent use.
type replacements struct {
	base
	// purge requests a cluster-wide purge. If it is nil, this node only drops a replaced version from its own cache.
	purge   purgeFunc
	changed func(key object.Key, old object.Version, isDeleted bool) // see Options.Changed

	mu      sync.Mutex
	pending map[object.Hash]*replacement // the purges that reads still wait for, by the hash of the key
	// ended records, for each key, the position of the newest purge that covered the key when this node stopped waiting
	// for its own last purge of that key.
	ended cache.LRU[object.Hash, object.PurgeIndex]
}

type replacement struct {
	version object.Version
	done    chan struct{} // closed when the purge is complete, or after timing.ReplacedWait
}

// purgeFunc is the type of Options.Purge.
type purgeFunc = func(ctx context.Context, o purge.Order, wait time.Duration) error

func newReplacements(b base, order purgeFunc, changed func(object.Key, object.Version, bool)) *replacements {
	return &replacements{
		base: b, purge: order, changed: changed,
		pending: make(map[object.Hash]*replacement), ended: cache.LRU[object.Hash, object.PurgeIndex]{Max: maxEnded},
	}
}

// begin records that the version v is being purged. The caller calls end when it stops waiting for the purge. If v is
// being purged already, begin records nothing and end is nil.
func (r *replacements) begin(k object.Key, v object.Version) (end func()) {
	key := k.Hash()
	r.mu.Lock()
	defer r.mu.Unlock()
	if other := r.pending[key]; other != nil && other.version == v {
		return nil
	}
	own := &replacement{version: v, done: make(chan struct{})}
	r.pending[key] = own
	return sync.OnceFunc(func() {
		mark := r.validity.PurgeMark(k, nil)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.ended.Add(key, mark)
		if r.pending[key] == own {
			delete(r.pending, key)
		}
		close(own.done)
	})
}

// isLastToCover reports whether a purge has invalidated info, and the newest such purge is one that this node requested
// itself because S3 had replaced a version.
func (r *replacements) isLastToCover(key object.Key, info *object.Info) bool {
	mark := r.validity.PurgeMark(key, info)
	if !purge.DeadUnder(info.PurgeIndex, mark) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	own, _ := r.ended.Get(key.Hash())
	return own == mark
}

// await waits until the key's pending purge of a replaced version is over. It returns at once if no purge is pending.
func (r *replacements) await(ctx context.Context, key object.Hash) {
	r.mu.Lock()
	p := r.pending[key]
	r.mu.Unlock()
	if p == nil {
		return
	}
	select {
	case <-p.done:
	case <-ctx.Done():
	}
}

// endCopy compares this node's copy of an object with the result from the key's owner. If the result shows that S3 has
// replaced the copy's version, endCopy purges that version. The owner cannot detect this change itself if it has
// evicted the old version. A copy that was validated after the owner was asked is left alone, because the copy may be
// newer than the result.
func (r *replacements) endCopy(ctx context.Context, key object.Key, res *object.Result, err error, asked time.Time) {
	old := r.copies.AnyInfo(key)
	if old == nil || old.Validated.After(asked) {
		return
	}
	if err == nil && (res.Changed || res.Info.Validated.Before(old.Validated)) {
		return
	}
	var now *object.Info
	if err == nil {
		now = &res.Info
	}
	if isReplaced(old, now, err) && r.validity.IsFresh(key, old) { // a stale copy is not served, so it needs no purge
		r.purgeIfReplaced(key, old, now, err)
		r.await(ctx, key.Hash())
	}
}

// needsPurge reports whether S3 has replaced the version old, and no purge has covered that version yet. Variants
// (objects derived from a source object) are never purged here, because making a variant again may produce different
// bytes even if its source is unchanged.
func (r *replacements) needsPurge(key object.Key, old, now *object.Info, err error) bool {
	return r.purge != nil && key.Variant == "" && isReplaced(old, now, err) &&
		!r.validity.Freshness(key).ExpiresOnly && r.validity.CheckPurges(key, old) != purge.Dead
}

// purgeIfReplaced starts a cluster-wide purge of the version old, if needsPurge returns true for it.
func (r *replacements) purgeIfReplaced(key object.Key, old, now *object.Info, err error) {
	if r.needsPurge(key, old, now, err) {
		r.purgeReplaced(key, old, err != nil)
	}
}

// endListed is called when a list shows that S3 has replaced the version old. The list itself ends that version on all
// nodes, but not its variants, which have other keys. So a bucket with variants needs a purge.
func (r *replacements) endListed(key object.Key, old *object.Info) {
	if r.purge != nil && r.validity.Bucket(key).HasVariants {
		r.purgeReplaced(key, old, false)
	} else {
		r.changed(key, old.Version, false)
	}
}

// purgeReplaced starts a cluster-wide purge of a version that S3 has replaced, unless one is in progress.
func (r *replacements) purgeReplaced(key object.Key, old *object.Info, isDeleted bool) {
	end := r.begin(key, old.Version)
	if end == nil {
		return
	}
	timer := time.AfterFunc(timing.ReplacedWait, end)
	r.validity.Bucket(key).Count.Replaced.Inc()
	if date, ok := old.Expiration(); (!ok || date.After(r.Now())) && r.validity.CheckPurges(key, old) == purge.Alive {
		r.changed(key, old.Version, isDeleted)
	}
	r.entries.DropInfo(key, old.Version)
	// Drop this node's copy here, because the purge may miss it. A purge invalidates only copies that were made under
	// the current council (the group of nodes that keeps the purge log). An older copy would remain, and would trigger
	// another purge.
	r.copies.Drop(key)
	r.Tasks.Start(func() {
		defer timer.Stop()
		defer end()
		err := r.purge(r.Tasks.Context, orderFor(key), timing.ReplacedWait)
		if err != nil && r.Tasks.Context.Err() == nil {
			r.Log.Warn("cannot purge a version that S3 has replaced; other nodes may serve it until it expires",
				"key", key.String(), "err", err)
		}
	})
}

// orderFor returns a new order to purge an object.
func orderFor(key object.Key) purge.Order {
	scope := purge.Scope{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}
	return purge.Order{ID: "change-" + rand.Text(), Scopes: []purge.Scope{scope}}
}

// handleGone is called when S3 refuses the bytes of a version. The refusal may come from a lagging replica, so
// handleGone only marks the stored info as suspect. The next read then revalidates the info at the first replica, and
// purges the version if S3 has replaced it. An info without a strong ETag cannot be revalidated, so handleGone drops
// it.
func (r *replacements) handleGone(key object.Key, v object.Version) {
	info, ok := r.Store.Info(key)
	if !ok || info.Version != v || !info.Strong() || r.purge == nil {
		r.entries.DropInfo(key, v)
		return
	}
	r.entries.MarkSuspect(key, v)
}

// isReplaced reports whether S3's response (now or err) proves that the version old is gone: the first replica returns
// a different strong ETag, or a 404. Other replicas prove nothing, because they may lag behind.
func isReplaced(old, now *object.Info, err error) bool {
	if err == nil {
		return old.Strong() && now.Strong() && !now.Replica && now.Version != old.Version
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && old.Strong() && refused.Status == http.StatusNotFound && !refused.Replica
}
