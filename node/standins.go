package node

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"rookery/internal/object"
	"rookery/node/internal/buckets"
	"rookery/node/internal/remote"
)

// This file sends an owner's misses to its successors if the owner cannot use S3, or has a slow path to it. These
// successors are called stand-ins. The owner still serves its hits.

// askOrStandIn sends a request to the given node with askNode. If that node would need S3 for the request but cannot
// use S3, the request goes to a stand-in instead. The stand-in is the first of the node's successors that can use S3,
// responds, and is not in the map failed. The return value from is the name of the node whose result or error is
// returned.
func (r *router) askOrStandIn(
	ctx context.Context, b *buckets.Bucket, node string, req *object.ReadRequest, failed map[string]bool,
) (res *object.Result, from string, err error) {
	sent := req
	if len(r.standIns(node, req)) > 0 {
		sent = withoutS3(req)
	}
	res, err = r.askNode(ctx, b, node, sent)
	isMiss := sent != req && errors.Is(err, object.ErrNotHeld)
	if sent != req && err == nil && res.Outcome == object.Stale {
		// The node cannot use S3, so it would never refresh its stale result. Treat the result as a miss.
		res.CloseBody()
		isMiss = true
	}
	if !isMiss && !isOfS3(err) {
		return res, node, err
	}
	for _, name := range r.standIns(node, req) {
		if failed[name] {
			continue
		}
		if res, err := r.askNode(ctx, b, name, req); !remote.ShouldSkip(ctx, err) {
			r.remote.Skip(node)
			return res, name, err
		}
	}
	if isMiss {
		res, err = r.askNode(ctx, b, node, req)
	}
	return res, node, err
}

// standIns returns the successors that can fetch a request's object from S3 in place of the given node, if that node
// cannot use S3. The list is empty if S3 merely refuses one object, or if S3 is down for all nodes. It is also empty
// for a variant (a derived object), because the variant's source object is read like any other object, with its own
// stand-ins.
func (r *router) standIns(node string, req *object.ReadRequest) (names []string) {
	if r.lacksS3 == nil || !r.lacksS3(node, req.Key.Bucket) || req.Key.Variant != "" || req.OnlyStored() {
		return nil
	}
	var extent, size int64
	if req.Pin != nil {
		extent, size = object.ExtentOf(req.Range.First), req.Pin.Size
	}
	inAnyZone := r.Rings.Far.Load().Owners(req.Key, extent)
	for _, name := range slices.Concat(r.Rings.Owners(req.Key, extent, size), inAnyZone) {
		if r.offersS3(name, req.Key.Bucket) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// withoutS3 returns a copy of req that fails with object.ErrNotHeld instead of waiting for S3.
func withoutS3(req *object.ReadRequest) *object.ReadRequest {
	own := *req
	if req.Pin != nil {
		// Ask only for stored bytes. Also forbid a referral to another node, because a referral would cover the missing
		// bytes too.
		own.OnlyIfHave, own.Tree = true, object.TreeRequest{}
		return &own
	}
	control := *cmp.Or(req.CacheControl, &object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit})
	control.OnlyIfCached, own.CacheControl = true, &control
	return &own
}

// isOfS3 reports whether an error may be caused by a node's own access to S3, rather than by the object.
func isOfS3(err error) bool {
	if failure, ok := errors.AsType[*object.OriginError](err); ok {
		return failure.Temporary()
	}
	return errors.Is(err, object.ErrBroken)
}
