package version

import (
	"context"
	"math"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/store"
)

// This file chooses the request that a reader needs.
//
// A revalidation is normally a HEAD, because a 304 does not show all headers. A GET costs the same and shows the
// headers too, so it replaces the HEAD whenever the reader needs bytes from S3 anyway.

// request describes a request to S3 that names no version. The zero value is a HEAD.
type request struct {
	isGet bool
	bytes object.Range // of a GET; the zero Range is the whole object
	// isForced says that cached bytes, and those of an older request, are probably of no use to the reader.
	isForced bool
	// isUnshared says that the object is probably uncacheable, so that the bytes can serve only one reader.
	isUnshared bool
	// isFarGap says that the body is read only when a reader reaches it (see flight.FarGap).
	isFarGap bool
	// ifNoneMatch is the cached version whose ETag is sent as If-None-Match. It is usually nil.
	ifNoneMatch *object.Info
}

func (q *request) isRange() bool { return q.isGet && q.bytes.Kind != object.Whole }

// overlaps reports whether two GETs may bring some of the same bytes. The object's size is unknown, so a suffix is
// assumed to overlap no other kind of range. A GET of the whole object is read only to the end of the first extent.
func (q *request) overlaps(other *request) bool {
	a, b := q.bytes, other.bytes
	switch {
	case !q.isGet || !other.isGet || q.isUnshared || other.isUnshared:
		return false
	case a.Kind == object.Whole || b.Kind == object.Whole:
		return max(a.First, b.First) < object.ExtentBytes
	case a.Kind == object.FromTo && b.Kind == object.FromTo:
		return a.First <= b.Last && b.First <= a.Last
	}
	return a.Kind == b.Kind
}

// need is what a reader requires of a fetch. A fetch combines the needs of the readers that join before it is sent.
type need struct {
	bucket   *buckets.Bucket
	key      object.Key
	entry    entries.Entry // what the reader has found in the cache
	motive   object.Motive // why S3 is asked; the ledger counts only the first reader's
	priority *object.Priority
	onQueued func(waits bool) // as ReadRequest.OnQueued; set only for a fetch that is alone
	arrived  uint64           // the time of the reader's arrival on the Table's clock

	clientRange object.Range // as the client has sent it, before any rounding
	request     request
	firstByte   int64 // the offset of the first byte that the reader's own GET would bring, as far as it is known
	// fallback is the GET that is sent if S3 gives no usable response to a HEAD. Without one, the HEAD's result stands.
	fallback request

	afterArrival bool // the request must be sent after the reader has arrived
	isComplete   bool // the info must have the checksums of the whole object, which the GET of a range lacks
	wantsBytes   bool // the reader will send a GET if a HEAD shows a new version
	followsHead  bool // a HEAD has shown a new version already
	isChanging   bool // as in entries.Entry
	mayLoad      bool // the info may come from a former owner or the external cache
	// sharesOnly says that the range should go to S3 only if the key has no other fetch that could supply the info.
	sharesOnly bool
	// outlastsReaders says that the fetch goes on if the reader stops waiting and serves the cached version.
	outlastsReaders bool
}

// merge adds the need of a reader that joins before the request is sent.
func (n *need) merge(other *need) {
	if !n.request.isGet && !other.request.isRange() {
		n.request = other.request
	}
	if !n.fallback.isGet {
		n.fallback = other.fallback
	}
	n.request.isForced = n.request.isForced || other.request.isForced
	n.isComplete = n.isComplete || other.isComplete
}

// maxColdOffset exceeds the size of any object. A range that starts there gets a HEAD, and then a 416.
const maxColdOffset = 1 << 46

// coldRequest returns the request for a read of which nothing is cached. The GET of a range covers the blocks that the
// reader needs, up to the end of the extent in which the read begins. Its response has the size, the ETag and all
// headers except the checksums of the whole object.
func coldRequest(req *object.ReadRequest) request {
	switch r := req.Range; {
	case req.HeadOnly:
	case r.Kind == object.Whole:
		return request{isGet: true}
	case !req.AcceptsPartial:
	case r.Kind == object.FromTo && r.First < maxColdOffset:
		last := min(r.Last, object.ExtentEnd(r.First, maxColdOffset)-1)
		r.First, r.Last = object.BlockStart(r.First), object.BlockEnd(last, maxColdOffset)-1
		return request{isGet: true, bytes: r}
	case r.Kind == object.Suffix && r.Last > 0:
		r.Last = min(r.Last, maxColdOffset) + object.BlockBytes // the suffix may begin in the middle of a block
		return request{isGet: true, bytes: r}
	}
	return request{}
}

