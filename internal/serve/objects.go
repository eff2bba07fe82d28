package serve

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Objects reads objects and S3's documents from the node for the client of one request, and puts them into the
// response. It owns the parsed read, and the memory that the node may use for the result.
type Objects struct {
	*facts
	response  *Response
	access    *Access
	unchecked *UncheckedReader

	read readRequest
}

// Read is the last handler of every chain: it answers x.Op from the node or from the configuration. It refuses a
// request that Authorize or Permit has not allowed for the same bucket and name.
func Read(ctx context.Context, x *Exchange) error {
	switch {
	case !x.access.isGranted():
		return errNotAuthorised
	case x.Op.Err != nil:
		return x.Op.Err
	case x.Op.Kind == s3api.GetObject && x.access.isProtected(x.Bucket, x.Op.Name, x.access.client()):
		return x.access.DenyOriginal()
	case x.Op.Kind == s3api.GetObject:
		return x.Bucket.reader.Serve(ctx, x)
	case x.Op.Kind == s3api.GetAttributes && x.access.IsWithheld(): // they have the checksums of the original
		return x.access.DenyOriginal()
	case x.Op.Kind.IsForS3():
		return s3api.ErrNotImplemented
	case x.Op.Kind == s3api.HeadBucket, x.Op.Kind == s3api.GetLocation:
		return x.objects.describeBucket(ctx)
	}
	return x.objects.readDocument(ctx)
}

// readObject gets the object from the node, and responds with it.
func (o *Objects) readObject(ctx context.Context) error {
	if err := o.prepareRead(); err != nil {
		return err
	}
	q, r := &o.read, o.response
	open := (*readRequest).read
	if q.key.Part != 0 {
		open = (*readRequest).readPart
	}
	found, v, err := open(q, q.contextFor(ctx))
	if q.failsAgainstCache(found, v, err) && q.hasChanged(ctx, found) {
		found, v, err = open(q, ctx)
	}
	q.isReleased = q.isReleasedBy(found, err)
	o.setAnswered(found)
	if err == nil {
		if err = o.access.checkResult(ctx, found); err != nil {
			drop(found)
		}
	}
	if err != nil {
		o.event.ReadFailed = true
		return err
	}
	r.overrides, r.checksums = q.overrides, q.checksums
	o.setResult(found)
	switch v.status {
	case http.StatusPreconditionFailed:
		return s3api.ErrPreconditionFailed
	case http.StatusRequestedRangeNotSatisfiable:
		return s3api.Unsatisfiable(q.rangeHeader, found.Info.Size)
	}
	r.Status, r.selection = v.status, v
	o.noteRestart(ctx)
	if found.Body != nil {
		r.body, r.length = found.Body, found.Length
	}
	return nil
}

// prepareRead parses the request into o.read, and chooses its reader.
func (o *Objects) prepareRead() error {
	q, r, granted := &o.read, o.response, &o.access.grant
	if o.op.Overrides != nil && granted.Who.Anonymous() {
		o.access.VaryOnKeys() // a client with credentials would get them
		o.access.VaryOnClaims()
		if *o.isPage {
			o.op.Overrides = nil // they belong to the page's query
		}
	}
	if err := q.parse(o.request, o.bucket(), granted.Who, o.op); err != nil {
		return err
	}
	if granted.Revalidate {
		q.revalidate()
	}
	o.event.Key, o.event.Range, r.signed = q.key, q.rangeHeader, o.request.isSignedForAWS()
	if o.resumesCut() {
		return errResumed
	}
	// The event has no description, because that may contain a client's data.
	q.key.Variant, q.transient, q.dates = o.variant.Description, o.variant.Transient, o.dateRule()
	o.event.Variant = variantID(q.key.Variant)
	q.requestID, q.reader = o.event.RequestID, granted.readerBefore(o.reader)
	q.isDirect = granted.Reader == nil && !o.bucket().ReaderKeepsContext
	if q.isStrong = o.revalidator.covers(q.key); q.isStrong && q.isPinnedRange() {
		o.revalidator.named = &q.conditions
	}
	return nil
}

