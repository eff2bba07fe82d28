package remote

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// This file has one call for each operation between nodes, other than a plain read. The protocol between nodes has only
// one kind of request, whose flags name the operation. Each call sets these flags, and node/dispatch.go reads them.

// RequestFor returns the read of a part. The other node must have applied the purge of the part's mark. requestID is
// only for logs, and may be empty.
func RequestFor(p *flight.Part, requestID string) *object.ReadRequest {
	return &object.ReadRequest{
		Key: p.Key, Pin: new(p.Pin), Floor: p.Floor, RequestID: requestID,
		Range: object.Range{Kind: object.FromTo, First: p.From, Last: p.To - 1},
	}
}

// storedInfoRequest returns the request for the info that another node has stored. If complete is set, that must not be
// a partial one.
func storedInfoRequest(key object.Key, complete bool) *object.ReadRequest {
	return &object.ReadRequest{Key: key, HeadOnly: true, OnlyIfHave: true, AcceptsPartial: !complete}
}

// storedBytesRequest returns the request for the bytes that another node has stored: all of a part, or its beginning.
func storedBytesRequest(p *flight.Part) *object.ReadRequest {
	req := RequestFor(p, "")
	req.OnlyIfHave = true
	return req
}

// mayHold reports whether another node has stored a range, or is fetching it, or cannot tell.
func (r *Nodes) mayHold(ctx context.Context, node string, p *flight.Part) bool {
	req := RequestFor(p, "")
	req.HeadOnly, req.Confirm, req.OnlyIfHave = true, true, true
	res, cancel, err := r.askStored(ctx, node, req)
	if err != nil {
		return errors.Is(err, object.ErrNotHeld) // a node of release 0.3.0
	}
	cancel()
	return res.Outcome == object.Hit
}

// Offer is an info or bytes that one node has stored, and that another node should copy.
type Offer struct {
	From  string // the offering node
	Key   object.Key
	Pin   object.Pin
	Bytes object.Range // Whole stands for the info
	// IsSpare: nobody has read the bytes since they were stored, so nothing should be evicted for them.
	IsSpare bool
}

// sendOffer returns when the node has copied what is offered.
func (r *Nodes) sendOffer(ctx context.Context, node string, o *Offer) error {
	req := &object.ReadRequest{
		Key: o.Key, Pin: new(o.Pin), Range: o.Bytes, Asker: o.From,
		Offer: true, Spare: o.IsSpare, HeadOnly: true, OnlyIfHave: true,
	}
	_, err := RetryBusy(ctx, timing.ShortBusyWait, func() (*object.Result, error) {
		return r.peers.Open(ctx, node, req)
	})
	return err
}

// Confirm makes a node send the GET for the first bytes of a range that it owns and lacks. It reports whether that node
// has asked S3. The error is object.ErrGone if S3 refuses the version.
func (r *Nodes) Confirm(ctx context.Context, node string, p *flight.Part, requestID string) (asked bool, err error) {
	req := RequestFor(p, requestID)
	req.HeadOnly, req.Confirm = true, true
	res, err := r.call(ctx, node, req)
	if errors.Is(err, object.ErrNotHeld) { // a node of release 0.3.0
		return false, nil
	}
	return err == nil && res.Outcome != object.Hit, err
}

// FetchAhead makes a node fetch a range in parallel parts, for a reader that will get there later. It does not wait for
// the bytes.
func (r *Nodes) FetchAhead(ctx context.Context, node string, p *flight.Part, requestID string) error {
	req := RequestFor(p, requestID)
	req.HeadOnly, req.Ahead = true, true
	_, err := r.call(ctx, node, req)
	return err
}

// MakeAhead makes a node make and store a variant that has no reader yet. It does not wait for the job.
func (r *Nodes) MakeAhead(ctx context.Context, node string, key object.Key) error {
	_, err := r.call(ctx, node, &object.ReadRequest{Key: key, HeadOnly: true, Ahead: true})
	return err
}

// call sends a request whose result has no body. The node may be this one.
func (r *Nodes) call(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	if node == r.Name {
		return r.Local(ctx, req)
	}
	return r.Send(ctx, node, req)
}
