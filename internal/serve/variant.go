package serve

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Variant names an object that the cluster makes from the requested one. The zero Variant is the object itself.
type Variant struct {
	// Description is object.Key.Variant.
	Description string
	// Transient says that the variant is for this client only. No node and no shared cache stores it.
	Transient bool
	// Conceals says that a client cannot restore the original from the variant. Only such a variant is served to a
	// client from which Route.Originals withholds the object.
	Conceals bool
	// IsEncoding says that the variant has the content of its source. If the source is served in its place, conditions
	// with dates apply to it as usual.
	IsEncoding bool
}

var errPartOfVariant = &s3api.Error{
	Status: 400, Code: "InvalidRequest", Message: "A derived object has no parts: leave out partNumber.",
}

// objectReader is the handler that follows those in Route.Variants.
type objectReader struct{}

// Serve reads the object or its variant. It checks the grant again, because earlier handlers may have changed x.Op.
func (objectReader) Serve(ctx context.Context, x *Exchange) error {
	v := &x.Variant
	if !x.access.isGranted() {
		return errNotAuthorised
	}
	if x.access.IsWithheld() && (!v.Conceals || v.Description == "") {
		return x.access.DenyOriginal()
	}
	if v.Description != "" && x.Op.Part != 0 {
		return errPartOfVariant
	}
	if v.Transient {
		x.ForcePrivate()
	}
	return x.objects.readObject(ctx)
}

// IsVariantStored reports whether the cluster has a response for Exchange.Variant, fresh or stale. It sends nothing to
// S3, and makes nothing.
func (o *Objects) IsVariantStored(ctx context.Context) bool {
	key := o.key()
	key.Variant = o.variant.Description
	_, err := o.storedInfo(ctx, key)
	_, isOfS3 := errors.AsType[*object.OriginError](err)
	return err == nil || isOfS3
}

// IsUnchanged reports whether the read of Exchange.Variant has got the source in its place.
func (o *Objects) IsUnchanged() bool { return o.response.found != nil && o.response.found.Unchanged }

// Edit returns a changed copy of a body. It may change the header, which is its own copy. The request holds memory for
// the body and for a copy of twice its size, so an Edit that needs more calls Limits.Hold.
type Edit func(header *[]object.Field, body []byte) ([]byte, error)

// WithSharedEdit calls serve, whose read then responds with a changed copy of Exchange.Variant. The length, ranges and
// ETag of the response are those of the copy. Shared caches may store it, unless the caller marks it as private. The
// variant must be small enough for memory.
func (o *Objects) WithSharedEdit(edit Edit, serve func() error) error {
	unedited := o.reader
	o.reader = &editor{Reader: unedited, variant: o.variant.Description, edit: edit, limits: o.access.limits}
	o.unchecked.sharesContext = true
	defer func() { o.reader = unedited }()
	return serve()
}

// editor is a Reader that changes one variant, for one request.
type editor struct {
	Reader
	variant string
	edit    Edit
	limits  *Limits

	found *object.Result // without a body; nil until the first read
	body  []byte
}

// Open implements Reader.
func (e *editor) Open(ctx context.Context, read *object.ReadRequest) (*object.Result, error) {
	if read.Key.Variant != e.variant {
		return e.Reader.Open(ctx, read)
	}
	if e.found == nil {
		if err := e.load(ctx, *read); err != nil {
			return nil, err
		}
	}
	result := *e.found
	if read.HeadOnly {
		return &result, nil
	}
	from, to, err := read.Range.Resolve(result.Info.Size)
	if err != nil {
		return nil, err
	}
	result.SetBytes(from, e.body[from:to])
	return &result, nil
}

func (e *editor) load(ctx context.Context, whole object.ReadRequest) error {
	whole.HeadOnly, whole.Range, whole.Lent = false, object.Range{}, nil
	found, err := e.open(ctx, &whole)
	if err != nil {
		return err
	}
	body, err := bytesOf(found, &whole)
	if err != nil {
		return err
	}
	found.Info.Header = slices.Clone(found.Info.Header)
	if e.body, err = e.edit(&found.Info.Header, body); err != nil {
		return err
	}
	e.limits.Keep(int64(cap(e.body)))
	sum := sha256.Sum256(e.body)
	found.Info.ETag = `"` + hex.EncodeToString(sum[:20]) + `"` // S3's clients would take 16 bytes for an MD5
	found.Info.Size, found.Prepared = int64(len(e.body)), nil
	e.found = found
	return nil
}

// open returns the variant when the request holds the memory to edit it. The variant is not open during a wait,
// because its bytes may be in memory too.
func (e *editor) open(ctx context.Context, whole *object.ReadRequest) (*object.Result, error) {
	found, err := e.Reader.Open(ctx, whole)
	if err != nil || e.limits.HoldIfPlenty(3*found.Length) {
		return found, err
	}
	drop(found)
	if err := e.limits.Hold(ctx, 3*found.Length); err != nil {
		return nil, err
	}
	return e.Reader.Open(ctx, whole)
}
