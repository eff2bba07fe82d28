package serve

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// revalidator stands before the node for one request, and makes its reads of names without a TTL strongly consistent:
// the first read of each object revalidates it. A request may read an object several times: for its conditions and its
// bytes, or for several variants. These further reads come from the cache if that has the revalidated version. Safe for
// concurrent use.
type revalidator struct {
	Reader // the node
	bucket *Bucket
	// named are the conditions of a range with If-Match or If-Range, or nil. They are set before the first read.
	named *s3api.Conditions

	mu sync.Mutex
	// Most requests read one object, which has the first revalidation. The map has those of the others.
	first    revalidation
	hasFirst bool
	others   map[objectVersion]*revalidation
}

// objectVersion identifies an object within the request's bucket. version is empty for the current one.
type objectVersion struct{ name, version string }

// revalidation is what S3 has said about one object during a request. The reads of that object take turns.
type revalidation struct {
	// revalidator.mu guards these three fields.
	source objectVersion
	isBusy bool          // a read has its turn, and uses the other fields
	freed  chan struct{} // closed when the turn ends; nil unless another read waits

	reads   int                // the number of requests to the node
	request object.ReadRequest // the first of them

	hasVersion bool // a version has been revalidated, and the following fields describe it
	// info is the object's, one of its parts' or one of its variants'.
	info      object.Info
	isVariant bool
	outcome   object.Outcome // Revalidated, or Stale or Hit if the cache has answered for S3
	status    int            // as object.Result.ForwardStatus
}

// covers reports whether the reads of a key are strongly consistent. r may be nil.
func (r *revalidator) covers(key object.Key) bool {
	return r != nil && key.Bucket == r.bucket.Bucket && r.bucket.freshness(key.Name).IsStronglyConsistent()
}

// sharesRevalidations reports whether the reads of a key that name their version may rely on a revalidation of the last
// object.NamedVersionTTL.
func (r *revalidator) sharesRevalidations(key object.Key) bool {
	return !r.bucket.freshness(key.Name).IsStated()
}

// NeedsRevalidation reports whether the requested read needs a request to S3, whatever the cache has.
func (o *Objects) NeedsRevalidation() bool {
	r, key := o.request, o.key()
	mayBePinned := r.First("Range") != "" && (r.First("If-Match") != "" || r.First("If-Range") != "")
	mayNameVersion := mayBePinned || object.IsVersionID(key.Version)
	return o.revalidator.covers(key) && !(mayNameVersion && o.revalidator.sharesRevalidations(key))
}

// accept records that a cached info was revalidated in another way. Call it before the first read.
func (r *revalidator) accept(key object.Key, info *object.Info) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.revalidationOf(key)
	known.hasVersion, known.info, known.outcome = true, *info, object.Revalidated
}

// revalidationOf returns the revalidation of a key's object, and creates it if necessary. The caller holds mu.
func (r *revalidator) revalidationOf(key object.Key) *revalidation {
	source := objectVersion{key.Name, key.Version}
	if !r.hasFirst {
		r.hasFirst, r.first.source = true, source
	}
	if r.first.source == source {
		return &r.first
	}
	if r.others == nil {
		r.others = map[objectVersion]*revalidation{}
	}
	if r.others[source] == nil {
		r.others[source] = &revalidation{source: source}
	}
	return r.others[source]
}

// beginTurn waits until no other read of the request uses the revalidation of a key's object, and returns that
// revalidation. Unless ctx has ended, the caller must call endTurn.
func (r *revalidator) beginTurn(ctx context.Context, key object.Key) (*revalidation, error) {
	r.mu.Lock()
	known := r.revalidationOf(key)
	for known.isBusy {
		if known.freed == nil {
			known.freed = make(chan struct{})
		}
		freed := known.freed
		r.mu.Unlock()
		select {
		case <-freed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		r.mu.Lock()
	}
	known.isBusy = true
	r.mu.Unlock()
	return known, nil
}

func (r *revalidator) endTurn(known *revalidation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known.freed != nil {
		close(known.freed)
	}
	known.isBusy, known.freed = false, nil
}

// Open implements Reader. Unless an earlier revalidation serves the read, the node sends a request to S3 after this
// call has begun. The node then reads no further ranges ahead, because each of them will need its own request anyway.
func (r *revalidator) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if !r.covers(req.Key) || hasOwnTerms(req) {
		return r.Reader.Open(ctx, req)
	}
	known, err := r.beginTurn(ctx, req.Key)
	if err != nil {
		return nil, err
	}
	defer r.endTurn(known)
	namesVersion := object.IsVersionID(req.Key.Version) || r.named != nil && req.Purpose == object.ToReadPinned
	var res *object.Result
	switch {
	case known.hasVersion:
		res, err = r.openRevalidated(ctx, known.copyOf(req), known)
	case namesVersion && r.sharesRevalidations(req.Key):
		res, err = r.openNamed(ctx, known.copyOf(req), known)
	}
	if res != nil || err != nil {
		return res, err
	}
	req = known.copyOf(req)
	req.CacheControl, req.NoReadAhead = strongly(req.CacheControl), req.Purpose != object.ToReadPinned
	if res, err = r.Reader.Open(ctx, req); err != nil {
		return nil, err
	}
	known.record(req, res)
	return res, nil
}

