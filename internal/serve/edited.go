package serve

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"rookery/internal/auth"
	"rookery/internal/object"
)

// Delegate returns a function that passes the credentials in the request's query on to other queries for the same
// object; nil if it has none. See auth.Guard.Delegate.
func (x *Exchange) Delegate() (auth.Delegate, error) {
	if !x.grant.covers(x.Bucket, &x.Op) {
		return nil, errNotAuthorised
	}
	r := x.Request.ForGuard(x.Bucket, x.grant.right)
	return x.Bucket.Guard.Delegate(&r, x.client())
}

// CacheControl returns the request's cache directives; nil if it has none, or if the bucket ignores them.
func (x *Exchange) CacheControl() *object.CacheControl {
	if !x.Bucket.ClientCacheControl {
		return nil
	}
	return cacheControlOf(&x.Request)
}

// ReadWhole returns the bytes of a small object or variant. Like LookUp, it is for a handler's decision, and authorises
// nothing.
func (x *Exchange) ReadWhole(ctx context.Context, read *object.ReadRequest) ([]byte, error) {
	read.RequestID, x.sharesContext = x.Event.RequestID, true
	_, body, err := readWhole(ctx, x.policy.reader, read)
	return body, err
}

func readWhole(ctx context.Context, r Reader, read *object.ReadRequest) (*object.Result, []byte, error) {
	found, err := r.Open(ctx, read)
	if err != nil {
		return nil, nil, err
	}
	defer drop(found)
	body := make([]byte, found.Length)
	if found.Body != nil {
		if _, err := io.ReadFull(found.Body, body); err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", read.Key, err)
		}
	}
	return found, body, nil
}

// ServeEdited calls next, which then responds with a changed copy of x.Variant. The response is private, and its
// length, ranges and ETag are those of the copy. The variant must be small enough for memory.
func (x *Exchange) ServeEdited(ctx context.Context, next Handler, edit func([]byte) ([]byte, error)) error {
	shared := x.policy
	own := *shared
	own.reader = &editor{Reader: shared.reader, variant: x.Variant.Description, edit: edit}
	x.policy, x.sharesContext = &own, true
	defer func() { x.policy = shared }()
	x.ForcePrivate()
	return next.Serve(ctx, x)
}

// editor is a Reader that changes one variant, for one request.
type editor struct {
	Reader
	variant string
	edit    func([]byte) ([]byte, error)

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
	found, body, err := readWhole(ctx, e.Reader, &whole)
	if err != nil {
		return err
	}
	if e.body, err = e.edit(body); err != nil {
		return err
	}
	sum := sha256.Sum256(e.body)
	found.Info.ETag = `"` + hex.EncodeToString(sum[:20]) + `"` // S3's clients would take 16 bytes for an MD5
	found.Info.Size, found.Prepared = int64(len(e.body)), nil
	e.found = found
	return nil
}
