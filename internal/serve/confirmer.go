package serve

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// confirmer stands before the node for one request of an S3 client. Such a client expects to see every finished write,
// so S3 confirms the request's first read of each object that has no chosen lifetime. A request may read an object
// several times: for its conditions and its bytes, or for several variants. These further reads come from the cache if
// that has the confirmed version. Safe for concurrent use.
type confirmer struct {
	Reader // the node
	bucket *Bucket
	// named are the conditions of a range with If-Match or If-Range, or nil. They are set before the first read.
	named *s3api.Conditions

	mu sync.Mutex
	// Most requests read one object, which has the first confirmation. The map has those of the others.
	first  *confirmation
	others map[object.Key]*confirmation
}

// confirmation is what S3 has said about one object during a request.
type confirmation struct {
	source object.Key
	turn   chan struct{} // has an element while a read uses the other fields
	// info is the object's, one of its parts' or one of its variants'. It is nil until S3 has confirmed a version.
	info      *object.Info
	isVariant bool
	outcome   object.Outcome // Revalidated, or Stale if the cache has answered for S3
	status    int            // as object.Result.ForwardStatus
}

// lacksLifetime reports whether the operator has chosen no lifetime for a name.
func (r *Route) lacksLifetime(name string) bool {
	return r.LacksLifetime != nil && r.LacksLifetime(name)
}

// covers reports whether S3 confirms the reads of a key. c may be nil.
func (c *confirmer) covers(key object.Key) bool {
	isCurrent := c != nil && key.Bucket == c.bucket.Bucket && !object.IsVersionID(key.Version)
	return isCurrent && c.bucket.lacksLifetime(key.Name)
}

// NeedsConfirmation reports whether S3 must confirm the requested read, whatever the cache has.
func (o *Objects) NeedsConfirmation() bool {
	r := o.request
	mayBePinned := r.First("Range") != "" && (r.First("If-Match") != "" || r.First("If-Range") != "")
	return o.confirmer.covers(o.key()) && !mayBePinned
}

// accept records that S3 has confirmed a cached info in another way. Call it before the first read.
func (c *confirmer) accept(key object.Key, info *object.Info) {
	known := c.confirmationOf(key)
	known.info, known.outcome = info, object.Revalidated
}

func (c *confirmer) confirmationOf(key object.Key) *confirmation {
	source := object.Key{Name: key.Name, Version: key.Version}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.first == nil:
		c.first = newConfirmation(source)
		return c.first
	case c.first.source == source:
		return c.first
	case c.others == nil:
		c.others = map[object.Key]*confirmation{}
	}
	if c.others[source] == nil {
		c.others[source] = newConfirmation(source)
	}
	return c.others[source]
}

func newConfirmation(source object.Key) *confirmation {
	return &confirmation{source: source, turn: make(chan struct{}, 1)}
}

// Open implements Reader.
func (c *confirmer) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if !c.covers(req.Key) || hasOwnTerms(req) {
		return c.Reader.Open(ctx, req)
	}
	known := c.confirmationOf(req.Key)
	if !lazyctx.Acquire(ctx, known.turn) {
		return nil, ctx.Err()
	}
	defer func() { <-known.turn }()
	var res *object.Result
	var err error
	switch {
	case known.info != nil:
		res, err = c.openConfirmed(ctx, *req, known)
	case c.named != nil && req.Purpose == object.ToReadPinned:
		res, err = c.openNamed(ctx, *req)
	}
	if res != nil || err != nil {
		return res, err
	}
	return c.confirm(ctx, *req, known)
}

// hasOwnTerms reports whether a request says itself whether S3 is asked, or is no read.
func hasOwnTerms(req *object.ReadRequest) bool {
	if req.Purpose == object.ToMakeAhead || req.Purpose == object.ToRecheck {
		return true
	}
	w := req.CacheControl
	return w != nil && (w.NoCache || w.OnlyIfCached || w.MaxStale != object.NoLimit)
}

// confirm reads with a request to S3 that is sent after this call has begun. The node reads no further ranges ahead,
// because each of them will need its own request anyway.
func (c *confirmer) confirm(ctx context.Context, req object.ReadRequest, known *confirmation) (*object.Result, error) {
	req.CacheControl = req.CacheControl.WithNoCache()
	req.CacheControl.Confirms, req.NoReadAhead = true, req.Purpose != object.ToReadPinned
	res, err := c.Reader.Open(ctx, &req)
	if err != nil || !res.Info.Strong() {
		return res, err
	}
	known.info, known.isVariant = new(res.Info), isOfVariant(&req, res)
	known.outcome, known.status = object.Revalidated, res.ForwardStatus
	if res.Outcome == object.Stale {
		known.outcome = object.Stale
	}
	return res, nil
}

// openNamed reads a range whose client names a version. It returns no result and no error if S3 must confirm the read
// after all, because the fresh cached version is another one.
func (c *confirmer) openNamed(ctx context.Context, req object.ReadRequest) (*object.Result, error) {
	// The max-age refuses a cached 404, and a stale object during its revalidation.
	noStore := req.CacheControl != nil && req.CacheControl.NoStore
	control := object.CacheControl{NoStore: noStore, MaxAge: object.AnyAge, MaxStale: object.NoLimit, Confirms: true}
	if req.CacheControl.Strict() {
		control.MaxAge, control.MinFresh = req.CacheControl.MaxAge, req.CacheControl.MinFresh
	}
	req.CacheControl = &control
	res, err := c.Reader.Open(ctx, &req)
	if err != nil {
		return nil, unlessOfCachedVersion(err)
	}
	isNamed := c.named.Precondition(&res.Info) != http.StatusPreconditionFailed && c.named.RangeHolds(&res.Info)
	if hasAskedS3 := res.ForwardStatus != 0; isNamed || hasAskedS3 {
		return res, nil
	}
	drop(res)
	return nil, nil
}

// openConfirmed reads from the cache at any age. It returns no result and no error if the cache has another version
// than S3 has confirmed.
func (c *confirmer) openConfirmed(
	ctx context.Context, req object.ReadRequest, known *confirmation,
) (*object.Result, error) {
	req.CacheControl = req.CacheControl.AfterConfirmation()
	if req.Purpose == object.ToOpen {
		req.Purpose, req.NoReadAhead = object.ToRead, true
	}
	res, err := c.Reader.Open(ctx, &req)
	if err != nil {
		return nil, unlessOfCachedVersion(err)
	}
	if !c.isConfirmed(ctx, &req, res, known) {
		drop(res)
		return nil, nil
	}
	if res.Outcome == object.Hit {
		res.Outcome, res.ForwardStatus = known.outcome, known.status
	}
	return res, nil
}

// isConfirmed reports whether a result belongs to the version that S3 has confirmed.
func (c *confirmer) isConfirmed(
	ctx context.Context, req *object.ReadRequest, res *object.Result, known *confirmation,
) bool {
	got := &res.Info
	switch isVariant := isOfVariant(req, res); {
	case !isVariant && !known.isVariant: // a part has another size than its object, and so another Version
		return got.ETag == known.info.ETag && got.LastModified.Equal(known.info.LastModified)
	case !isVariant:
		return known.info.IsVariantOf(got)
	case !known.isVariant:
		return got.IsVariantOf(known.info)
	case known.info.IsConfirmedBy(got):
		return true
	}
	// Two different variants can only be compared by their source.
	source, err := c.Reader.Open(ctx, &object.ReadRequest{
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
