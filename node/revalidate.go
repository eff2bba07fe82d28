package node

import (
	"context"
	"math"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// This file asks S3 whether it still has a stored version. A HEAD returns all headers. A conditional GET
// costs the same, returns no headers if the version is the same, and the new version otherwise. So a reader
// of a whole object sends a GET, and a reader of a part or of the info sends a HEAD: for them, what S3 sends
// of a new body would be lost. If the object has headers that can change without a new Last-Modified, the
// request is a HEAD. It is also a HEAD if the info is partial and the reader needs a complete one. If the reader lacks
// bytes, their GET takes the place of either (confirmWithGet).

// revalidationRequest returns the request with which a reader revalidates an info. Without a
// strong ETag the bytes cannot be confirmed, so a reader that needs them fetches them again.
func revalidationRequest(req *object.ReadRequest, info *object.Info) requestKind {
	switch {
	case req.HeadOnly:
		return headRequest
	case !info.Strong() && info.Size > 0:
		return getOnly
	case req.Range.Kind == object.Whole && info.Size <= object.ExtentBytes &&
		!validity.HasChangingHeaders(info) && req.Accepts(info):
		return getRequest
	}
	return headRequest
}

// revalidate asks S3 for an info that is stored and cannot be used as it is. Readers that arrived
// before the request was sent share it. A client that sent no-cache needs a later answer.
func (fd *finder) revalidate(
	ctx context.Context, req *object.ReadRequest, info *object.Info, need infoNeed,
) (share, error) {
	need.request, need.seen = revalidationRequest(req, info), info.Validated
	fd.confirmWithGet(ctx, req, info, &need)
	need.afterArrival = need.afterArrival || req.Wish != nil && req.Wish.NoCache
	f, err := fd.fetches.fetch(ctx, req.Key, need)
	if err == nil && f.isWeakHead() && !req.HeadOnly { // the stored version had a strong ETag, the new one has none
		f.release()
		need.request, need.seen = getOnly, f.info.Validated
		f, err = fd.fetches.fetch(ctx, req.Key, need)
	}
	return f, err
}

// revalidateLater revalidates an info in the background while the stale one is served. It starts one info
// fetch, however many readers there are. If the new version has a single chunk, that is fetched too. A part has
// only an info, and a GET would describe the whole object.
func (fd *finder) revalidateLater(ctx context.Context, key object.Key, info *object.Info) {
	need := infoNeed{bucket: fd.validity.BucketOfRead(ctx, key), seen: info.Validated}
	if key.Part == 0 && info.Strong() && info.Size <= object.ChunkBytes && !validity.HasChangingHeaders(info) {
		need.request = getRequest
	}
	fd.fetches.startInBackground(ctx, key, need)
}

// confirmWithGet changes the request of a revalidation into the GET of the reader's first gap, if no node has that.
// This saves the HEAD. The GET has no condition, so it goes to the first replica, and its response has the headers of
// the current version.
func (fd *finder) confirmWithGet(ctx context.Context, req *object.ReadRequest, info *object.Info, need *infoNeed) {
	from, to, err := req.Range.Resolve(info.Size)
	if err != nil || from == to || !canConfirmWithGet(fd.validity.BucketOfRead(ctx, req.Key), req, info) {
		return
	}
	part := flight.Part{
		Key: req.Key, Pin: info.Pin(), Floor: fd.validity.PurgeMark(req.Key, info),
		From: from, To: object.ExtentEnd(from, to),
	}
	gap := fd.flights.HeldEnd(req.Key, part.Pin, part.Floor, from, part.To)
	isOpen := req.Range.Last == math.MaxInt64
	isWholeGet := req.Range.Kind == object.Whole && gap == 0 && !fd.entries.HasSomeChunk(req.Key, info)
	switch {
	case gap == part.To, isOpen && gap > from, !isWholeGet && !req.AcceptsPartial:
	case isWholeGet && need.request == getRequest: // infoToConfirm looks for the bytes
	case fd.remote.IsElsewhere(ctx, req.Key, info, gap):
	case isWholeGet:
		need.request = getRequest
	default:
		part.From = gap
		if from, to := fd.flights.Plan(part); from < to {
			need.request, need.part = headRequest, object.Range{Kind: object.FromTo, First: from, Last: to - 1}
		}
	}
}

// canConfirmWithGet reports whether missing bytes of a read would come from the first replica of S3, in a pinned GET.
func canConfirmWithGet(b *buckets.Bucket, req *object.ReadRequest, info *object.Info) bool {
	routed, ok := b.Origin.(interface{ ChoosesReplicas() bool })
	return !req.HeadOnly && info.Strong() && !b.HasTier(req.Key) && (!ok || !routed.ChoosesReplicas())
}
