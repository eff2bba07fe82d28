package run

import (
	"context"
	"math"
	"slices"
	"time"

	"rookery/internal/object"
)

// compareFor is how long the cache or S3 may take to name its version of an object.
const compareFor = 2 * time.Second

// watchVersion notes the cached version of an object, in any bucket that shows it. It returns a function that reports
// whether S3 still has that version; nil if none is cached.
func (n *Node) watchVersion(ctx context.Context, key object.Key) (isUnchanged func(context.Context) bool) {
	ctx, cancel := context.WithTimeout(ctx, compareFor)
	defer cancel()
	for _, twin := range n.twins(key) {
		twin.Version = key.Version
		if isUnchanged = n.watchCached(ctx, twin); isUnchanged != nil {
			break
		}
	}
	return isUnchanged
}

func (n *Node) watchCached(ctx context.Context, key object.Key) (isUnchanged func(context.Context) bool) {
	cached, err := n.node.Open(ctx, &object.ReadRequest{
		Key: key, HeadOnly: true, Wish: &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: math.MaxUint32 * time.Second},
	})
	if err != nil || cached.Info.ETag == "" {
		return nil
	}
	before := cached.Info
	return func(ctx context.Context) bool {
		at := n.current().origin(key.Bucket)
		if at == nil {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, compareFor)
		defer cancel()
		now, err := at.Head(ctx, key, "")
		if err != nil || now.Replica { // a replica may lag behind
			return false
		}
		return now.ETag == before.ETag && now.LastModified.Equal(before.LastModified) && slices.Equal(now.Header, before.Header)
	}
}
