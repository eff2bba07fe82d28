package node

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
)

// validity decides whether something that is cached may be used: by the purges that this node has applied, by its
// lease, and by the buckets' rules on freshness. It changes nothing that is cached, and has no lock. Safe for
// concurrent use.
type validity struct {
	common
	id      nodeID
	purges  *purge.State
	buckets atomic.Pointer[bucketSet] // those in use
}

func newValidity(c common, purges *purge.State) *validity {
	return &validity{common: c, id: new(byte), purges: purges}
}

// bucket returns the key's bucket in use, for its rules on freshness and purges. Requests to S3 use the
// bucket that bucketOfRead returns.
func (v *validity) bucket(key object.Key) *bucket { return v.buckets.Load().find(key.Bucket) }

// bucketOfRead returns the bucket that the read began with. For a read of another node it returns the bucket in use.
// It returns nil if no bucket has the key's origin ID.
func (v *validity) bucketOfRead(ctx context.Context, key object.Key) *bucket {
	b, ok := ctx.Value(fromKey{}).(*bucket)
	if ok && b.home == v.id && (b.name == key.Bucket || b.name == object.Every) && b.Place == key.Place {
		return b
	}
	b = v.buckets.Load().configured(key.Bucket)
	switch {
	case b == nil:
		return nil
	case b.Place == key.Place:
		return b
	}
	b.warnOriginID.Do(func() {
		v.log.Warn("another node is configured with another S3 bucket for this bucket, "+
			"so the two do not share cached objects; "+
			"configure the same s3.endpoint and s3.bucket, or the same cache.identity",
			"bucket", b.name)
	})
	return nil
}

// freshness returns the rule on freshness that applies to a key.
func (v *validity) freshness(key object.Key) *object.Freshness {
	b := v.bucket(key)
	return b.Rules.For(key.Name, &b.Freshness)
}

// lifetime returns whether an object may be stored, and for how long it is fresh.
func (v *validity) lifetime(key object.Key, info *object.Info) object.Lifetime {
	return v.freshness(key).Lifetime(info)
}

// ttl returns how long the info stays fresh after now. It is negative for a stale info.
func (v *validity) ttl(now time.Time, info *object.Info, life object.Lifetime) time.Duration {
	left := info.Validated.Add(life.Fresh).Sub(now)
	if v.store.Doubted(info.Validated) {
		left = min(left, timing.Expired)
	}
	return left
}

// isFresh reports whether the info is fresh at this moment. It does not check purges.
func (v *validity) isFresh(key object.Key, info *object.Info) bool {
	return v.ttl(v.now(), info, v.lifetime(key, info)) > 0
}

// freshFor returns how much longer a stored info is fresh. It returns 0 if the info is stale, or if the request does
// not accept it as it is. It does not check purges. isWhole says that the caller has all bytes of the object.
func (v *validity) freshFor(req *object.ReadRequest, info *object.Info, now time.Time, isWhole bool) time.Duration {
	if req.MaxSize > 0 && info.Size > req.MaxSize || !req.Accepts(info) || req.Purpose == object.ToRecheck {
		return 0
	}
	life := v.lifetime(req.Key, info)
	ttl := v.ttl(now, info, life)
	if !life.Keep || req.Suspect == info.Version ||
		req.Wish.Strict() && life.For(life.Fresh-ttl, req.Wish) != object.UseFresh {
		return 0
	}
	if req.HeadOnly && v.confirmsHead(req, life, life.Fresh-ttl, func() bool { return isWhole }) {
		return 0
	}
	return max(ttl, 0)
}

// confirmsHead reports whether S3 must confirm an info of this age before a client's HEAD gets it. It must if later
// ranges could come from S3: some bytes are missing, or the info expires soon. Tools open a file with a HEAD or a
// list, and then read ranges without naming the version, so they could mix two versions. isWhole is only called if it
// matters.
func (v *validity) confirmsHead(
	req *object.ReadRequest, life object.Lifetime, age time.Duration, isWhole func() bool,
) bool {
	if req.Purpose != object.ToOpen || isImmutable(req.Key, life) || age < timing.JustConfirmed || req.OnlyStored() {
		return false
	}
	switch v.freshness(req.Key).OnHead {
	case object.ConfirmAlways:
		return true
	case object.ConfirmPartial:
		return life.Fresh-age <= min(life.Fresh/10, timing.MaxExpiring) || !isWhole()
	}
	return false
}

// needsConfirmedGap reports whether a read with a cached info must learn that S3 still has the bytes that are missing.
// Clients with an open range seldom want them, and some objects never change.
func (v *validity) needsConfirmedGap(req *object.ReadRequest, info *object.Info) bool {
	isOpen := req.Range.Kind == object.FromTo && req.Range.Last == math.MaxInt64
	return !isOpen && !req.OnlyStored() && req.Key.Variant == "" && info.Strong() &&
		!isImmutable(req.Key, v.lifetime(req.Key, info))
}

// isImmutable reports whether a key always has the same bytes.
func isImmutable(key object.Key, life object.Lifetime) bool {
	return life.Immutable || isVersionID(key.Version)
}

// isVersionID reports whether an id names one version for ever. A bucket without versions replaces that of "null".
func isVersionID(id string) bool { return id != "" && id != "null" }

// mayMixVersions reports whether a request is for a part of an object, by a client that would not notice if
// the next part were of another version.
func mayMixVersions(req *object.ReadRequest, size int64) bool {
	if req.HeadOnly || req.Purpose == object.ToReadPinned {
		return false
	}
	from, to, err := req.Range.Resolve(size)
	return err != nil || to-from != size
}
