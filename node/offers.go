package node

import (
	"context"
	"errors"
	"fmt"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// offers copies the infos and chunks that other nodes offer to this one. It has no state of its own. Safe for
// concurrent use.
type offers struct {
	common
	validity *validity
	entries  *entries
	remote   *remote
	fetches  *infoFetches
}

// accept copies an info or a chunk that a leaving node offers, unless this node has it already. S3 is
// not asked. The copy keeps its purge index, so the same purges cover it on both nodes.
func (o *offers) accept(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if !o.spread.near.Load().Has(o.name) {
		return nil, fmt.Errorf("%s is leaving too: %w", o.name, object.ErrUnreachable)
	}
	if req.Pin == nil || req.Asker == "" || o.remote.isAlone() || !o.store.Accepts(req.Key, req.Pin.Size) ||
		req.Spare && !o.store.Filling() {
		return nil, object.ErrNotHeld
	}
	accept := o.acceptChunk
	if req.Range.Kind == object.Whole {
		accept = o.acceptInfo
	}
	switch err := accept(ctx, req); {
	case errors.Is(err, object.ErrBusy):
		return nil, err
	case err != nil: // ErrNotHeld stops the leaving node from trying the successors
		return nil, fmt.Errorf("%w: %w", object.ErrNotHeld, err)
	}
	pin := req.Pin
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}, nil
}

// acceptInfo copies an offered info in an info fetch, unless this node has that version. Another version may
// be left from a time when this node owned the key.
func (o *offers) acceptInfo(ctx context.Context, req *object.ReadRequest) error {
	info, ok := o.store.Info(req.Key)
	if ok && info.Version == req.Pin.Version && o.validity.checkPurges(req.Key, &info) == purge.Alive {
		return nil
	}
	need := infoNeed{
		bucket: o.validity.bucketOfRead(ctx, req.Key), arrived: o.fetches.requests.now(), offeredBy: req.Asker,
	}
	f, err := o.fetches.enter(ctx, req.Key, need)
	if err != nil {
		return err
	}
	defer f.release()
	select {
	case <-f.done:
		return f.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// acceptChunk copies the offered blocks of one chunk, unless this node has them or they are dead.
func (o *offers) acceptChunk(ctx context.Context, req *object.ReadRequest) error {
	pin, chunk, mark := req.Pin, object.ChunkOf(req.Range.First), o.validity.purgeMark(req.Key, nil)
	if req.Range.Kind != object.FromTo || req.Range.First >= pin.Size || purge.DeadUnder(pin.Note, mark) {
		return nil
	}
	last := min(req.Range.Last, object.ChunkEnd(req.Range.First, pin.Size)-1)
	blocks := interval{object.BlockStart(req.Range.First), object.BlockEnd(last, pin.Size)}
	if o.entries.isStored(req.Key, *pin, blocks.from, blocks.to, mark) {
		return nil
	}
	owners := o.spread.owners(req.Key, chunk/object.ExtentChunks, pin.Size)
	if len(owners) > 0 && owners[0] != o.name && owners[0] != req.Asker {
		o.remote.skipped.add(owners[0]) // the chunk was offered to the owner first, and it did not answer
	}
	err := o.remote.copyBlocks(ctx, &blockCopy{
		from: req.Asker, key: req.Key, pin: pin, bytes: blocks, purgeIndex: pin.Note,
	})
	if errors.Is(err, flight.ErrPurged) {
		return nil
	}
	if err == nil {
		o.validity.bucket(req.Key).count.formerBytes.Add(int(blocks.to - blocks.from))
	}
	return err
}
