package node

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"rookery/internal/object"
	"rookery/node/internal/remote"
)

// This file passes the misses of an owner that cannot use S3, or has a slow path to it, on to its successors. The owner
// still serves its hits.

// askOrStandIn calls askNode. If that node needs S3 and cannot use it, the first stand-in that responds gets the
// request, unless it is among the failed ones. from is the node whose result or error is returned.
func (r *router) askOrStandIn(
	ctx context.Context, node string, req *object.ReadRequest, failed map[string]bool,
) (res *object.Result, from string, err error) {
	sent := req
	if len(r.standIns(node, req)) > 0 {
		sent = withoutS3(req)
	}
	res, err = r.askNode(ctx, node, sent)
	isMiss := sent != req && errors.Is(err, object.ErrNotHeld)
	if sent != req && err == nil && res.Outcome == object.Stale { // that node would never refresh it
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
		if res, err := r.askNode(ctx, name, req); !remote.ShouldSkip(ctx, err) {
			r.remote.Skip(node)
			return res, name, err
		}
	}
	if isMiss {
		res, err = r.askNode(ctx, node, req)
	}
	return res, node, err
}

// standIns returns the successors that can use S3 for a request, if a node cannot. So there are none for the refusal of
// one object, or in an outage for all nodes. A variant needs none, because its source is read like any object.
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

// withoutS3 returns a request that fails with object.ErrNotHeld where the original would wait for S3.
func withoutS3(req *object.ReadRequest) *object.ReadRequest {
	own := *req
	if req.Pin != nil {
		own.OnlyIfHave, own.Tree = true, object.TreeRequest{} // a referral would include the missing bytes
		return &own
	}
	wish := *cmp.Or(req.Wish, &object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit})
	wish.OnlyIfCached, own.Wish = true, &wish
	return &own
}

// isOfS3 reports whether an error may come from a node's own access to S3, and not from the object.
func isOfS3(err error) bool {
	if failure, ok := errors.AsType[*object.OriginError](err); ok {
		return failure.Temporary()
	}
	return errors.Is(err, object.ErrBroken)
}
