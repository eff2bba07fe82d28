package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/ring"
	"rookery/store"
)

const (
	// maxOffers limits how many offers are in progress at once. An offer asks another node to copy data from this node.
	maxOffers = 16
	// maxSharing limits how many small objects ShareLater is handing over at the same time. While the limit is reached,
	// a further object is not handed over, and stays in this zone until it is next fetched or revalidated.
	maxSharing = 64
)

// HandOver implements node.Node.HandOver.
func (r *Nodes) HandOver(ctx context.Context) {
	former := r.leftRings()
	if r.IsAlone() || len(former) == 0 {
		return
	}
	var records, bytes int64 // bytes counts object data, not metadata
	var refused atomic.Int64
	var offers errgroup.Group
	offers.SetLimit(maxOffers)
	began := r.Now()
	for record := range r.Store.Records(ctx) {
		if !r.hasOwned(&record, former[r.Rings.RingFor(record.Key, record.Size)]) {
			continue
		}
		from, to := bytesOf(&record)
		records, bytes = records+1, bytes+to-from
		offers.Go(func() error {
			if r.Offer(ctx, &record) != nil {
				refused.Add(1)
			}
			return nil
		})
	}
	_ = offers.Wait() // the goroutines return no errors
	r.Log.Info("offered this node's objects to their new owners",
		"records", records, "bytes", bytes, "refused", refused.Load(),
		"all", ctx.Err() == nil, "after", r.Now().Sub(began).Round(time.Millisecond).String())
}

// IsHandOver reports whether an offer (a request to copy the sender's data) comes from a node that is leaving the ring.
// isEarly is true if the offer has arrived before the gossip that announces the departure. In that case the sender is
// still the owner in this node's ring.
func (r *Nodes) IsHandOver(o *peerop.Offer) (isHandOver, isEarly bool) {
	in := r.Rings.RingFor(o.Key, o.Pin.Size)
	if now := in.Load(); now.Has(o.From) {
		isOwner := now.Owners(o.Key, object.ExtentOf(o.Bytes.First))[0] == o.From
		return isOwner, isOwner
	}
	return slices.ContainsFunc(in.Former(), func(former *ring.Snapshot) bool { return former.Has(o.From) }), false
}

// leftRings returns, for each ring that this node has left, the former snapshots in which this node was a member.
func (r *Nodes) leftRings() map[*ring.Ring][]*ring.Snapshot {
	left := make(map[*ring.Ring][]*ring.Snapshot)
	for _, in := range r.Rings.InUse {
		now := in.Load()
		for _, former := range in.Former() {
			if former.Has(r.Name) && !now.Has(r.Name) && len(now.Members()) > 0 {
				left[in] = append(left[in], former)
			}
		}
	}
	return left
}

// hasOwned reports whether this node should hand a stored record over to its new owner. It should if it owned the
// record in one of the former rings, and readers may still request the record's version.
func (r *Nodes) hasOwned(record *store.Record, former []*ring.Snapshot) bool {
	extent := extentOf(record)
	if !slices.ContainsFunc(former, func(s *ring.Snapshot) bool { return s.Owners(record.Key, extent)[0] == r.Name }) {
		return false
	}
	info, ok := r.Store.Info(record.Key)
	if !ok {
		return extent > 0
	}
	return info.Strong() && info.Version == record.Version
}

func extentOf(r *store.Record) int64 { return max(0, r.Chunk) / object.ExtentChunks }

// bytesOf returns the byte range [from, to) that a record covers within its object. A record is a whole chunk, some
// consecutive blocks of a chunk, or an object's metadata. For metadata the range is empty.
func bytesOf(r *store.Record) (from, to int64) {
	if r.To != 0 || r.Chunk == store.InfoRecord {
		return r.From, r.To
	}
	from = r.Chunk * object.ChunkBytes
	return from, object.ChunkEnd(from, r.Size)
}

// Offer asks a record's owner to copy the record from this node. If the owner does not respond, Offer tries the owner's
// successors.
func (r *Nodes) Offer(ctx context.Context, record *store.Record) error {
	offered := &peerop.Offer{
		From: r.Name, Key: record.Key,
		Pin:     object.Pin{Version: record.Version, Size: record.Size, PurgeIndex: record.PurgeIndex},
		IsSpare: !record.Read && !record.Reserved,
	}
	if record.Chunk != store.InfoRecord {
		from, to := bytesOf(record)
		offered.Bytes = object.Range{Kind: object.FromTo, First: from, Last: to - 1}
	}
	err := object.ErrUnreachable
	for _, name := range r.Rings.Owners(record.Key, extentOf(record), record.Size) {
		if name == r.Name { // all nodes ahead of this node have failed, so this node keeps the record
			break
		}
		err = r.sendOffer(ctx, name, offered)
		if !ShouldSkip(ctx, err) && !errors.Is(err, object.ErrCannotDerive) {
			break
		}
	}
	return err
}

