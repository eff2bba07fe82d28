package version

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

// maxEnded limits the number of keys in Replacements.ended. A small limit is enough, because an entry is needed only by
// the requests to S3 that are in progress when the entry is added.
const maxEnded = 1000

// Replacements requests the purge of a version that S3 has replaced, and tracks the purges that reads still wait for.
// Safe for concurrent use.
type Replacements struct {
	Parts
	// purge requests a cluster-wide purge. If it is nil, a new version only replaces the old one in this node's cache.
	purge   purgeFunc
	changed func(key object.Key, old object.Version) // see node.Options.Changed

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

// purgeFunc is the type of node.Options.Purge.
type purgeFunc = func(ctx context.Context, o purge.Order, wait time.Duration) error

// NewReplacements returns a Replacements without pending purges. order may be nil.
func NewReplacements(p Parts, order purgeFunc, changed func(object.Key, object.Version)) *Replacements {
	return &Replacements{
		Parts: p, purge: order, changed: changed,
		pending: make(map[object.Hash]*replacement), ended: cache.LRU[object.Hash, object.PurgeIndex]{Max: maxEnded},
	}
}

// begin records that the version v is being purged. The caller calls end when it stops waiting for the purge. If v is
// being purged already, begin records nothing and end is nil.
func (r *Replacements) begin(k object.Key, v object.Version) (end func()) {
	key := k.Hash()
	r.mu.Lock()
	defer r.mu.Unlock()
	if other := r.pending[key]; other != nil && other.version == v {
		return nil
	}
	own := &replacement{version: v, done: make(chan struct{})}
	r.pending[key] = own
	return sync.OnceFunc(func() {
		mark := r.Validity.PurgeMark(k, nil)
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
func (r *Replacements) isLastToCover(key object.Key, info *object.Info) bool {
	mark := r.Validity.PurgeMark(key, info)
	if !purge.DeadUnder(info.PurgeIndex, mark) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	own, _ := r.ended.Get(key.Hash())
	return own == mark
}

// await waits until the key's pending purge of a replaced version is over. It returns at once if no purge is pending.
func (r *Replacements) await(ctx context.Context, key object.Hash) {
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

// EndCopy compares this node's copy of an object with the result from the key's owner. If the result shows that S3 has
// replaced the copy's version, EndCopy purges that version. The owner cannot detect this change itself if it has
// evicted the old version. A copy that was validated after the owner was asked is left alone, because the copy may be
// newer than the result.
func (r *Replacements) EndCopy(ctx context.Context, key object.Key, res *object.Result, err error, asked time.Time) {
	old := r.Copies.AnyInfo(key)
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
	// A stale copy is not served, so it needs no purge. Making a variant again may produce other bytes from the same
	// source.
	if isReplaced(old, now, err) && r.Validity.IsFresh(key, old) && key.Variant == "" {
		r.end(key, old, false)
		r.await(ctx, key.Hash())
	}
}

// usesPurges reports whether a replaced version of the key needs a purge. It needs none if no node would serve it, its
// variants or a list without asking S3, or if the bucket leaves old versions to expire.
func (r *Replacements) usesPurges(key object.Key) bool {
	b, rules := r.Validity.Bucket(key), r.Validity.Freshness(key)
	mayBeServed := !rules.AlwaysRevalidates() || b.Lists > 0
	return r.purge != nil && mayBeServed && !rules.ExpiresOnly
}

// end ends the version old, which S3 has replaced. It does not wait for the purge. isDisputed says that old may be
// the newer version after all, so that the change is not reported.
func (r *Replacements) end(key object.Key, old *object.Info, isDisputed bool) {
	switch {
	case r.Validity.CheckPurges(key, old) == purge.Dead:
	case r.usesPurges(key):
		r.purgeReplaced(key, old, isDisputed)
	case r.purge != nil && !r.Validity.Freshness(key).ExpiresOnly:
		r.drop(key, old, isDisputed)
	}
}

// drop removes a replaced version from this node, and reports the change.
func (r *Replacements) drop(key object.Key, old *object.Info, isDisputed bool) {
	r.Validity.Bucket(key).Count.Replaced.Inc()
	date, expires := old.Expiration()
	hasExpired := expires && !date.After(r.Now())
	if !isDisputed && !hasExpired && r.Validity.CheckPurges(key, old) == purge.Alive {
		r.changed(key, old.Version)
	}
	r.Entries.DropInfo(key, old.Version)
	// A purge invalidates only copies that were made under the current council (the group of nodes that keeps the purge
	// log). An older copy would remain, and would trigger another purge.
	r.Copies.Drop(key)
}

// EndListed is called when a list shows that S3 has replaced the version old. The list itself ends that version on all
// nodes, but not its variants, which have other keys. So a bucket with variants needs a purge.
func (r *Replacements) EndListed(key object.Key, old *object.Info) {
	if r.purge != nil && r.Validity.Bucket(key).HasVariants {
		r.purgeReplaced(key, old, false)
	} else {
		r.changed(key, old.Version)
	}
}

// purgeReplaced starts a cluster-wide purge of a version that S3 has replaced, unless one is in progress.
func (r *Replacements) purgeReplaced(key object.Key, old *object.Info, isDisputed bool) {
	end := r.begin(key, old.Version)
	if end == nil {
		return
	}
	timer := time.AfterFunc(timing.ReplacedWait, end)
	r.drop(key, old, isDisputed)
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

// HandleGone is called when S3 refuses the bytes of a version. The refusal may come from a lagging replica, so
// HandleGone only marks the stored info as suspect. The next read then revalidates the info at the first replica, and
// purges the version if S3 has replaced it. An info without a strong ETag cannot be revalidated, so HandleGone drops
// it.
func (r *Replacements) HandleGone(key object.Key, v object.Version) {
	info, ok := r.Store.Info(key)
	if !ok || info.Version != v || !info.Strong() || r.purge == nil {
		r.Entries.DropInfo(key, v)
		return
	}
	r.Entries.MarkSuspect(key, v)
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
