package remote

import (
	"context"
	"slices"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/ring"
)

// This file reads the objects that this node owns from the nodes that owned them before. Former owners are asked before
// S3, and only for data that they have stored. They are asked only for a day after this node has started or its ring
// has changed, and for an hour after other nodes could not reach this node.

// usualFormerOwners is how many former owners are normally asked at once on each miss. After the cluster has grown, an
// extent (a part of a large object) may have had more owners than that. Up to maxPredecessors+1 nodes are then asked.
const usualFormerOwners, maxPredecessors = 2, 5

// FormerOwners returns the nodes that may have stored an extent instead of this node:
//
//   - the extent's owner, if this node is serving the extent in the owner's place. Another node could not reach the
//     owner, but this node may be able to.
//   - the older members that have owned the extent within the last day, however often the ring has changed since
//   - the extent's owners in earlier rings, for a while after a change of the ring
//   - the owner's successors, for a while after a change of the ring, or after this node was skipped. The first
//     successor owned the key before this node joined.
func (r *Nodes) FormerOwners(in *ring.Ring, key object.Key, extent int64) []string {
	if r.IsAlone() {
		return nil
	}
	owners, recent := in.Load().Owners(key, extent), r.Now().Sub(r.watchRing(in).since) < timing.HandOffFor
	var candidates []string
	if len(owners) > 0 && owners[0] != r.Name {
		r.noteSkipped(owners[0])
		candidates = append(candidates, owners[0])
	}
	older := in.Load().Predecessors(key, extent, r.Now().Add(-timing.HandOffFor))
	older = older[:min(len(older), maxPredecessors)]
	candidates = append(candidates, older...)
	if recent {
		for _, former := range in.Former() {
			candidates = append(candidates, former.Owners(key, extent)[0])
		}
	}
	if recent || r.wasSkipped() {
		candidates = append(candidates, owners[min(1, len(owners)):]...)
	}
	var names []string
	for _, name := range candidates {
		if name != r.Name && len(names) < max(usualFormerOwners, len(older)+1) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// FormerInfo returns the metadata (info) that a former owner has stored for key. If offeredBy is not empty, it asks
// only the node of that name. The info may be stale. FormerInfo returns nil if no node has an info, or if this node has
// received a more recent response from S3. It ignores an info without a strong ETag, because the missing bytes of such
// an object could not be fetched.
func (r *Nodes) FormerInfo(ctx context.Context, key object.Key, offeredBy string) *object.Info {
	req := storedInfoRequest(key)
	if offeredBy != "" {
		req.IsOnlySource = true
		return r.infoAt(ctx, offeredBy, req)
	}
	if !r.entries.NewerSince(key).IsZero() {
		return nil
	}
	ask := func(ctx context.Context, name string) *object.Info { return r.infoAt(ctx, name, req) }
	return askAll(ctx, r.Tasks, r.FormerOwners(r.Rings.RingOf(0), key, 0), ask, nil)
}

// infoAt returns the object metadata that another node has stored. It returns nil if that node has none, or if this
// node cannot use the metadata.
func (r *Nodes) infoAt(ctx context.Context, node string, req *object.ReadRequest) *object.Info {
	newer, before := r.entries.NewerSince(req.Key), r.validity.PurgeIndex()
	res, cancel, err := r.askStored(ctx, node, peerop.Read{ReadRequest: req})
	if err != nil {
		return nil
	}
	cancel()
	info := &res.Info
	info.PurgeIndex = purge.Lower(info.PurgeIndex, before)
	if !info.Strong() || !info.Validated.After(newer) || r.validity.CheckPurges(req.Key, info) == purge.Dead {
		return nil
	}
	return info
}

// HolderOf asks the key's former owners in the given ring, and returns the name of the first that has stored the
// object's metadata. It returns "" if none has.
func (r *Nodes) HolderOf(ctx context.Context, in *ring.Ring, key object.Key) string {
	return askAll(ctx, r.Tasks, r.FormerOwners(in, key, 0), func(ctx context.Context, name string) string {
		if r.infoAt(ctx, name, storedInfoRequest(key)) == nil {
			return ""
		}
		return name
	}, nil)
}

// OpenBytes reads the byte range p from a former owner. If that node has stored only the beginning of the range, the
// result is shorter than p. OpenBytes returns nil if no former owner has the first byte.
func (r *Nodes) OpenBytes(ctx context.Context, p *flight.Part) *flight.Get {
	key, pin, from, to := p.Key, p.Pin, p.From, p.To
	extent := object.ExtentOf(from)
	names := r.FormerOwners(r.Rings.ActingRing(key, extent, pin.Size), key, extent)
	return askAll(ctx, r.Tasks, names, func(ctx context.Context, name string) *flight.Get {
		res, cancel, err := r.askStored(ctx, name, peerop.Read{ReadRequest: storedBytesRequest(p)})
		if err != nil {
			return nil
		}
		if res.Offset == from && res.Length > 0 && res.Length <= to-from {
			fetched := &object.Fetched{Offset: from, Length: res.Length, Size: pin.Size, Body: res.Body}
			return flight.NewGet(fetched, cancel)
		}
		res.CloseBody()
		cancel()
		return nil
	}, func(unused *flight.Get) { unused.Close() })
}

// IsElsewhere reports whether the byte at offset may be cached by the owner of its extent, or by a former owner.
func (r *Nodes) IsElsewhere(ctx context.Context, key object.Key, info *object.Info, offset int64) bool {
	extent := object.ExtentOf(offset)
	var names []string
	if extent == 0 || r.Rings.Owns(key, extent, info.Size) {
		names = r.FormerOwners(r.Rings.ActingRing(key, extent, info.Size), key, extent)
	} else if owners := r.Rings.Owners(key, extent, info.Size); !r.IsAlone() {
		names = owners[:min(1, len(owners))]
	}
	p := &flight.Part{
		Key: key, Pin: info.Pin(), PurgeMark: r.validity.PurgeMark(key, info), From: offset, To: offset + 1,
	}
	mayHold := func(ctx context.Context, name string) bool { return r.mayHold(ctx, name, p) }
	return askAll(ctx, r.Tasks, names, mayHold, nil)
}
