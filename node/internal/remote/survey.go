package remote

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/internal/validity"
)

// Cached is what the cluster has cached of an object for this node's clients.
type Cached struct {
	Info *object.Info // of any age; nil if no node has it
	Node string       // the node that has Info
	// Bytes counts an extent (a part of the object with its own owner) only if a node has all of the extent.
	Bytes int64
	// Absence is the 404 or 403 that the key's owner serves from its negative cache, or nil.
	Absence *object.OriginError
	// Silent names an owner that has not answered, so that more may be cached; "" if all owners have answered.
	Silent string
}

// IsWhole reports whether the info and all bytes are cached.
func (c *Cached) IsWhole() bool { return c.Info != nil && c.Bytes == c.Info.Size }

// Survey asks the nodes what they have cached of an object. Unlike the other methods, it distinguishes an owner that
// has nothing from an owner that does not respond.
func (v Inventory) Survey(ctx context.Context, key object.Key) (c Cached) {
	for _, node := range v.holders(key, 0, 0) {
		info, err := v.servedInfoAt(ctx, node, key)
		if err == nil && v.nodes.validity.CheckPurges(key, info) != purge.Dead {
			c.Info, c.Node = info, node
			v.countBytes(ctx, key, &c)
			return c
		}
		if !v.isOwner(node, key, 0) {
			continue
		}
		if validity.IsAbsent(err) {
			c.Absence, _ = errors.AsType[*object.OriginError](err)
			return c
		}
		if isSilence(err) {
			c.Silent = node
		}
	}
	return c
}

// servedInfoAt is like infoAt, but also finds this node's cached errors and the objects that it has only in memory.
func (v Inventory) servedInfoAt(ctx context.Context, node string, key object.Key) (*object.Info, error) {
	info, err := v.infoAt(ctx, node, key)
	isUsable := err == nil && !validity.IsSuspect(info) && v.nodes.validity.CheckPurges(key, info) != purge.Dead
	if node != v.nodes.Name || isUsable {
		return info, err
	}
	return v.requestInfo(ctx, node, key)
}

// countBytes sets c.Bytes. It counts only the nodes in the ring that owns the object, because a read does not look in
// other zones.
func (v Inventory) countBytes(ctx context.Context, key object.Key, c *Cached) {
	info := c.Info
	isRead := v.readsFrom(key, info.Size)
	for from := int64(0); from < info.Size; from += object.ExtentBytes {
		p, extent := v.part(key, info, from, info.Size), object.ExtentOf(from)
		holds := func(node string) bool {
			if !isRead(node) || node == c.Silent {
				return false
			}
			has, err := v.holds(ctx, node, p)
			if isSilence(err) && v.isOwner(node, key, extent) {
				c.Silent = cmp.Or(c.Silent, node)
			}
			return has
		}
		if slices.ContainsFunc(v.holders(key, extent, info.Size), holds) {
			c.Bytes += p.To - p.From
		}
	}
	mayBeHot := !c.IsWhole() && c.Silent == "" && isRead(c.Node) && v.isOwner(c.Node, key, 0)
	if mayBeHot && v.isHotAt(ctx, c.Node, key, info) {
		c.Bytes = info.Size
	}
}

// readsFrom returns a function that reports whether this node's reads of an object may go to a node.
func (v Inventory) readsFrom(key object.Key, size int64) func(node string) bool {
	r := v.nodes
	in := r.Rings.RingFor(key, size).Load()
	if len(in.Members()) == 0 {
		in = r.Rings.Far.Load()
	}
	keepsAll := r.IsAlone() || r.Rings.OwnsNothing
	return func(node string) bool { return in.Has(node) || (keepsAll && node == r.Name) }
}

// isHotAt reports whether a node serves a version from memory although its disk lacks the bytes. The disk may be full,
// or may have evicted them.
func (v Inventory) isHotAt(ctx context.Context, node string, key object.Key, info *object.Info) bool {
	if !v.nodes.Store.FitsHot(key, info.Size) {
		return false
	}
	res, err := v.lookUp(ctx, node, peerop.Read{ReadRequest: &object.ReadRequest{
		Key: key, AcceptsPartial: true, IsOnlySource: true,
		CacheControl: &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit},
	}})
	if err != nil {
		return false
	}
	res.CloseBody()
	return res.Info.Version == info.Version
}

// isOwner reports whether a node owns an extent, in this node's zone or for all zones.
func (v Inventory) isOwner(node string, key object.Key, extent int64) bool {
	for _, in := range v.nodes.Rings.InUse {
		if slices.Index(in.Load().Owners(key, extent), node) == 0 {
			return true
		}
	}
	return v.nodes.IsAlone()
}

// isSilence reports whether the error of a lookup leaves open what the node has stored.
func isSilence(err error) bool {
	return err != nil && !errors.Is(err, object.ErrNotHeld) && !errors.Is(err, object.ErrUnknownBucket)
}

// Use returns how a read may use a cached info, by the rules of the read path. unleased says that the node with the
// info holds no lease.
func (v Inventory) Use(req *object.ReadRequest, info *object.Info, unleased bool) object.Use {
	rules := v.nodes.validity
	found := validity.Found{Info: info, Life: rules.Lifetime(req.Key, info)}
	if !found.Life.Keep || rules.Purges.IsPending(req.Key) {
		return object.UseNot
	}
	stored := rules.CheckInfo(req.Key, found, unleased && !rules.Bucket(req.Key).StaleWithoutLease)
	return stored.Use(req)
}

// Lifetime returns whether an object may be stored, and for how long it is fresh.
func (v Inventory) Lifetime(key object.Key, info *object.Info) object.Lifetime {
	return v.nodes.validity.Lifetime(key, info)
}
