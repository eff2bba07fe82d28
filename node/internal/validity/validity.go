// Package validity decides whether a node may use a cached object. It checks the purges that the node has applied, the
// node's lease, and the bucket's freshness rules. It never changes the cache.
package validity

import (
	"math"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/timing"
)

// Rules checks cached objects against a node's purges, lease and buckets. It is safe for concurrent use, and has no
// lock.
type Rules struct {
	host.Host
	Purges  *purge.State
	Buckets atomic.Pointer[buckets.Set] // the buckets of the current configuration
}

// Bucket returns the key's bucket in the current configuration. Use it to get the freshness and purge settings. To send
// a request to S3, use the bucket with which the read began.
func (v *Rules) Bucket(key object.Key) *buckets.Bucket { return v.Buckets.Load().Find(key.Bucket) }

// MatchingBucket returns the bucket for work that does not come with one, such as another node's read. That is the
// bucket of the current configuration which has the key's bucket name and origin ID, or nil.
func (v *Rules) MatchingBucket(key object.Key) *buckets.Bucket {
	b := v.Buckets.Load().Configured(key.Bucket)
	switch {
	case b == nil:
		return nil
	case b.OriginID == key.OriginID:
		return b
	}
	b.WarnOriginID.Do(func() {
		v.Log.Warn("another node is configured with another S3 bucket for this bucket, "+
			"so the two do not share cached objects; "+
			"configure the same s3.endpoint and s3.bucket, or the same cache.identity",
			"bucket", b.Name)
	})
	return nil
}

// Freshness returns the freshness settings for a key: those of the bucket's matching rule, or else the bucket's own.
func (v *Rules) Freshness(key object.Key) *object.Freshness {
	b := v.Bucket(key)
	if b.HasFallenBack() {
		return b.UnfollowedRules.For(key.Name, &b.Unfollowed)
	}
	return b.Rules.For(key.Name, &b.Freshness)
}

// Lifetime returns whether an object may be stored, and for how long it is fresh.
func (v *Rules) Lifetime(key object.Key, info *object.Info) object.Lifetime {
	return v.Freshness(key).Lifetime(info)
}

// TTL returns how long the info stays fresh after now. It is negative for a stale info.
func (v *Rules) TTL(now time.Time, info *object.Info, life object.Lifetime) time.Duration {
	left := info.Validated.Add(life.Fresh).Sub(now)
	if v.Store.Doubted(info.Validated) {
		left = min(left, timing.Expired)
	}
	return left
}

// IsFresh reports whether the info is fresh at this moment. It does not check purges.
func (v *Rules) IsFresh(key object.Key, info *object.Info) bool {
	return v.TTL(v.Now(), info, v.Lifetime(key, info)) > 0
}

// FreshFor returns how much longer a stored info is fresh. It returns 0 if the info is stale, or if this request needs
// a revalidation anyway. FreshFor does not check purges. isWhole is as for ConfirmsOpen.
func (v *Rules) FreshFor(req *object.ReadRequest, info *object.Info, now time.Time, isWhole func() bool) time.Duration {
	isTooLarge := req.MaxSize > 0 && info.Size > req.MaxSize
	if isTooLarge || !req.Accepts(info) || req.Purpose == object.ToRecheck {
		return 0
	}
	life := v.Lifetime(req.Key, info)
	ttl := v.TTL(now, info, life)
	if !life.Keep || req.Suspect == info.Version {
		return 0
	}
	if req.CacheControl.Strict() && life.For(life.Fresh-ttl, req.CacheControl) != object.UseFresh {
		return 0
	}
	if req.Purpose == object.ToOpen && v.ConfirmsOpen(req, info, life, life.Fresh-ttl, isWhole) {
		return 0
	}
	return max(ttl, 0)
}

// ConfirmsOpen reports whether the node must revalidate an info of the given age with S3 before it answers a read with
// the purpose object.ToOpen. Tools open a file with a HEAD or a first range, and then read ranges without naming the
// version. Any range that has to be fetched from S3 may belong to a newer version than the first response. The setting
// object.ConfirmPartial therefore requires a revalidation if some bytes are not cached, or if the info expires soon.
// It applies to ranges whatever the bucket sets for HEADs. The callback isWhole reports whether all bytes are cached,
// and is called only when needed.
func (v *Rules) ConfirmsOpen(
	req *object.ReadRequest, info *object.Info, life object.Lifetime, age time.Duration, isWhole func() bool,
) bool {
	if req.Purpose != object.ToOpen || isImmutable(req.Key, life) || age < timing.JustConfirmed || req.OnlyStored() {
		return false
	}
	when := object.ConfirmPartial
	if req.Range.Kind == object.Whole {
		when = v.Freshness(req.Key).OnHeadOf(info)
	} else if coversAll(req.Range, info.Size) {
		return false
	}
	switch when {
	case object.ConfirmAlways:
		return true
	case object.ConfirmPartial:
		return life.Fresh-age <= min(life.Fresh/10, timing.MaxExpiring) || !isWhole()
	}
	return false
}

// NeedsConfirmedGap is for a read whose info is cached, but whose bytes may be only partly cached. It reports whether
// the node must check that S3 still has the missing bytes before the response to the client begins. Open-ended ranges
// (bytes=N-) are exempt, because their clients seldom read as far as the missing bytes. Objects that never change are
// exempt too.
func (v *Rules) NeedsConfirmedGap(req *object.ReadRequest, info *object.Info) bool {
	isOpen := req.Range.Kind == object.FromTo && req.Range.Last == math.MaxInt64
	return !isOpen && !req.OnlyStored() && req.Key.Variant == "" && info.Strong() &&
		!isImmutable(req.Key, v.Lifetime(req.Key, info))
}

// isImmutable reports whether a key always has the same bytes.
func isImmutable(key object.Key, life object.Lifetime) bool {
	return life.Immutable || object.IsVersionID(key.Version)
}

// MayMixVersions reports whether a request reads a part of an object without naming the version. Its client would not
// notice if the next part came from another version.
func MayMixVersions(req *object.ReadRequest, size int64) bool {
	if req.HeadOnly || req.Purpose == object.ToReadPinned {
		return false
	}
	return !coversAll(req.Range, size)
}

// coversAll reports whether a range has all bytes of an object of the given size.
func coversAll(r object.Range, size int64) bool {
	from, to, err := r.Resolve(size)
	return err == nil && to-from == size
}

// MaxRestarts limits how often a read starts again because S3 has replaced the version that it was reading.
const MaxRestarts = 2
