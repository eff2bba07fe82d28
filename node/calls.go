package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file has one call for each operation between nodes, other than a plain read. The protocol between nodes has only
// one kind of request, whose flags name the operation. Each call sets these flags, and dispatch.go reads them.

// versionRange is bytes of one version.
type versionRange struct {
	key   object.Key
	pin   object.Pin
	mark  object.PurgeIndex // bytes with a lower purge index are dead, so the other node must have applied this purge
	bytes interval
	// requestID is only for logs, and may be empty.
	requestID string
}

func (v *versionRange) request() *object.ReadRequest {
	return &object.ReadRequest{
		Key: v.key, Pin: new(v.pin), Floor: v.mark, RequestID: v.requestID,
		Range: object.Range{Kind: object.FromTo, First: v.bytes.from, Last: v.bytes.to - 1},
	}
}

// storedInfo returns the info that another node has stored. If complete is set, it must not be a partial one.
func (r *remote) storedInfo(ctx context.Context, node string, key object.Key, complete bool) (*object.Info, error) {
	req := &object.ReadRequest{Key: key, HeadOnly: true, OnlyIfHave: true, AcceptsPartial: !complete}
	res, cancel, err := r.askStored(ctx, node, req)
	if err != nil {
		return nil, err
	}
	cancel()
	return &res.Info, nil
}

// storedBytes opens the bytes that another node has stored: all of the range, or its beginning. The caller calls cancel
// when it no longer needs the result.
func (r *remote) storedBytes(
	ctx context.Context, node string, v *versionRange,
) (res *object.Result, cancel func(), err error) {
	req := v.request()
	req.OnlyIfHave = true
	return r.askStored(ctx, node, req)
}

// mayHold reports whether another node has stored a range, or is fetching it, or cannot tell.
func (r *remote) mayHold(ctx context.Context, node string, v *versionRange) bool {
	req := v.request()
	req.HeadOnly, req.Confirm, req.OnlyIfHave = true, true, true
	res, cancel, err := r.askStored(ctx, node, req)
	if err != nil {
		return errors.Is(err, object.ErrNotHeld) // a node of release 0.3.0
	}
	cancel()
	return res.Outcome == object.Hit
}

// offer is an info or bytes that one node has stored, and that another node should copy.
type offer struct {
	from  string // the offering node
	key   object.Key
	pin   object.Pin
	bytes object.Range // Whole stands for the info
	// isSpare: nobody has read the bytes since they were stored, so nothing should be evicted for them.
	isSpare bool
}

// sendOffer returns when the node has copied what is offered.
func (r *remote) sendOffer(ctx context.Context, node string, o *offer) error {
	req := &object.ReadRequest{
		Key: o.key, Pin: new(o.pin), Range: o.bytes, Asker: o.from,
		Offer: true, Spare: o.isSpare, HeadOnly: true, OnlyIfHave: true,
	}
	_, err := retryBusy(ctx, timing.ShortBusyWait, func() (*object.Result, error) {
		return r.peers.Open(ctx, node, req)
	})
	return err
}

// confirm makes a node send the GET for the first bytes of a range that it owns and lacks. It reports whether that node
// has asked S3. The error is object.ErrGone if S3 refuses the version.
func (r *router) confirm(ctx context.Context, node string, v *versionRange) (asked bool, err error) {
	req := v.request()
	req.HeadOnly, req.Confirm = true, true
	res, err := r.call(ctx, node, req)
	if errors.Is(err, object.ErrNotHeld) { // a node of release 0.3.0
		return false, nil
	}
	return err == nil && res.Outcome != object.Hit, err
}

// fetchAhead makes a node fetch a range in parallel parts, for a reader that will get there later. It does not wait for
// the bytes.
func (r *router) fetchAhead(ctx context.Context, node string, v *versionRange) error {
	req := v.request()
	req.HeadOnly, req.Ahead = true, true
	_, err := r.call(ctx, node, req)
	return err
}

// makeAhead makes a node make and store a variant that has no reader yet. It does not wait for the job.
func (r *router) makeAhead(ctx context.Context, node string, key object.Key) error {
	_, err := r.call(ctx, node, &object.ReadRequest{Key: key, HeadOnly: true, Ahead: true})
	return err
}

// call sends a request whose result has no body. The node may be this one.
func (r *router) call(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	if node == r.name {
		return r.owner.read(ctx, req)
	}
	return r.remote.send(ctx, node, req)
}
