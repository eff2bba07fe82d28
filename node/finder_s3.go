package node

import (
	"context"
	"errors"
	"math"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// This file asks S3 for an object's info if the info is not cached, is not cacheable, or is stale.

// findAtS3 asks S3 for an object whose info is not stored. The reader takes part in at most three info fetches. After
// the first fetch, it may need a GET because a HEAD was not enough. It may also need a new request because the last
// request was sent before the reader arrived.
func (fd *finder) findAtS3(ctx context.Context, req *object.ReadRequest, first infoNeed) (found, error) {
	need := fd.coldNeed(req, first)
	uploaded, hasUpload := fd.uploads.Find(req.Key)
	if hasUpload {
		need.request, need.part, need.isExact = headRequest, object.Range{}, false
		need.motive.Cause = object.CauseWritten
	}
	for {
		f, err := fd.fetches.fetch(ctx, req.Key, need)
		if err != nil {
			return found{}, fd.orStaleAbsence(ctx, req, err)
		}
		if f.from == fromTier {
			return fd.useRecord(ctx, req, f, first)
		}
		life := fd.validity.Lifetime(req.Key, f.info)
		switch {
		case life.Keep && !req.HeadOnly && f.isWeakHead():
			// The object has no strong ETag, so its info is only known to match its bytes if both come from one GET of
			// the whole object. Ask again with such a GET.
			need.request = getOnly
		case f.predates && !life.Keep && f.from != fromFormer:
			// The response is uncacheable and was requested before this reader arrived, so the reader must not use it.
			// Ask S3 again.
			need.afterArrival = true
		case f.from == fromFormer, fd.isOutdated(f, life):
			f.release()
			return fd.useInfo(ctx, req, f.info, first) // the info may be stale, so check it like a stored info
		case hasUpload && f.info.Version == uploaded && f.chunks == nil:
			return fd.revalidated(req.Key, validity.Found{Info: f.info, Source: object.SourceDisk}, f), nil
		default:
			return found{validity.Found{
				Info: f.info, Life: life, Outcome: object.Miss, Source: object.SourceOrigin, Collapsed: f.joined,
			}, f.infoFetch}, nil
		}
		f.release()
	}
}

// orStaleAbsence returns the key's cached 404 if S3 is down and the reader may get it. Otherwise it returns err.
func (fd *finder) orStaleAbsence(ctx context.Context, req *object.ReadRequest, err error) error {
	c := req.CacheControl
	refusesStale := c != nil && c.NoCache && !c.Confirms
	hasSeenObject := req.Suspect != object.Version{} || c != nil && c.IsConfirmed
	if !isDown(err) || ctx.Err() != nil || refusesStale || hasSeenObject {
		return err
	}
	if absent := fd.entries.Negative.Stale(req.Key, c.IsConfirming()); absent != nil {
		return absent
	}
	return err
}

// isDown reports whether S3 has failed or its circuit breaker is open. Throttling does not count, whether by S3 or by
// the node's own limits: S3 then still accepts writes, and a retry can succeed. The response to a HEAD has no error
// code, so each 503 from S3 counts as throttling.
func isDown(err error) bool {
	failed, ok := errors.AsType[*object.OriginError](err)
	switch {
	case !ok || !isOutage(err):
		return false
	case failed.Unsent:
		return failed.Code == "ServiceUnavailable"
	}
	return failed.Status != http.StatusServiceUnavailable && failed.Status != http.StatusTooManyRequests
}

// isOutdated reports whether the info fetch sent its request before the reader arrived, and S3's response is too old to
// serve.
func (fd *finder) isOutdated(f share, life object.Lifetime) bool {
	return f.predates && fd.Now().Sub(f.info.Validated) >= life.Fresh+life.StaleWhileRevalidate
}

// coldNeed fills in need for a reader of an object that has no stored info. It chooses the request and its range.
func (fd *finder) coldNeed(req *object.ReadRequest, need infoNeed) infoNeed {
	need.part, need.takesRecord = coldRange(req), true
	need.afterArrival = need.afterArrival || req.CacheControl.Strict()
	need.takesFormer, need.priority = req.CacheControl.IsConfirming(), req.Priority
	switch {
	case !req.HeadOnly && req.Range.Kind == object.Whole:
		need.request = getRequest
	case need.part.Kind == object.Whole:
		return need
	case fd.validity.Freshness(req.Key).Unstored, fd.entries.Unstorable.Has(req.Key):
		need.part, need.isExact = req.Range, true
	}
	return need
}

// maxColdOffset exceeds the size of any object. For a range of an uncached object that starts at this offset or later,
// the node sends S3 a HEAD instead of a GET, and then responds to the client with 416.
const maxColdOffset = 1 << 46

// coldRange returns the range of the first GET for an uncached object. The range has the blocks that the reader needs,
// up to the end of the extent in which the read begins. This GET returns both the bytes and the info, because a 206
// response includes the size, the ETag and all headers except the checksums of the whole object. coldRange returns the
// zero Range if the reader needs a different kind of request.
func coldRange(req *object.ReadRequest) object.Range {
	if req.HeadOnly || !req.AcceptsPartial {
		return object.Range{}
	}
	switch r := req.Range; {
	case r.Kind == object.FromTo && r.First < maxColdOffset:
		last := min(r.Last, object.ExtentEnd(r.First, maxColdOffset)-1)
		end := object.BlockEnd(last, maxColdOffset)
		return object.Range{Kind: object.FromTo, First: object.BlockStart(r.First), Last: end - 1}
	case r.Kind == object.Suffix && r.Last > 0:
		// The object's size is unknown, so the suffix may begin in the middle of a block. One extra block is requested,
		// so that the GET includes all of that block.
		return object.Range{Kind: object.Suffix, Last: min(r.Last, maxColdOffset) + object.BlockBytes}
	}
	return object.Range{}
}

// findNoStore serves a client that sent no-store, with an unshared request to S3. The result is for this client alone,
// and neither its info nor its bytes are stored.
func (fd *finder) findNoStore(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (found, error) {
	if err := fd.Gate.Enter(); err != nil {
		return found{}, err
	}
	defer fd.Gate.Leave()
	purgeIndex := fd.validity.PurgeIndex()
	a := object.Attempt{Priority: req.Priority, Motive: new(fd.validity.Motive(req.Key, object.CauseRequested, nil))}
	info, get, err := requestAlone(ctx, b, req, a)
	f := &infoFetch{ // f is not registered in the table of fetches, so no other reader can join it
		table: fd.fetches, ctx: ctx, state: published, answer: answer{info: info, bypass: get},
		infoNeed: infoNeed{bucket: b}, attempt: a, purgeIndex: purgeIndex, refs: 1,
	}
	switch {
	case ctx.Err() != nil:
		f.release()
		return found{}, ctx.Err()
	case err != nil:
		fd.resolver.endReplaced(f, req.Key, nil, err)
		return found{}, flight.AsOrigin(err)
	}
	fd.resolver.endReplaced(f, req.Key, info, nil)
	info.PurgeIndex = purgeIndex
	return found{validity.Found{Info: info, Source: object.SourceOrigin}, f}, nil
}

// requestAlone sends S3 a request for a single reader, without sharing it. get is nil if the request was a HEAD.
func requestAlone(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, a object.Attempt,
) (info *object.Info, get *flight.Get, err error) {
	switch {
	case !req.HeadOnly && req.Range.Kind == object.Whole:
		if get, err = b.S3.Whole(ctx, req.Key, nil, a); err != nil {
			return nil, nil, err
		}
	case coldRange(req).Kind != object.Whole:
		if get, err = b.S3.Range(ctx, req.Key, req.Range, a); err != nil && !flight.LacksInfo(err) {
			return nil, nil, err
		}
	}
	if get != nil {
		return get.Info, get, nil
	}
	b.S3.CountRequest()
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	if req.OnQueued != nil {
		a.OnQueued = *req.OnQueued
	}
	info, err = b.Origin.Head(ctx, req.Key, a)
	return info, nil, err
}

// A revalidation asks S3 whether a stored version is still current. A HEAD returns all headers. A conditional GET has
// the same price as a HEAD. The GET returns no headers if the version is unchanged, and the new version otherwise.
//
// A reader of the whole object therefore sends a conditional GET. A reader of a range or of only the info sends a HEAD,
// because that reader would discard the body of a new version. A HEAD is used in two more cases: the object has headers
// that can change without a new Last-Modified, or the stored info is partial and the reader needs a complete info. If
// some of the reader's bytes are not cached, the GET for these bytes replaces the HEAD or the conditional GET (see
// confirmWithGet).

// revalidationRequest returns the kind of request with which a reader revalidates an info. The bytes of an object
// without a strong ETag cannot be revalidated, so a reader of these bytes sends a GET that fetches them again.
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

// revalidate asks S3 about a stored info that cannot be used without revalidation. All readers that arrived before the
// request was sent share that request. A client that sent no-cache only accepts a request that is sent after its
// arrival.
func (fd *finder) revalidate(
	ctx context.Context, req *object.ReadRequest, info *object.Info, need infoNeed,
) (share, error) {
	need.request, need.fallback, need.seen = revalidationRequest(req, info), fallbackOf(req), info.Validated
	need.priority = req.Priority
	fd.confirmWithGet(ctx, req, info, &need)
	sentNoCache := req.CacheControl != nil && req.CacheControl.NoCache
	need.afterArrival = need.afterArrival || sentNoCache
	f, err := fd.fetches.fetch(ctx, req.Key, need)
	if err == nil && f.isWeakHead() && !req.HeadOnly {
		// The HEAD has found a new version without a strong ETag. The info and the bytes of such a version must come
		// from the same GET, so ask again with a GET.
		f.release()
		need.request, need.seen = getOnly, f.info.Validated
		f, err = fd.fetches.fetch(ctx, req.Key, need)
	}
	return f, err
}

// revalidateLater revalidates a stale info in the background, while readers are still served the stale info. It starts
// one info fetch, however many readers there are. For an object of a single chunk, it also fetches the new bytes. A key
// with a part number always gets a HEAD, because the node stores only the info of such a key, and a GET would describe
// the whole object.
func (fd *finder) revalidateLater(ctx context.Context, b *buckets.Bucket, key object.Key, info *object.Info) {
	need := infoNeed{bucket: b, seen: info.Validated}
	need.motive = fd.validity.Motive(key, object.CauseExpired, info)
	if key.Part == 0 {
		need.fallback = new(firstByte)
	}
	if key.Part == 0 && info.Strong() && info.Size <= object.ChunkBytes && !validity.HasChangingHeaders(info) {
		need.request = getRequest
	}
	fd.fetches.startInBackground(ctx, key, need)
}

// confirmWithGet changes need so that the GET for the reader's first missing bytes also revalidates the info, which
// saves a HEAD. It does so only if no node has these bytes. The GET names no version, so it goes to the bucket's first
// replica, and S3's response has the headers of the current version.
func (fd *finder) confirmWithGet(ctx context.Context, req *object.ReadRequest, info *object.Info, need *infoNeed) {
	from, to, err := req.Range.Resolve(info.Size)
	b := need.bucket
	if err != nil || from == to || !canConfirmWithGet(b, req, info) {
		return
	}
	part := flight.Part{
		Key: req.Key, Pin: info.Pin(), PurgeMark: fd.validity.PurgeMark(req.Key, info),
		From: from, To: object.ExtentEnd(from, to), Exact: b.S3.IsSparse,
	}
	gap := fd.flights.HeldEnd(req.Key, part.Pin, part.PurgeMark, from, part.To)
	isWholeGet := req.Range.Kind == object.Whole && gap == 0 && !fd.entries.HasSomeChunk(req.Key, info)
	acceptsInfo := isWholeGet || req.AcceptsPartial
	if !wantsGap(req, &part, gap) || !acceptsInfo {
		return
	}
	// If the request is a GET of the whole object already, leave it as it is. infoToConfirm checks later whether some
	// bytes are stored.
	isGetAlready := isWholeGet && need.request == getRequest
	if isGetAlready || fd.remote.IsElsewhere(ctx, req.Key, info, gap) {
		return
	}
	if isWholeGet {
		need.request = getRequest
		return
	}
	part.From = gap
	if from, to := fd.flights.Plan(part); from < to {
		need.request, need.part = headRequest, object.Range{Kind: object.FromTo, First: from, Last: to - 1}
		need.holds = mayLeaveEarly(req) && gap >= flight.FarGap
	}
}

// wantsGap reports whether a part has missing bytes that its reader will probably reach. gap is the offset of the first
// missing byte. A client with an open-ended range often stops early, so for such a client only a gap at the start of
// the part counts.
func wantsGap(req *object.ReadRequest, part *flight.Part, gap int64) bool {
	isOpenWithLaterGap := req.Range.Last == math.MaxInt64 && gap > part.From
	return gap != part.To && !isOpenWithLaterGap
}

// canConfirmWithGet reports whether the GET for a read's missing bytes can also revalidate the info. This requires that
// the bytes would be fetched from the bucket's first replica at S3 anyway, with a GET that names the version's ETag.
func canConfirmWithGet(b *buckets.Bucket, req *object.ReadRequest, info *object.Info) bool {
	routed, ok := b.Origin.(interface{ ChoosesReplicas() bool })
	return !req.HeadOnly && info.Strong() && !b.HasTier(req.Key) && (!ok || !routed.ChoosesReplicas())
}