// plainRevalidation has the directives of a revalidation whose client has sent none. It must not be changed.
var plainRevalidation = &object.CacheControl{
	NoCache: true, IsStrong: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit,
}

// strongly returns the directives with which the node revalidates a read. own are the client's, and may be nil.
func strongly(own *object.CacheControl) *object.CacheControl {
	if own == nil {
		return plainRevalidation
	}
	control := own.WithNoCache()
	control.IsStrong = true
	return control
}

// hasReadTwice reports whether the node has got several requests for the request's first object.
func (r *revalidator) hasReadTwice() bool { return r.first.reads > 1 }

// hasOwnTerms reports whether a request says itself whether S3 is asked, or is no read.
func hasOwnTerms(req *object.ReadRequest) bool {
	if req.Purpose == object.ToMakeAhead || req.Purpose == object.ToRecheck {
		return true
	}
	w := req.CacheControl
	return w != nil && (w.NoCache || w.OnlyIfCached || w.MaxStale != object.NoLimit)
}

// copyOf returns a copy of req that the caller may change, and then sends to the node.
func (v *revalidation) copyOf(req *object.ReadRequest) *object.ReadRequest {
	if v.reads++; v.reads > 1 { // the node may still hold the first copy, so later reads get a new one
		return new(*req)
	}
	v.request = *req
	return &v.request
}

// record keeps the version of a request's first read for its further ones.
func (v *revalidation) record(req *object.ReadRequest, res *object.Result) {
	if !res.Info.Strong() {
		return
	}
	v.hasVersion, v.info, v.isVariant = true, res.Info, isOfVariant(req, res)
	v.outcome, v.status = object.Revalidated, res.ForwardStatus
	if res.Outcome == object.Stale || res.Outcome == object.Hit {
		v.outcome = res.Outcome
	}
}

// openNamed reads a version that the client names, which may have been revalidated a moment ago. It returns no result
// and no error if the read needs its own revalidation after all, because the cached version is another one.
func (r *revalidator) openNamed(
	ctx context.Context, req *object.ReadRequest, known *revalidation,
) (*object.Result, error) {
	// The max-age also refuses a cached 404, and binds an owner that has a TTL for the name.
	control := object.CacheControl{MaxAge: object.NamedVersionTTL, MaxStale: object.NoLimit, IsStrong: true}
	if own := req.CacheControl; own != nil {
		control.NoStore, control.MinFresh = own.NoStore, own.MinFresh
		if own.MaxAge == 0 {
			control.MaxAge = 0
		}
	}
	req.CacheControl = &control
	res, err := r.Reader.Open(ctx, req)
	if err != nil {
		return nil, unlessOfCachedVersion(err)
	}
	isNamed := r.named == nil ||
		r.named.Precondition(&res.Info) != http.StatusPreconditionFailed && r.named.RangeHolds(&res.Info)
	if hasAskedS3 := res.ForwardStatus != 0 && !res.Collapsed; isNamed || hasAskedS3 {
		known.record(req, res)
		return res, nil
	}
	drop(res)
	return nil, nil
}

// openRevalidated reads from the cache at any age. It returns no result and no error if the cache has another version
// than the revalidated one.
func (r *revalidator) openRevalidated(
	ctx context.Context, req *object.ReadRequest, known *revalidation,
) (*object.Result, error) {
	req.CacheControl = req.CacheControl.AfterRevalidation()
	if req.Purpose == object.ToOpen {
		req.Purpose, req.NoReadAhead = object.ToRead, true
	}
	res, err := r.Reader.Open(ctx, req)
	if err != nil {
		return nil, unlessOfCachedVersion(err)
	}
	if !r.isRevalidated(ctx, req, res, known) {
		drop(res)
		return nil, nil
	}
	if res.Outcome == object.Hit {
		res.Outcome, res.ForwardStatus = known.outcome, known.status
	}
	return res, nil
}

// isRevalidated reports whether a result belongs to the revalidated version.
func (r *revalidator) isRevalidated(
	ctx context.Context, req *object.ReadRequest, res *object.Result, known *revalidation,
) bool {
	got := &res.Info
	switch isVariant := isOfVariant(req, res); {
	case !isVariant && !known.isVariant: // a part has another size than its object, and so another Version
		return got.ETag == known.info.ETag && got.LastModified.Equal(known.info.LastModified)
	case !isVariant:
		return known.info.IsVariantOf(got)
	case !known.isVariant:
		return got.IsVariantOf(&known.info)
	case known.info.IsConfirmedBy(got):
		return true
	}
	// Two different variants can only be compared by their source.
	source, err := r.Reader.Open(ctx, &object.ReadRequest{
		Key: req.Key.Source(), HeadOnly: true, AcceptsPartial: true,
		CacheControl: req.CacheControl, RequestID: req.RequestID,
	})
	return err == nil && known.info.IsVariantOf(&source.Info) && got.IsVariantOf(&source.Info)
}

// isOfVariant reports whether a result describes a variant, and not the source that stands in for it.
func isOfVariant(req *object.ReadRequest, res *object.Result) bool {
	return req.Key.Variant != "" && !res.Unchanged
}

// unlessOfCachedVersion returns nil for an error that may only be true of an outdated version in the cache.
func unlessOfCachedVersion(err error) error {
	if errors.Is(err, object.ErrUnsatisfiableRange) {
		return nil
	}
	return err
}
