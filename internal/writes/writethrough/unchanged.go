package writethrough

import (
	"context"
	"math"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/node"
)

// compareFor is how long the cache or S3 may take to name its version of an object.
const compareFor = 2 * time.Second

// Versions compares cached objects with S3. All fields are required. Safe for concurrent use.
type Versions struct {
	Node *node.Node
	// Twins returns an object under its names in all buckets that show it.
	Twins func(of object.Key) []object.Key
	// Origin returns the origin of a bucket; nil if a reload has removed the bucket.
	Origin func(bucket string) *origin.Origin
}

// Watch looks up the cached version of an object, in any bucket that shows it. It returns a function that reports
// whether S3 still has that version; nil if none is cached.
func (v Versions) Watch(ctx context.Context, key object.Key) (isUnchanged func(context.Context) bool) {
	ctx, cancel := context.WithTimeout(ctx, compareFor)
	defer cancel()
	for _, twin := range v.Twins(key) {
		twin.Version = key.Version
		if isUnchanged = v.watchCached(ctx, twin); isUnchanged != nil {
			break
		}
	}
	return isUnchanged
}

func (v Versions) watchCached(ctx context.Context, key object.Key) (isUnchanged func(context.Context) bool) {
	cached, err := v.Node.Open(ctx, &object.ReadRequest{
		Key: key, HeadOnly: true,
		CacheControl: &object.CacheControl{
			OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: math.MaxUint32 * time.Second,
		},
	})
	if err != nil || cached.Info.ETag == "" {
		return nil
	}
	before := cached.Info
	return func(ctx context.Context) bool {
		at := v.Origin(key.Bucket)
		if at == nil {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, compareFor)
		defer cancel()
		now, err := at.Head(ctx, key, object.Attempt{})
		if err != nil || now.Replica { // a replica may lag behind
			return false
		}
		return now.ETag == before.ETag && now.LastModified.Equal(before.LastModified) &&
			slices.Equal(now.Header, before.Header)
	}
}

// Recheck has S3 confirm an object. If that fails, the cache stays as it is.
func (v Versions) Recheck(ctx context.Context, key object.Key) {
	ctx, cancel := context.WithTimeout(ctx, compareFor)
	defer cancel()
	_, _ = v.Node.Open(ctx, &object.ReadRequest{
		Key: key, HeadOnly: true, AcceptsPartial: true, Purpose: object.ToRecheck,
	})
}
