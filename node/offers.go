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
func (o *offers) accept(ctx context.Context, offered *offer) error {
	if !o.spread.near.Load().Has(o.name) {
		return fmt.Errorf("%s is leaving too: %w", o.name, object.ErrUnreachable)
	}
	if o.remote.isAlone() || !o.store.Accepts(offered.key, offered.pin.Size) || offered.isSpare && !o.store.Filling() {
		return object.ErrNotHeld
	}
	accept := o.acceptChunk
	if offered.bytes.Kind == object.Whole {
		accept = o.acceptInfo
	}
	err := accept(ctx, offered)
	if err == nil || errors.Is(err, object.ErrBusy) {
		return err
	}
	return fmt.Errorf("%w: %w", object.ErrNotHeld, err) // ErrNotHeld stops the leaving node from trying the successors
}

// acceptInfo copies an offered info in an info fetch, unless this node has that version. Another version may
// be left from a time when this node owned the key.
func (o *offers) acceptInfo(ctx context.Context, offered *offer) error {
	info, ok := o.store.Info(offered.key)
	if ok && info.Version == offered.pin.Version && o.validity.checkPurges(offered.key, &info) == purge.Alive {
		return nil
	}
	need := infoNeed{
		bucket: o.validity.bucketOfRead(ctx, offered.key), arrived: o.fetches.requests.now(),
		offeredBy: offered.from,
	}
	f, err := o.fetches.enter(ctx, offered.key, need)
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
func (o *offers) acceptChunk(ctx context.Context, offered *offer) error {
	pin, chunk := offered.pin, object.ChunkOf(offered.bytes.First)
	mark := o.validity.purgeMark(offered.key, nil)
	if offered.bytes.Kind != object.FromTo || offered.bytes.First >= pin.Size || purge.DeadUnder(pin.Note, mark) {
		return nil
	}
	last := min(offered.bytes.Last, object.ChunkEnd(offered.bytes.First, pin.Size)-1)
	blocks := interval{object.BlockStart(offered.bytes.First), object.BlockEnd(last, pin.Size)}
	if o.entries.isStored(offered.key, pin, blocks.from, blocks.to, mark) {
		return nil
	}
	owners := o.spread.owners(offered.key, chunk/object.ExtentChunks, pin.Size)
	if len(owners) > 0 && owners[0] != o.name && owners[0] != offered.from {
		o.remote.skipped.add(owners[0]) // the chunk was offered to the owner first, and it did not answer
	}
	err := o.remote.copyBlocks(ctx, &blockCopy{
		from: offered.from, key: offered.key, pin: &pin, bytes: blocks, purgeIndex: pin.Note,
	})
	if errors.Is(err, flight.ErrPurged) {
		return nil
	}
	if err == nil {
		o.validity.bucket(offered.key).count.formerBytes.Add(int(blocks.to - blocks.from))
	}
	return err
}