// variantID returns 0 for an object itself.
func variantID(description string) uint64 {
	if description == "" {
		return 0
	}
	return xxh3.HashString(description)
}

// setResult records a result of the node.
func (o *Objects) setResult(found *object.Result) {
	o.response.found, o.response.foundHeader = found, found.Info.Header
	e := o.event
	e.Cached, e.Made, e.Size = true, found.Made, found.Info.Size
	e.Changed, e.Requested, e.Collapsed = found.Changed, found.Requested, found.Collapsed
	e.Offset, e.Header = found.Offset, &o.response.foundHeader
	e.Source, e.OwnerSource, e.Owner, e.Outcome = found.ShownSource(), found.OwnerSource, found.Owner, found.Outcome
}

// CacheControl returns the request's cache directives; nil if it has none, or if the bucket ignores them.
func (o *Objects) CacheControl() *object.CacheControl {
	if !o.bucket().ClientCacheControl {
		return nil
	}
	return cacheControlOf(o.request)
}

// Discard forgets the result of a read, so that a handler in Route.Variants can call the next one again, for another
// variant.
func (o *Objects) Discard() {
	r := o.response
	r.drop()
	r.Status, r.found, r.selection = 0, nil, selection{}
	o.event.ReadFailed, o.event.Answered = false, time.Time{}
	o.unchecked.sharesContext = true
}

// ForgetRead lets a handler pass the request on once more, after the read of an object has failed.
func (o *Objects) ForgetRead() {
	*o.variant, o.event.ReadFailed = Variant{}, false
	o.unchecked.sharesContext = true // the node may still use it for the first read
}

// OpenOther authorises and opens another object of the bucket than the requested one. It returns nil if there is none,
// or if the client may not read its original; such a refusal is not recorded. The caller closes the body, if any.
func (o *Objects) OpenOther(ctx context.Context, read *object.ReadRequest) *object.Result {
	if !o.access.allowsOther(ctx, read.Key.Name) {
		return nil
	}
	read.Key.Bucket, read.RequestID = o.bucket().Bucket, o.event.RequestID
	o.unchecked.sharesContext = true
	found, err := o.reader.Open(ctx, read)
	if err != nil {
		return nil
	}
	return found
}

// SourceInfo returns the info of the authorised object itself, from the cache or from S3. It is for a handler's
// decision, and the client must not get it. Errors are those of Reader.
func (o *Objects) SourceInfo(ctx context.Context) (*object.Info, error) {
	if !o.access.isGranted() {
		return nil, errNotAuthorised
	}
	return o.unchecked.LookUp(ctx, &object.ReadRequest{Key: o.key(), HeadOnly: true, AcceptsPartial: true})
}

// FirstBytes returns up to n bytes of the authorised object itself, which must not be empty. Like SourceInfo, it is for
// a handler's decision.
func (o *Objects) FirstBytes(ctx context.Context, n int64) ([]byte, error) {
	if !o.access.isGranted() {
		return nil, errNotAuthorised
	}
	o.unchecked.sharesContext = true
	found, err := o.reader.Open(ctx, &object.ReadRequest{
		Key: o.key(), Range: object.Range{Kind: object.FromTo, Last: n - 1}, AcceptsPartial: true,
		RequestID: o.event.RequestID,
	})
	if err != nil {
		return nil, err
	}
	defer drop(found)
	start := make([]byte, min(n, found.Length))
	if _, err := io.ReadFull(found.Body, start); err != nil {
		return nil, fmt.Errorf("read the first bytes of %s: %w", o.key(), err)
	}
	return start, nil
}

// storedInfo returns the info of a stored version of any age. The error is object.ErrNotHeld if there is none.
func (o *Objects) storedInfo(ctx context.Context, key object.Key) (*object.Info, error) {
	return o.unchecked.LookUp(ctx,
		&object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true, CacheControl: cachedAtAnyAge()})
}
