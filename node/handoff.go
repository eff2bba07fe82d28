package node

import (
	"context"
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/ring"
)

// maxFormerOwners is how many nodes are asked at most.
const maxFormerOwners = 2

// handOff reads what former owners have stored of this node's keys. They are asked before S3, and
// only for what they have stored. It has no state of its own. Safe for concurrent use.
type handOff struct {
	common
	validity *validity
	entries  *entries
	remote   *remote
}

// formerOwners returns the nodes that may have stored an extent instead of this node:
//
//   - its owner, if this node stands in for it. Another node could not reach the owner, but this
//     one may.
//   - its owners in earlier rings, for a while after a change of the ring
//   - its successors, for a while after a change of the ring, or after this node was skipped
func (h *handOff) formerOwners(r *ring.Ring, key object.Key, extent int64) []string {
	if h.remote.isAlone() {
		return nil
	}
	owners, recent := r.Load().Owners(key, extent), h.isRecent(r)
	var candidates []string
	if !isFirst(owners, h.name) {
		h.remote.skipped.add(owners[0])
		candidates = append(candidates, owners[0])
	}
	if recent {
		for _, former := range r.Former() {
			candidates = append(candidates, former.Owners(key, extent)[0])
		}
	}
	if recent || h.remote.skipped.hasSelf() {
		candidates = append(candidates, owners[min(1, len(owners)):]...)
	}
	var names []string
	for _, name := range candidates {
		if name != h.name && len(names) < maxFormerOwners && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// isRecent reports whether a ring has changed recently.
func (h *handOff) isRecent(r *ring.Ring) bool {
	return h.now().Sub(h.remote.watchRing(r).since) < timing.HandOffFor
}

// info returns a former owner's info of a key, or that of the node that offers it if offeredBy is not empty. The info
// may be stale. It is nil if no node has one, or if this node has a later response from S3. Infos without a strong
// ETag are not used, because the bytes could not be completed. If complete is set, partial infos are not used either.
func (h *handOff) info(ctx context.Context, key object.Key, offeredBy string, complete bool) *object.Info {
	newer, names := h.entries.newerSince(key), []string{offeredBy}
	switch {
	case offeredBy == "" && !newer.IsZero():
		return nil
	case offeredBy == "":
		names = h.formerOwners(h.spread.ringOf(0), key, 0)
	}
	for _, name := range names {
		before := h.validity.purgeIndex()
		info, err := h.remote.storedInfo(ctx, name, key, complete)
		if err != nil {
			continue
		}
		info.Note = purge.Lower(info.Note, before)
		if info.Strong() && info.Validated.After(newer) && h.validity.checkPurges(key, info) != purge.Dead {
			return info
		}
	}
	return nil
}

// openBytes implements byteSource. It asks the former owners for the bytes that they have stored.
func (h *handOff) openBytes(ctx context.Context, want versionRange) (get *flight.Get, end int64) {
	key, pin, from, to := want.key, want.pin, want.bytes.from, want.bytes.to
	extent := object.ExtentOf(from)
	for _, name := range h.formerOwners(h.spread.actingRing(key, extent, pin.Size), key, extent) {
		res, cancel, err := h.remote.storedBytes(ctx, name, &want)
		if err != nil {
			continue
		}
		if res.Offset == from && res.Length > 0 && res.Length <= to-from {
			fetched := &object.Fetched{Offset: from, Length: res.Length, Size: pin.Size, Body: res.Body}
			return flight.NewGet(fetched, cancel), from + res.Length
		}
		closeBody(res)
		cancel()
	}
	return nil, 0
}

// isElsewhere reports whether the owner of a byte's extent, or a former one, may have that byte.
func (h *handOff) isElsewhere(ctx context.Context, key object.Key, info *object.Info, offset int64) bool {
	extent := object.ExtentOf(offset)
	var names []string
	if extent == 0 || h.spread.owns(key, extent, info.Size) {
		names = h.formerOwners(h.spread.actingRing(key, extent, info.Size), key, extent)
	} else if !h.remote.isAlone() {
		names = h.spread.owners(key, extent, info.Size)[:1]
	}
	return slices.ContainsFunc(names, func(name string) bool {
		return h.remote.mayHold(ctx, name, &versionRange{
			key: key, pin: info.Pin(), mark: h.validity.purgeMark(key, info), bytes: interval{offset, offset + 1},
		})
	})
}
