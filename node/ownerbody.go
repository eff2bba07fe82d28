package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/version"
)

// addBody adds the requested bytes to res, as far as this node owns them. The caller has checked the info against the
// purges. Purges up to the info's purge index (its position in the purge log) do not affect the bytes, but a later
// purge may cover them.
func (o *owner) addBody(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, f version.Found, res *object.Result,
) error {
	from, to, err := req.Range.Resolve(f.Info.Size)
	if err != nil {
		return err
	}
	res.Offset, res.Length = from, o.servedEnd(ctx, req, &f, from, to)-from
	mark := o.validity.ReaderMark(req.Key, f.Info)
	if req.OnlyStored() && !req.OnlyIfHave &&
		(res.Length != to-from || !o.entries.IsStored(req.Key, f.Info.Pin(), from, to, mark)) {
		return object.ErrNotHeld // the client allows no request to S3, but this node does not have all of the bytes
	}
	if res.Length == 0 {
		return nil
	}
	if !setFetchedBody(f.Chunks(), mark, res) && !o.entries.SetSmallBody(req.Key, &f.Found, res) {
		if err := o.openBody(ctx, req, f, &flight.Part{S3: b.S3, Pin: f.Info.Pin(), PurgeMark: mark}, res); err != nil {
			return err
		}
	}
	if f.Chunks() != nil && f.Chunks().Overlaps(from, to) {
		// The reader's info fetch has downloaded these bytes. Report S3 as their source, even if they are stored by
		// now.
		if res.Outcome == object.Revalidated {
			res.Outcome = object.Miss
		}
		res.Source, res.Stored = object.SourceOrigin, o.Store.Accepts(req.Key, f.Info.Size)
		res.Collapsed = f.Collapsed // the bytes count as shared only if the reader's info fetch was shared
	}
	return nil
}

// servedEnd returns the offset up to which this node, as the key's owner, serves a read of [from, to). For an uncached
// object, the key's owner sends the first GET even if the range is in another node's extent. The key's owner therefore
// also serves bytes of another node's extent, if it has stored them or is fetching them.
func (o *owner) servedEnd(ctx context.Context, req *object.ReadRequest, f *version.Found, from, to int64) int64 {
	key, end := req.Key, o.ownedEnd(req.Key, f.Info, from, to)
	if end < to && !req.OnlyStored() {
		// The owners of other extents cannot join this node's GETs, and would fetch the same bytes again. So wait for
		// any info fetch that is about to deliver some of the bytes.
		o.versions.AwaitBytes(ctx, key, f.Info.Size, from, to)
	}
	if end > from {
		return end
	}
	if f.Chunks() == nil && !o.validity.IsLeased(key) {
		// Any stored bytes here are a copy of another node's extent. A copy may be served only with a lease, so serve
		// nothing.
		return from
	}
	return o.flights.HeldEnd(key, f.Info.Pin(), o.validity.PurgeMark(key, f.Info), from, object.ExtentEnd(from, to))
}

// ownedEnd returns the offset at which the range [from, to) first enters an extent that another node owns, or the
// parameter to if the range enters no such extent. Extent 0 always counts as owned by this node, because this node acts
// as the key's owner. A version without a strong ETag is never split over nodes.
func (o *owner) ownedEnd(key object.Key, info *object.Info, from, to int64) int64 {
	isAlone := len(o.Rings.RingOf(info.Size).Load().Members()) < 2 && o.Rings.Owns(key, 0, info.Size)
	if !info.Strong() || isAlone {
		return to
	}
	end := from
	for end < to {
		if extent := object.ExtentOf(end); extent != 0 && !o.Rings.Owns(key, extent, info.Size) {
			break
		}
		end = object.ExtentEnd(end, to)
	}
	return end
}

// setFetchedBody sets the result's body to the bytes of a small object that came with the reader's info fetch. It
// returns false if there are no such bytes.
func setFetchedBody(f *flight.ChunkFetch, mark object.PurgeIndex, res *object.Result) bool {
	if f == nil {
		return false
	}
	body := f.SmallBody(mark)
	if body != nil {
		res.SetBytes(res.Offset, body[res.Offset:res.Offset+res.Length])
	}
	return body != nil
}

// openBody opens a body for the bytes that res.Offset and res.Length describe, from the store or from S3, and waits for
// the first bytes. It takes only S3, Pin and PurgeMark from the part of.
func (o *owner) openBody(
	ctx context.Context, req *object.ReadRequest, f version.Found, of *flight.Part, res *object.Result,
) error {
	pin := of.Pin
	b, err := o.flights.Open(ctx, flight.Part{
		S3: of.S3, Key: req.Key, Info: f.Info, Pin: pin, PurgeMark: of.PurgeMark,
		From: res.Offset, To: res.Offset + res.Length, OnlyStored: req.OnlyStored(), Consumed: req.Consumed,
		NoReadAhead: req.NoReadAhead, MayLeaveEarly: req.MayLeaveEarly(), CallRun: f.Chunks(), Priority: req.Priority,
	})
	if err != nil {
		return err
	}
	o.attachBody(req.Key, pin, b, res)
	if f.Info != nil && isUnconfirmed(f.Outcome, f.Status) && o.validity.NeedsConfirmedGap(req, f.Info) {
		if err := confirmBody(ctx, b, res); err != nil {
			b.Close()
			return err
		}
	}
	mayHaveLaterGap := res.Source == object.SourceDisk && res.Outcome != object.Hit && pin.Strong()
	if req.Asker != "" && mayHaveLaterGap {
		res.Length = b.EndBeforeGap(req.RequestID) - res.Offset
	}
	return nil
}

// attachBody sets a result's body, and updates the result's source and outcome to match the place that supplies the
// body's bytes.
func (o *owner) attachBody(key object.Key, pin object.Pin, b *flight.Body, res *object.Result) {
	res.Body, res.Source, res.Stored = b, b.Source(), false
	// WasKept means that the bytes were still in memory, because the store had refused to write them. If the bucket has
	// an external cache (a Tier), that cache has the bytes too, so count the read as a hit in memory.
	if b.WasKept() && o.validity.Bucket(key).HasTier(key) {
		res.Source = object.SourceHot
	}
	switch {
	case res.Source == object.SourceOrigin:
		res.Stored, res.Collapsed = o.Store.Accepts(key, pin.Size), res.Collapsed || b.IsShared()
		if res.Outcome != object.Stale {
			res.Outcome = object.Miss
		}
	case res.Source == object.SourceDisk && res.Outcome != object.Stale && !b.RestIsStored():
		res.Outcome, res.Collapsed = object.Miss, res.Collapsed || b.IsShared()
		res.Stored = o.Store.Accepts(key, pin.Size)
	}
}

// confirmBody checks that S3 still has the first bytes of b that are not cached, and updates res. The only error that
// it returns is object.ErrGone.
func confirmBody(ctx context.Context, b *flight.Body, res *object.Result) error {
	asked, err := b.Confirm(ctx)
	if asked && res.Outcome == object.Hit {
		res.Outcome = object.Miss
	}
	// Clear Collapsed if this reader has sent its own GET for the confirmation. The client's node then treats the
	// version as confirmed, and asks no further owner to confirm it.
	res.Collapsed = res.Collapsed && (!asked || b.IsShared())
	if errors.Is(err, object.ErrGone) {
		return err
	}
	return nil
}
