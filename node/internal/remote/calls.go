package remote

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/timing"
)

// This file sends the operations of package peerop, and interprets their results.

// partOf converts a flight.Part to a peerop.Part. The purge mark, p.PurgeMark, identifies the newest purge that
// covers the object. The receiving node must apply all purges up to that one before it responds.
func partOf(p *flight.Part, requestID string) peerop.Part {
	return peerop.Part{
		Key: p.Key, Pin: p.Pin, Mark: p.PurgeMark, RequestID: requestID,
		Bytes: object.Range{Kind: object.FromTo, First: p.From, Last: p.To - 1},
	}
}

// RequestFor returns the request that reads p, a byte range of one version of an object. requestID is only for logs,
// and may be empty.
func RequestFor(p *flight.Part, requestID string) *object.ReadRequest {
	return partOf(p, requestID).ReadRequest()
}

// storedInfoRequest returns a request for the metadata (object.Info) that another node has stored for key.
func storedInfoRequest(key object.Key) *object.ReadRequest {
	return &object.ReadRequest{Key: key, HeadOnly: true, OnlyIfHave: true, AcceptsPartial: true}
}

// storedBytesRequest returns a request for the byte range p. The other node must answer from its stored bytes, without
// asking S3. The response may contain the whole range or only its beginning.
func storedBytesRequest(p *flight.Part) *object.ReadRequest {
	req := RequestFor(p, "")
	req.OnlyIfHave = true
	return req
}

// mayHold reports whether another node has stored the byte range p or is fetching it.
func (r *Nodes) mayHold(ctx context.Context, node string, p *flight.Part) bool {
	res, cancel, err := r.askStored(ctx, node, peerop.Question{Part: partOf(p, "")})
	if err != nil {
		return false
	}
	cancel()
	return res.Outcome == object.Hit
}

// sendOffer asks another node to copy the metadata or bytes that o describes from this node, and waits until the copy
// is complete.
func (r *Nodes) sendOffer(ctx context.Context, node string, o *peerop.Offer) error {
	_, err := RetryBusy(ctx, timing.ShortBusyWait, func() (*object.Result, error) {
		return r.peers.Do(ctx, node, *o)
	})
	return err
}

// Confirm asks a node to check that S3 still has the object version that p names (see peerop.Confirmation). It reports
// whether that node has sent a request to S3. The error is object.ErrGone if S3 no longer has the version.
func (r *Nodes) Confirm(
	ctx context.Context, b *buckets.Bucket, node string, p *flight.Part, requestID string,
) (asked bool, err error) {
	op := peerop.Confirmation{Part: partOf(p, requestID), MayLeaveEarly: p.MayLeaveEarly, Priority: p.Priority}
	res, err := r.call(ctx, b, node, op)
	return err == nil && res.Outcome != object.Hit, err
}

// Release tells a node that a read of the version that p names has ended (see peerop.Release).
func (r *Nodes) Release(ctx context.Context, b *buckets.Bucket, node string, p *flight.Part, requestID string) error {
	_, err := r.call(ctx, b, node, peerop.Release{Part: partOf(p, requestID)})
	return err
}

// FetchAhead asks a node to prefetch the byte range p from S3 (see peerop.FetchAhead). It does not wait for the bytes.
func (r *Nodes) FetchAhead(
	ctx context.Context, b *buckets.Bucket, node string, p *flight.Part, requestID string,
) error {
	_, err := r.call(ctx, b, node, peerop.FetchAhead{Part: partOf(p, requestID)})
	return err
}

// MakeAhead asks a node to make and store the variant that key names before a reader needs it (see peerop.MakeAhead).
// It does not wait until the variant is made.
func (r *Nodes) MakeAhead(ctx context.Context, b *buckets.Bucket, node string, key object.Key) error {
	_, err := r.call(ctx, b, node, peerop.MakeAhead{Key: key})
	return err
}

// call executes an operation on the named node. If the name is this node's own, call executes the operation directly,
// with the bucket b.
func (r *Nodes) call(ctx context.Context, b *buckets.Bucket, node string, op peerop.Operation) (*object.Result, error) {
	if node == r.Name {
		return r.Local(ctx, b, op)
	}
	return r.send(ctx, node, op)
}
