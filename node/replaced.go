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

// maxEnded limits the keys in replacements.ended. A small limit is enough, because an entry is needed only by the
// requests to S3 that are in progress when the entry is added.
const maxEnded = 1000

// replacements requests the purge of a version that S3 has replaced, and tracks the purges that reads still wait for.
// Safe for concurrent use.
type replacements struct {
	base
	purge   purgeFunc                                // nil: a replaced version is only dropped
	changed func(key object.Key, old object.Version) // Options.Changed

	mu      sync.Mutex
	pending map[object.Hash]*replacement // by key
	// ended records each key's purge mark at the time when the wait for the key's last purge ended.
	ended cache.LRU[object.Hash, object.PurgeIndex]
}

type replacement struct {
	version object.Version
	done    chan struct{} // closed when the purge is complete, or after timing.ReplacedWait
}

// purgeFunc is the type of Options.Purge.
type purgeFunc = func(ctx context.Context, o purge.Order, wait time.Duration) error

func newReplacements(b base, order purgeFunc, changed func(object.Key, object.Version)) *replacements {
	return &replacements{
		base: b, purge: order, changed: changed,
		pending: make(map[object.Hash]*replacement), ended: cache.LRU[object.Hash, object.PurgeIndex]{Max: maxEnded},
	}
}

// begin records that a version is being purged, and returns the function to call when the wait for the purge is over.
// end is nil if the version is being purged already.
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

// isLastToCover reports whether an info is dead, and the newest purge that covers it was requested by this node for a
// replaced version.
func (r *replacements) isLastToCover(key object.Key, info *object.Info) bool {
	mark := r.validity.PurgeMark(key, info)
	if !purge.DeadUnder(info.Note, mark) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	own, _ := r.ended.Get(key.Hash())
	return own == mark
}

// await waits for the key's purge, if there is one.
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

// endCopy purges the version of this node's copy if a result from the key's owner shows that S3 has replaced it. The
// owner cannot detect the change if the owner has evicted the old version. A copy that was validated after the owner
// was asked is left alone, because it may be newer than the result.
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
	if isReplaced(old, now, err) && r.validity.IsFresh(key, old) { // stale copies are not served
		r.purgeIfReplaced(key, old, now, err)
		r.await(ctx, key.Hash())
	}
}

// needsPurge reports whether a version is replaced, and no purge has covered it yet. Variants are never purged here,
// because making a variant again may produce different bytes even if its source is unchanged.
func (r *replacements) needsPurge(key object.Key, old, now *object.Info, err error) bool {
	return r.purge != nil && key.Variant == "" && isReplaced(old, now, err) &&
		!r.validity.Freshness(key).ExpiresOnly && r.validity.CheckPurges(key, old) != purge.Dead
}

// purgeIfReplaced starts a cluster-wide purge of the version old, if needsPurge returns true for it.
func (r *replacements) purgeIfReplaced(key object.Key, old, now *object.Info, err error) {
	if !r.needsPurge(key, old, now, err) {
		return
	}
	end := r.begin(key, old.Version)
	if end == nil {
		return
	}
	timer := time.AfterFunc(timing.ReplacedWait, end)
	r.validity.Bucket(key).Count.Replaced.Inc()
	if date, ok := old.Expiration(); (!ok || date.After(r.Now())) && r.validity.CheckPurges(key, old) == purge.Alive {
		r.changed(key, old.Version)
	}
	r.entries.DropInfo(key, old.Version)
	// The copy is dropped here, because the purge may not remove it. A purge does not mark a copy as dead if the copy
	// was made under an earlier council, so such a copy would remain and trigger another purge.
	r.copies.Drop(key)
	scope := purge.Scope{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}
	order := purge.Order{ID: "change-" + rand.Text(), Scopes: []purge.Scope{scope}}
	r.Tasks.Start(func() {
		defer timer.Stop()
		defer end()
		err := r.purge(r.Tasks.Context, order, timing.ReplacedWait)
		if err != nil && r.Tasks.Context.Err() == nil {
			r.Log.Warn("cannot purge a version that S3 has replaced; other nodes may serve it until it expires",
				"key", key.String(), "err", err)
		}
	})
}

// handleGone is called when S3 refuses the bytes of a version. The refusal may come from a lagging replica, so the info
// only becomes suspect: the next read revalidates the info at the first replica, and purges the version if S3 has
// replaced it. An info without a strong ETag cannot be confirmed, and is dropped.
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
