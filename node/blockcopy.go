package node

import (
	"context"
	"io"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// blockCopy is a chunk, or whole blocks of one, to copy from another node.
type blockCopy struct {
	from  string // the node that has the bytes
	key   object.Key
	info  *object.Info // nil if it is not known
	pin   *object.Pin
	bytes interval
	floor object.PurgeIndex // that the other node must have applied; zero for none
	note  object.PurgeIndex // the copy's
}

// copyBlocks stores blocks that another node has stored. S3 is not asked. The error is
// object.ErrNotHeld if that node lacks some of them.
func (n *Node) copyBlocks(ctx context.Context, c *blockCopy) error {
	from, length := c.bytes.from, c.bytes.to-c.bytes.from
	a, cancel, err := n.handOff.ask(ctx, c.from, &object.ReadRequest{
		Key: c.key, Pin: c.pin, Floor: c.floor, OnlyIfHave: true,
		Range: object.Range{Kind: object.FromTo, First: from, Last: from + length - 1},
	})
	if err != nil {
		return err
	}
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	defer closeBody(a)
	if a.Offset != from || a.Length != length {
		return object.ErrNotHeld
	}
	// Memory may be short for long, if the bucket's S3 hangs.
	bounded, stop := context.WithTimeout(ctx, ownerWait)
	defer stop()
	buf, free, err := n.flights.Buffer(bounded, c.key.Bucket, int(length))
	if err != nil {
		return err
	}
	defer free()
	if _, err := io.ReadFull(a.Body, buf); err != nil {
		return err
	}
	if purge.DeadUnder(c.note, n.floor(c.key, c.info)) {
		return flight.ErrPurged // dead bytes must not replace newer ones
	}
	return n.store.PutBlocks(c.key, c.pin.Version, c.pin.Size, from, c.note, buf)
}
