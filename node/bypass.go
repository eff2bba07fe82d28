package node

import (
	"context"
	"errors"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/version"
)

// readBypass serves an object that a shared cache must not store. The GET that returned the object's info has a body
// too, and one of the readers gets that body. Every other reader sends its own GET.
func (o *owner) readBypass(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, f version.Found, res *object.Result,
) (*object.Result, error) {
	res.Source, res.Outcome = object.SourceOrigin, object.Bypass
	o.validity.Bucket(req.Key).Count.Result(res)
	if req.HeadOnly {
		return res, nil
	}
	from, to, err := req.Range.Resolve(f.Info.Size)
	if err != nil || from == to {
		return res, err
	}
	a := object.Attempt{Priority: req.Priority, Wait: new(object.Wait)}
	get, err := o.getBypass(ctx, b, req, f, a)
	for failures := 1; err != nil && ctx.Err() == nil && b.S3.Retry(ctx, failures, err) == nil; failures++ {
		get, err = o.getBypass(ctx, b, req, f, a)
	}
	if err == nil {
		err = setBypassBody(get, res, req.Range)
	}
	switch {
	case ctx.Err() != nil:
		res.CloseBody()
		return nil, ctx.Err()
	case err != nil:
		return nil, err
	}
	return res, nil
}

// getBypass returns a GET for the reader's bytes of an uncacheable object. It takes over the GET that fetched the
// object's info if possible, and otherwise starts a new GET. If the object has no strong ETag, the new GET requests the
// whole object, because the node could not tell which version a range belongs to.
func (o *owner) getBypass(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, f version.Found, a object.Attempt,
) (get *flight.Get, err error) {
	from, to, err := req.Range.Resolve(f.Info.Size)
	if err != nil {
		return nil, err
	}
	isPart := f.Info.Strong() && req.Range.Kind != object.Whole
	fits := func(g *flight.Get) bool {
		return g.Offset <= from && to <= g.Offset+g.Length && (!isPart || from-g.Offset <= object.BlockBytes)
	}
	if get = f.TakeBypass(fits); get != nil {
		get.EndWith(ctx)
		return get, nil
	}
	a.Motive = new(o.validity.Motive(req.Key, object.CauseUncached, f.Info))
	if isPart {
		get, err = b.S3.Part(ctx, object.Fetch{Key: req.Key, From: from, To: to}, f.Info.Pin(), a)
	} else {
		get, err = b.S3.Current(ctx, object.Fetch{Key: req.Key}, nil, a)
	}
	return get, flight.AsOrigin(err)
}

// setBypassBody makes the GET the result's body, starting at the range's first byte. It also copies the GET's info into
// the result, because S3 may have sent a different version than the lookup found.
func setBypassBody(get *flight.Get, res *object.Result, r object.Range) error {
	res.Offset, res.Length = get.Offset, get.Length
	if get.Info != nil {
		res.Info = *get.Info
		from, to, err := r.Resolve(get.Size)
		if err != nil {
			get.Close()
			return err
		}
		res.Offset, res.Length = from, to-from
	}
	if _, err := io.CopyN(io.Discard, get.Body, res.Offset-get.Offset); err != nil {
		get.Close()
		return flight.AsOrigin(fmt.Errorf("skip to byte %d: %w", res.Offset, err))
	}
	if res.Length == 0 {
		get.Close()
		return nil
	}
	res.Body = &bypassBody{get, res.Length, get.Offset + get.Length - res.Offset - res.Length}
	return nil
}

// resumeBypass wraps the body of an uncached object, which may come from this node or from another node. If the body
// breaks off, this node fetches the rest from S3. Two kinds of body are not wrapped. For an object without a strong
// ETag, the rest could belong to a different version. A variant (an object derived from another, such as a resized
// image) does not exist at S3.
func (r *router) resumeBypass(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, res *object.Result) {
	if res.Body == nil || res.InMemory() || !res.Info.Strong() || req.Key.Variant != "" {
		return
	}
	res.Body = b.S3.Resuming(ctx, flight.Unstored{
		Key: req.Key, Pin: res.Info.Pin(), VersionID: res.Info.UsableVersionID(req.Key),
		Body: res.Body, From: res.Offset, To: res.Offset + res.Length, Priority: req.Priority,
	})
}

// bypassBody is the body of an uncached object. It reads the reader's range directly from S3's response to a GET.
type bypassBody struct {
	*flight.Get
	left int64
	rest int64 // bytes of the GET beyond the reader's range
}

// Read implements io.Reader.
func (b *bypassBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.Body.Read(p[:min(int64(len(p)), b.left)])
	if b.left -= int64(n); b.left == 0 || errors.Is(err, context.Canceled) {
		return n, err
	}
	return n, flight.AsOrigin(err) // the wrapped error makes another node blame S3, and not this node
}

// Close implements io.Closer. If the reader has all its bytes and less than a block of the GET remains, Close reads
// that remainder, so that the connection to S3 can be used again.
func (b *bypassBody) Close() error {
	if b.left == 0 && b.rest < object.BlockBytes {
		_, _ = io.Copy(io.Discard, b.Body) // an error is harmless, as the reader has all its bytes
	}
	b.Get.Close()
	return nil
}
