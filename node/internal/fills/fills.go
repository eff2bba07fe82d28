// Package fills caches S3's responses to requests that clients have signed for S3 themselves. The package sends no
// requests to S3.
package fills

import (
	"context"
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
	"rookery/store"
)

// Cache stores S3's responses to client-signed requests on the nodes that own the objects. It has no state of its own.
// Safe for concurrent use.
type Cache struct {
	host.Host
	validity *validity.Rules
	entries  *entries.Cache
	remote   *remote.Nodes
}

// New returns a node's Cache.
func New(h host.Host, v *validity.Rules, e *entries.Cache, r *remote.Nodes) *Cache {
	return &Cache{h, v, e, r}
}

// BeginFill implements node.Buckets.BeginFill. The key must have its origin ID set.
func (c *Cache) BeginFill(key object.Key) object.Fill {
	purgeIndex := c.validity.PurgeIndex()
	return func(ctx context.Context, info *object.Info, offset int64, body []byte) object.Filled {
		info.PurgeIndex = purgeIndex
		info.Header = append(slices.Clip(info.Header), object.Field{Name: object.FromClientField, Value: "1"})
		life := c.validity.Lifetime(key, info)
		isNeverFresh := life.Strict && life.Fresh <= 0 // every hit would need a revalidation at S3, so do not cache
		filled := object.Filled{IsCacheable: life.Keep && !isNeverFresh, TTL: life.Fresh}
		if !filled.IsCacheable || !info.Strong() || c.validity.CheckPurges(key, info) == purge.Dead {
			return filled
		}
		if c.isDamaged(key, info, body) {
			return filled
		}
		ctx, cancel := context.WithTimeout(ctx, timing.HandOffWait)
		defer cancel()
		stored, err := c.fillBlocks(ctx, key, info, offset, body)
		if err == nil {
			err = c.fillInfo(ctx, key, info)
		}
		if err != nil {
			c.Log.Debug("caching a client's response failed", "key", key.String(), "err", err)
		}
		filled.IsComplete = err == nil && stored == int64(len(body))
		return filled
	}
}

// isDamaged reports whether a body is a whole object, and contradicts the object's checksum.
func (c *Cache) isDamaged(key object.Key, info *object.Info, body []byte) bool {
	sum := info.Checksum()
	if sum == nil || int64(len(body)) != info.Size {
		return false
	}
	_, _ = sum.Write(body) // a hash accepts everything
	if sum.Matches() {
		return false
	}
	c.LogDamage(key, sum.Field)
	return true
}

// fillBlocks stores each complete block of a body on the node that owns the block, and returns the number of bytes
// stored.
func (c *Cache) fillBlocks(
	ctx context.Context, key object.Key, info *object.Info, offset int64, body []byte,
) (stored int64, err error) {
	from, end := object.BlockStart(offset+object.BlockBytes-1), offset+int64(len(body))
	if end < info.Size {
		end = object.BlockStart(end)
	}
	for from < end && err == nil {
		r := remote.RecordOf(key, info, object.ChunkOf(from))
		r.From, r.To = from, object.ChunkEnd(from, end)
		err = c.Store.PutBlocks(key, info.Version, info.Size, from, info.PurgeIndex, body[from-offset:r.To-offset])
		if err == nil && !c.Rings.Owns(key, object.ExtentOf(from), info.Size) {
			err = c.remote.Offer(ctx, r)
		}
		from, stored = r.To, stored+r.To-from
	}
	return stored, err
}

// fillInfo stores an object's info (size and headers) on the key's owner, unless an equally good info is stored
// already. It never replaces the info of a different version. Only a revalidation does that, because a revalidation
// also purges the old version's copies.
func (c *Cache) fillInfo(ctx context.Context, key object.Key, info *object.Info) error {
	if old, ok := c.Store.Info(key); ok && c.validity.CheckPurges(key, &old) != purge.Dead {
		if completesOld := old.Version == info.Version && old.Partial && !info.Partial; !completesOld {
			return nil
		}
	}
	if c.entries.NewerSince(key).After(info.Validated) || !c.entries.PutInfo(key, info) {
		return object.ErrNotHeld
	}
	if c.Rings.Owns(key, 0, info.Size) {
		return nil
	}
	// Drop the local info after offering it to the owner. Only the owner learns of newer versions, so an info kept here
	// could become outdated unnoticed.
	defer c.entries.DropInfo(key, info.Version)
	return c.remote.Offer(ctx, remote.RecordOf(key, info, store.InfoRecord))
}