// GiveToOwner waits for an object's fetches to finish, and then asks the object's owner to copy the object from this
// node. A node that leaves the ring hands its objects over in the same way.
func (r *Nodes) GiveToOwner(ctx context.Context, key object.Key, info *object.Info) error {
	r.flights.Await(key, info.Version)
	if err := r.GiveChunksToOwner(ctx, key, info); err != nil {
		return err
	}
	return r.Offer(ctx, RecordOf(key, info, store.InfoRecord))
}

// GiveChunksToOwner asks an object's owner to copy the object's stored chunks, but not its metadata, from this node.
func (r *Nodes) GiveChunksToOwner(ctx context.Context, key object.Key, info *object.Info) error {
	var offers errgroup.Group
	offers.SetLimit(maxOffers)
	for chunk := range object.Chunks(info.Size) {
		offers.Go(func() error { return r.Offer(ctx, RecordOf(key, info, chunk)) })
	}
	if err := offers.Wait(); err != nil {
		return fmt.Errorf("offer an object to its owner: %w", err)
	}
	return nil
}

// RecordOf returns the store.Record to pass to Offer for one chunk of a version. If chunk is store.InfoRecord, the
// record describes the version's info.
func RecordOf(key object.Key, info *object.Info, chunk int64) *store.Record {
	return &store.Record{
		Key: key, Version: info.Version, Size: info.Size, Chunk: chunk, PurgeIndex: info.PurgeIndex, Read: true,
	}
}

// ShareLater hands a small object that this node has just fetched or revalidated to the object's owner in the ring of
// all zones. It does nothing for objects that are not shared between zones. The transfer runs in the background.
// Afterwards this node keeps at most a copy in its hot set (its in-memory cache).
func (r *Nodes) ShareLater(b *buckets.Bucket, key object.Key, res *object.Result) {
	isFetched := res.Stored && res.Source == object.SourceOrigin
	isNew := isFetched || res.Outcome == object.Revalidated
	if len(r.Rings.InUse) < 2 || !isNew || res.Collapsed || !res.Info.Strong() ||
		r.Rings.RingOf(res.Info.Size) != r.Rings.Far {
		return
	}
	if b.IsUpload || r.Rings.Owns(key, 0, res.Info.Size) {
		return // StoreUpload itself hands an uploaded object to its owner
	}
	info := res.Info
	r.Sharing.Start(r.Tasks, key, info.Version, func() { r.share(key, &info) })
}

func (r *Nodes) share(key object.Key, info *object.Info) {
	if err := r.GiveToOwner(r.Tasks.Context, key, info); err != nil {
		// The object stays in this zone until it is next fetched or revalidated.
		r.Log.Debug("cannot give an object to the owner for all zones", "key", key.String(), "err", err)
		return
	}
	r.entries.DropInfo(key, info.Version)
	if info.Size > store.HotMax || !r.Store.HotHasRoom(info.Size) {
		return
	}
	if body, err := r.entries.SmallBody(key, info); err == nil {
		r.Store.PutHot(key, info, body)
	}
}

// AcceptChunk handles another node's offer of blocks from one chunk: it copies the blocks into this node's store. It
// does nothing if this node already has the blocks, or if a purge has invalidated them.
func (r *Nodes) AcceptChunk(ctx context.Context, o *peerop.Offer) error {
	mark := r.validity.PurgeMark(o.Key, nil)
	if o.Bytes.Kind != object.FromTo || o.Bytes.First >= o.Pin.Size || purge.DeadUnder(o.Pin.PurgeIndex, mark) {
		return nil
	}
	last := min(o.Bytes.Last, object.ChunkEnd(o.Bytes.First, o.Pin.Size)-1)
	p := &flight.Part{Key: o.Key, Pin: o.Pin}
	p.From, p.To = object.BlockStart(o.Bytes.First), object.BlockEnd(last, o.Pin.Size)
	if r.entries.IsStored(o.Key, o.Pin, p.From, p.To, mark) {
		return nil
	}
	owners := r.Rings.Owners(o.Key, object.ExtentOf(p.From), o.Pin.Size)
	if len(owners) > 0 && owners[0] != r.Name && owners[0] != o.From {
		r.noteSkipped(owners[0]) // the sender tried the owner first, and got no response
	}
	err := r.CopyBlocks(ctx, o.From, p, o.Pin.PurgeIndex)
	if errors.Is(err, flight.ErrPurged) {
		return nil
	}
	if err == nil {
		r.validity.Bucket(o.Key).Count.FormerBytes.Add(int(p.To - p.From))
	}
	return err
}
