package serve

import (
	"context"
	"math"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// This file has the only uses of the cache before a client is authorised. They are for buckets with S3Access, where
// the request with which S3 decides depends on what is cached. None sends anything to S3, and the client must not get
// their results.

// Filler is the part of node.Buckets that caches responses to clients' own requests.
type Filler interface {
	BeginFill(key object.Key) object.Fill
	MayHaveByte(ctx context.Context, key object.Key, info *object.Info, offset int64) bool
}

// CachedResponse returns the info of the object's cached version, fresh or stale. If an error of S3 is cached, such as
// a 404, it returns that error. If nothing is cached, it returns object.ErrNotHeld.
func (o *Objects) CachedResponse(ctx context.Context) (*object.Info, error) {
	if !o.isReadForS3() {
		return nil, object.ErrNotHeld
	}
	key := o.key()
	key.Part = o.op.Part
	return o.storedInfo(ctx, key)
}

// HasCachedByte reports whether the byte at an offset of the object is cached. info is from CachedResponse.
func (o *Objects) HasCachedByte(ctx context.Context, info *object.Info, offset int64) bool {
	if !o.isReadForS3() {
		return false
	}
	_, err := o.unchecked.LookUp(ctx, &object.ReadRequest{
		Key: o.key(), Range: object.Range{Kind: object.FromTo, First: offset, Last: offset},
		AcceptsPartial: true, NoReadAhead: true, CacheControl: cachedAtAnyAge(),
	})
	if err != nil && object.ExtentOf(offset) > 0 && o.policy.filler != nil { // that read has asked only the key's owner
		return o.policy.filler.MayHaveByte(ctx, o.key(), info, offset)
	}
	return err == nil
}

// BeginFill returns the function that caches S3's response to the client's own request, or nil. Call it before that
// request is sent.
func (o *Objects) BeginFill() object.Fill {
	if o.policy.filler == nil || !o.isReadForS3() {
		return nil
	}
	o.unchecked.sharesContext = true
	return o.policy.filler.BeginFill(o.key())
}

func (o *Objects) isReadForS3() bool {
	return o.bucket().S3Access != nil && o.op.Kind == s3api.GetObject && o.op.Err == nil
}

func cachedAtAnyAge() *object.CacheControl {
	return &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: math.MaxUint32 * time.Second}
}