// unsharedRequest is coldRequest for bytes that will not be stored, and so need not be rounded to blocks.
func unsharedRequest(req *object.ReadRequest) request {
	q := coldRequest(req)
	if q.isGet {
		q.bytes, q.isUnshared = req.Range, true
	}
	return q
}

// fallbackOf returns the GET that follows if a revalidation's HEAD has no usable response. There is none if the client
// itself has sent a HEAD.
func fallbackOf(req *object.ReadRequest) request {
	switch {
	case !req.HeadOnly:
		return request{isGet: true, bytes: coldRequest(req).bytes}
	case req.Key.Part != 0, !req.AcceptsPartial, req.Purpose == object.ToOpen && req.Range.Kind == object.Whole:
		return request{}
	}
	return request{isGet: true, bytes: object.Range{Kind: object.FromTo}} // the first byte, for the headers
}

// revalidationRequest returns the request with which a reader revalidates a cached info.
func (v *Finder) revalidationRequest(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, cached *entries.Entry,
) request {
	switch {
	case req.HeadOnly:
		// A GET with conditions first reads the info. If the object has changed, it will want the bytes next.
		wantsBytesNext := cached.IsChanging && fallbackOf(req).isGet && cached.Info.Size <= store.HotMax
		return request{isGet: wantsBytesNext, isForced: wantsBytesNext}
	case hasWeakBytes(cached.Info):
		return request{isGet: true, isForced: true}
	case cached.IsChanging:
		q := coldRequest(req)
		q.isForced = q.isGet
		return q
	case cached.Hot != nil:
		return request{}
	}
	return v.gapRequest(ctx, b, req, cached.Info)
}

// hasWeakBytes reports whether an object has bytes but no strong ETag. Such bytes cannot be revalidated or fetched by
// their version, so they must come from the same GET as the info.
func hasWeakBytes(info *object.Info) bool { return !info.Strong() && info.Size > 0 }

// gapRequest returns the GET for the reader's first missing bytes, or a HEAD if no such GET is needed at once. The GET
// names no version, so it revalidates the info too.
func (v *Finder) gapRequest(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, info *object.Info,
) request {
	from, to, err := req.Range.Resolve(info.Size)
	if err != nil {
		return request{}
	}
	part := flight.Part{
		Key: req.Key, Pin: info.Pin(), PurgeMark: v.Validity.PurgeMark(req.Key, info),
		To: object.ExtentEnd(from, to), Exact: b.S3.IsSparse,
	}
	part.From = v.Flights.HeldEnd(req.Key, part.Pin, part.PurgeMark, from, part.To)
	// A client with an open-ended range often stops early, so only a gap at its start counts.
	mayNotReachGap := req.Range.Last == math.MaxInt64 && part.From > from
	if part.From == part.To || mayNotReachGap {
		return request{}
	}
	isWhole := req.Range.Kind == object.Whole && part.From == 0 && !v.Entries.HasSomeChunk(req.Key, info)
	mayGetRange := req.AcceptsPartial && getsBytesFromPrimary(b, req.Key)
	if !isWhole && !mayGetRange || v.Remote.IsElsewhere(ctx, req.Key, info, part.From) {
		return request{}
	}
	if isWhole {
		return request{isGet: true}
	}
	if from, to = v.Flights.Plan(part); from >= to {
		return request{}
	}
	return request{
		isGet: true, bytes: object.Range{Kind: object.FromTo, First: from, Last: to - 1},
		isFarGap: req.MayLeaveEarly() && part.From >= flight.FarGap,
	}
}

// getsBytesFromPrimary reports whether missing bytes come from the bucket's first replica, as a revalidation does.
func getsBytesFromPrimary(b *buckets.Bucket, key object.Key) bool {
	routed, ok := b.Origin.(interface{ ChoosesReplicas() bool })
	return !b.HasTier(key) && (!ok || !routed.ChoosesReplicas())
}

// isLongAndForeign reports whether a range is longer than a chunk and lies in an extent that another node owns. If
// this node fetched such a range under load, the owner would fetch the same bytes before they were handed over.
func (v *Finder) isLongAndForeign(key object.Key, r object.Range) bool {
	isLong := r.Kind == object.FromTo && r.Last-r.First >= object.ChunkBytes+object.BlockBytes
	return isLong && r.First >= object.ExtentBytes && !v.Rings.Owns(key, object.ExtentOf(r.First), r.First+1)
}
