package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/flight"
)

// addBody adds the requested bytes to the result, as far as this node owns them. The bytes are unaffected by all purges
// up to the info's purge index, but a later purge may cover the bytes.
func (o *owner) addBody(ctx context.Context, req *object.ReadRequest, f found, res *object.Result) error {
	from, to, err := req.Range.Resolve(f.Info.Size)
	if err != nil {
		return err
	}
	res.Offset, res.Length = from, o.servedEnd(ctx, req, &f, from, to)-from
	mark := o.validity.ReaderMark(req.Key, f.Info)
	if req.OnlyStored() && !req.OnlyIfHave &&
		(res.Length != to-from || !o.entries.IsStored(req.Key, f.Info.Pin(), from, to, mark)) {
		return object.ErrNotHeld // the client allows no request to S3, and another node would send one
	}
	if res.Length == 0 {
		return nil
	}
	if !setFetchedBody(f.chunks(), mark, res) && !o.entries.SetSmallBody(req.Key, &f.Found, res) {
		if err := o.openBody(ctx, req, f, f.Info.Pin(), mark, res); err != nil {
			return err
		}
	}
	if f.chunks() != nil && f.chunks().Overlaps(from, to) {
		// The bytes may be stored by now, but they were fetched for this read.
		if res.Outcome == object.Revalidated {
			res.Outcome = object.Miss
		}
		res.Source, res.Stored = object.SourceOrigin, o.Store.Accepts(req.Key, f.Info.Size)
		res.Collapsed = f.Collapsed // the reader's own info fetch started this chunk fetch
	}
	return nil
}

// servedEnd returns the offset up to which this node, as the key's owner, serves a read of [from, to). For an uncached
// object, the key's owner sends the first GET even if the range is in another node's extent. The key's owner therefore
// also serves the bytes that it has stored or is fetching of such an extent.
func (o *owner) servedEnd(ctx context.Context, req *object.ReadRequest, f *found, from, to int64) int64 {
	key, end := req.Key, o.ownedEnd(req.Key, f.Info, from, to)
	if end < to && !req.OnlyStored() { // the owners of other extents cannot join this node's GETs
		o.flights.AwaitInfoFetches(ctx, key, f.Info.Size, from, to)
	}
	if end > from {
		return end
	}
	if f.chunks() == nil && !o.validity.IsLeased(key) { // these bytes are a copy, and copies need a lease
		return from
	}
	return o.flights.HeldEnd(key, f.Info.Pin(), o.validity.PurgeMark(key, f.Info), from, object.ExtentEnd(from, to))
}

// ownedEnd returns the offset at which the range [from, to) first enters an extent that another node owns, or to if it
// never does. Extent 0 always counts as this node's, because this node acts as the key's owner. A version without a
// strong ETag is never split over nodes.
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

// openBody opens a body for the result's Offset and Length, from the store or from S3, and waits for its
// first bytes. Bytes with a purge index below mark are dead.
func (o *owner) openBody(
	ctx context.Context, req *object.ReadRequest, f found, pin object.Pin, mark object.PurgeIndex, res *object.Result,
) error {
	b, err := o.flights.Open(ctx, flight.Part{
		S3: o.validity.BucketOfRead(ctx, req.Key).S3, Key: req.Key, Info: f.Info, Pin: pin, Floor: mark,
		From: res.Offset, To: res.Offset + res.Length, OnlyStored: req.OnlyStored(), Consumed: req.Consumed,
		NoReadAhead: req.NoReadAhead, CallRun: f.chunks(),
	})
	if err != nil {
		return err
	}
	o.attachBody(req.Key, pin, b, res)
	if f.Info != nil && isUnconfirmed(f.Outcome, f.Status) && o.validity.NeedsConfirmedGap(req, f.Info) {
		if err = confirmBody(ctx, b, res); err != nil {
			b.Close()
		}
	} else if req.Asker != "" && res.Source == object.SourceDisk && res.Outcome == object.Miss && pin.Strong() {
		res.Length = b.EndBeforeGap() - res.Offset
	}
	return err
}

// attachBody sets a result's body, and updates the result's source and outcome to match the place that supplies the
// body's bytes.
func (o *owner) attachBody(key object.Key, pin object.Pin, b *flight.Body, res *object.Result) {
	res.Body, res.Source, res.Stored = b, b.Source(), false
	// These bytes were still in memory, because the store had refused them. In a bucket with a tier, which has the
	// bytes too, this counts as a hit in memory.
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

// confirmBody confirms with S3 that the first missing bytes of a local body still exist, and updates the result. The
// only error is object.ErrGone.
func confirmBody(ctx context.Context, b *flight.Body, res *object.Result) error {
	asked, err := b.Confirm(ctx)
	if asked && res.Outcome == object.Hit {
		res.Outcome = object.Miss
	}
	// If Collapsed is cleared, the client's node asks no further owner for a confirmation.
	res.Collapsed = res.Collapsed && (!asked || b.IsShared())
	if errors.Is(err, object.ErrGone) {
		return err
	}
	return nil
}
