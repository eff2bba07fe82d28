package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rookery/internal/object"
	"rookery/ring"
	"rookery/store"
)

// maxOffers limits how many offers are in progress.
const maxOffers = 16

// leaving is the state of one HandOver.
type leaving struct {
	common
	remote *remote
	former map[*ring.Ring][]*ring.Snapshot // the former rings that had this node

	records, bytes, refused atomic.Int64 // offers; bytes counts only chunks
}

// offerAll offers all records that this node owned.
func (l *leaving) offerAll(ctx context.Context) {
	for _, r := range l.spread.rings {
		if now := r.Load(); now.Has(l.name) || len(now.Members()) == 0 {
			continue
		}
		for _, former := range r.Former() {
			if former.Has(l.name) {
				l.former[r] = append(l.former[r], former)
			}
		}
	}
	if l.remote.isAlone() || len(l.former) == 0 {
		return
	}
	began := l.now()
	var offers errgroup.Group
	offers.SetLimit(maxOffers)
	for r := range l.store.Records(ctx) {
		if l.isOwned(&r) {
			offers.Go(func() error {
				l.offer(ctx, &r)
				return nil
			})
		}
	}
	_ = offers.Wait() // they return no errors
	l.log.Info("offered this node's objects to their new owners",
		"records", l.records.Load(), "bytes", l.bytes.Load(), "refused", l.refused.Load(),
		"all", ctx.Err() == nil, "after", l.now().Sub(began).Round(time.Millisecond).String())
}

// isOwned reports whether this node owned a record, and readers may still ask for its version.
func (l *leaving) isOwned(r *store.Record) bool {
	extent := extentOf(r)
	owned := func(former *ring.Snapshot) bool { return former.Owners(r.Key, extent)[0] == l.name }
	if !slices.ContainsFunc(l.former[l.spread.ringFor(r.Key, r.Size)], owned) {
		return false
	}
	info, ok := l.store.Info(r.Key)
	return !ok && extent > 0 || ok && info.Strong() && info.Version == r.Version
}

func extentOf(r *store.Record) int64 { return max(0, r.Chunk) / object.ExtentChunks }

// bytesOf returns the bytes of a chunk or block run.
func bytesOf(r *store.Record) interval {
	if r.To != 0 {
		return interval{r.From, r.To}
	}
	from := r.Chunk * object.ChunkBytes
	return interval{from, object.ChunkEnd(from, r.Size)}
}

// offer offers a record to its new owner.
func (l *leaving) offer(ctx context.Context, r *store.Record) {
	if r.Chunk != store.InfoRecord {
		bytes := bytesOf(r)
		l.bytes.Add(bytes.to - bytes.from)
	}
	l.records.Add(1)
	if l.remote.offer(ctx, r) != nil {
		l.refused.Add(1)
	}
}

// offer offers a record to its owner, or to a successor if the owner does not answer.
func (r *remote) offer(ctx context.Context, record *store.Record) error {
	offered := &offer{
		from: r.name, key: record.Key, pin: object.Pin{Version: record.Version, Size: record.Size, Note: record.Note},
		isSpare: !record.Read && !record.Reserved,
	}
	if record.Chunk != store.InfoRecord {
		bytes := bytesOf(record)
		offered.bytes = object.Range{Kind: object.FromTo, First: bytes.from, Last: bytes.to - 1}
	}
	err := object.ErrUnreachable
	for _, name := range r.spread.owners(record.Key, extentOf(record), record.Size) {
		if name == r.name { // this node stands in for the owner
			break
		}
		err = r.sendOffer(ctx, name, offered)
		if !shouldSkip(ctx, err) && !errors.Is(err, object.ErrCannotDerive) {
			break
		}
	}
	return err
}

// giveToOwner offers an object to its owner, as a leaving node does.
func (r *remote) giveToOwner(ctx context.Context, key object.Key, info *object.Info) error {
	offer := func(chunk int64) error {
		return r.offer(ctx, &store.Record{
			Key: key, Version: info.Version, Size: info.Size, Chunk: chunk, Note: info.Note, Read: true,
		})
	}
	var offers errgroup.Group
	offers.SetLimit(maxOffers)
	for chunk := range object.Chunks(info.Size) {
		offers.Go(func() error { return offer(chunk) })
	}
	if err := offers.Wait(); err != nil {
		return fmt.Errorf("offer an object to its owner: %w", err)
	}
	return offer(store.InfoRecord)
}
