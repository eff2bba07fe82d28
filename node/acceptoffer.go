package node

import (
	"context"
	"errors"
	"fmt"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// acceptOffer copies an info or a chunk that a leaving node offers, unless this node has it
// already. S3 is not asked. The copy keeps its note, so a purge that covers it there covers it
// here too.
func (n *Node) acceptOffer(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	if !n.spread.near.Load().Has(n.name) {
		return nil, fmt.Errorf("%s is leaving too: %w", n.name, object.ErrUnreachable)
	}
	if ask.Pin == nil || ask.Asker == "" || n.peers == nil || !n.canStore() || ask.Spare && !n.store.Filling() {
		return nil, object.ErrNotHeld
	}
	accept := n.acceptChunk
	if ask.Range.Kind == object.Whole {
		accept = n.acceptInfo
	}
	switch err := accept(ctx, ask); {
	case errors.Is(err, object.ErrBusy):
		return nil, err
	case err != nil: // this node answers, so the leaving node must not offer it to the successors
		return nil, fmt.Errorf("%w: %w", object.ErrNotHeld, err)
	}
	pin := ask.Pin
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}, nil
}

// acceptInfo copies an info with a call, unless this node has it. A stored info of another version
// may be from a time when this node owned the key before.
func (n *Node) acceptInfo(ctx context.Context, ask *object.ReadRequest) error {
	if info, ok := n.store.Info(ask.Key); ok && info.Version == ask.Pin.Version && n.verdict(ask.Key, &info) == purge.Alive {
		return nil
	}
	c, err := n.enterCall(ctx, ask.Key, need{bucket: n.from(ctx, ask.Key), arrived: n.requests.now(), offeredBy: ask.Asker})
	if err != nil {
		return err
	}
	defer n.release(c.call)
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// acceptChunk copies the offered blocks of one chunk, unless this node has them or they are dead.
func (n *Node) acceptChunk(ctx context.Context, ask *object.ReadRequest) error {
	pin, chunk, floor := ask.Pin, object.ChunkOf(ask.Range.First), n.floor(ask.Key, nil)
	if ask.Range.Kind != object.FromTo || ask.Range.First >= pin.Size || purge.DeadUnder(pin.Note, floor) {
		return nil
	}
	last := min(ask.Range.Last, object.ChunkEnd(ask.Range.First, pin.Size)-1)
	blocks := interval{object.BlockStart(ask.Range.First), object.BlockEnd(last, pin.Size)}
	if n.isStored(ask.Key, *pin, blocks.from, blocks.to, floor) {
		return nil
	}
	if owners := n.spread.owners(ask.Key, chunk/object.ExtentChunks, pin.Size); len(owners) > 0 && owners[0] != n.name && owners[0] != ask.Asker {
		n.passedOver.add(owners[0]) // the chunk was offered to the owner first, and it did not answer
	}
	err := n.copyBlocks(ctx, &blockCopy{from: ask.Asker, key: ask.Key, pin: pin, bytes: blocks, note: pin.Note})
	if errors.Is(err, flight.ErrPurged) {
		return nil
	}
	if err == nil {
		n.policy(ask.Key).count.formerBytes.Add(int(blocks.to - blocks.from))
	}
	return err
}
