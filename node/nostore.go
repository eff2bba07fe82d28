package node

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
)

// lookupNoStore asks S3 for a client that sent no-store. The answer is for this client alone, and
// nothing of it is stored.
func (n *Node) lookupNoStore(ctx context.Context, ask *object.ReadRequest) (found, error) {
	if err := n.gate.Enter(); err != nil {
		return found{}, err
	}
	defer n.gate.Leave()
	c := &call{ctx: ctx, refs: 1, need: need{bucket: n.from(ctx, ask.Key)}, note: n.purges.Note()}
	var err error
	c.info, c.bypass, err = c.bucket.askAlone(ctx, ask)
	switch {
	case ctx.Err() != nil:
		n.release(c)
		return found{}, ctx.Err()
	case err != nil:
		n.endReplaced(c, ask.Key, nil, err)
		return found{}, flight.AsOrigin(err)
	}
	n.endReplaced(c, ask.Key, c.info, nil)
	c.info.Note = c.note
	return found{info: c.info, source: object.SourceOrigin, call: c}, nil
}

// askAlone sends the request that one reader needs. get is nil if that is a HEAD.
func (b *bucket) askAlone(ctx context.Context, ask *object.ReadRequest) (info *object.Info, get *flight.Get, err error) {
	switch {
	case !ask.HeadOnly && ask.Range.Kind == object.Whole:
		if get, err = b.s3.Whole(ctx, ask.Key, nil); err != nil {
			return nil, nil, err
		}
	case coldRange(ask).Kind != object.Whole:
		if get, err = b.s3.Range(ctx, ask.Key, ask.Range); err != nil && !flight.LacksInfo(err) {
			return nil, nil, err
		}
	}
	if get != nil {
		return get.Info, get, nil
	}
	b.s3.CountRequest()
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	info, err = b.Origin.Head(ctx, ask.Key, "")
	return info, nil, err
}
