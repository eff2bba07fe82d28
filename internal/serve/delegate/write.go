package delegate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/upload"
)

// writeSigned sends a client's own write to S3, with its body as it arrives. The changed objects are purged before the
// client gets the response.
func (h *handler) writeSigned(ctx context.Context, x *serve.Exchange, q *signedRequest) error {
	if h.refuses(x.Op.Kind) {
		return upload.Refusal(ctx, x.Bucket, x.Op.Kind)
	}
	body, err := signedBody(ctx, x, q)
	if err != nil {
		return err
	}
	if x.Request.BodyBytes != 0 {
		end, err := x.Limits().BeginUpload()
		if err != nil {
			return err
		}
		defer end()
		q.write.Length = body.Sent
		q.write.Body = x.Limits().ChargeBody(body.Checked(x.Request.Body), body.Length)
	}
	// S3 gets unknown parameters, and may do another operation.
	if x.Op.Name != "" && (x.Op.Changes || x.Op.HasUnknown) {
		q.write.Changes = []string{x.Op.Name}
		q.write.MayKeepVersion = x.Op.HasUnknown || mayCopyOntoItself(x)
	}
	switch {
	case x.Op.Kind == s3api.DeleteObjects:
		if err := upload.ReadDeletes(ctx, x, &q.write); err != nil {
			return upload.BodyError(x, err)
		}
	// Nobody else would read the body, and see whether it is really empty.
	case body.Sent == 0 && x.Request.BodyBytes != 0:
		if _, err := io.Copy(io.Discard, q.write.Body); err != nil {
			return upload.BodyError(x, fmt.Errorf("%w: %w", object.ErrUpload, err))
		}
	}
	return h.passOnWrite(ctx, x, q, body)
}

// mayCopyOntoItself reports whether a write is a copy whose source may be its target.
func mayCopyOntoItself(x *serve.Exchange) bool {
	header, _ := upload.Header(x) // signedBody has checked it
	values := header.Values("X-Amz-Copy-Source")
	if len(values) == 0 {
		return false
	}
	source, err := s3api.ParseCopySource(values, func(string) bool { return false })
	// Stores differ in how they read a plus and dot segments.
	plain := func(name string) string { return object.Resolve(strings.ReplaceAll(name, "+", " ")) }
	isTarget := source.Bucket == x.Key().Bucket && plain(source.Name) == plain(x.Op.Name)
	return err != nil || isTarget || strings.HasPrefix(source.Bucket, "arn:")
}

// refuses reports whether S3 does not get a kind of write. A form has its signature in the body. Tools such as rclone
// create a bucket to see that it exists, which only S3 can say of other buckets.
func (h *handler) refuses(kind s3api.Kind) bool {
	if kind == s3api.CreateBucket {
		return !h.access.OtherBuckets
	}
	return kind == s3api.DeleteBucket || kind == s3api.Refused || kind == s3api.PostObject
}

// passOnWrite is passOn for a write whose names and body are set.
func (h *handler) passOnWrite(ctx context.Context, x *serve.Exchange, q *signedRequest, body s3api.Body) error {
	if x.Request.BodyBytes < 0 && q.signs("Transfer-Encoding") {
		q.write.Length = -1
	}
	if err := x.CheckWrite(ctx, &q.write, body.Length); err != nil {
		return err
	}
	return h.passOn(ctx, x, q)
}

// signedBody makes every check of a client's own write that does not need the body, and returns the body's length.
func signedBody(ctx context.Context, x *serve.Exchange, q *signedRequest) (s3api.Body, error) {
	header, err := upload.Header(x)
	if err = cmp.Or(x.Op.Err, err); err != nil {
		return s3api.Body{}, err
	}
	if sources := header.Values("X-Amz-Copy-Source"); len(sources) > 0 {
		if err := refuseSource(ctx, x, sources); err != nil {
			return s3api.Body{}, err
		}
	}
	body, err := s3api.ParseBody(x.Request.BodyBytes, q.Hash, header.Values("X-Amz-Decoded-Content-Length"))
	switch {
	case err != nil:
	case body.IsEncoded && x.Op.Kind == s3api.DeleteObjects:
		err = s3api.ErrNotImplemented
	case x.Request.Method == http.MethodPut:
		err = x.Bucket.CheckSize(body.Length)
	}
	return body, err
}

// refuseSource checks the values of x-amz-copy-source.
func refuseSource(ctx context.Context, x *serve.Exchange, sources []string) error {
	if x.RefusesParents() {
		source, err := s3api.ParseCopySource(sources, func(string) bool { return false })
		if err != nil || x.RefusesName(source.Bucket+"/"+source.Name) {
			return s3api.InvalidArgument("Invalid copy source object key", "x-amz-copy-source", sources[0])
		}
	}
	if err := x.Access().RefuseDeniedSource(ctx, sources); err != nil {
		return err
	}
	return x.Access().RefuseWithheldSource(ctx, sources)
}

// passOn sends a client's own request to S3, and passes the response on. Nothing is cached: what a list shows may
// depend on the client's rights.
func (h *handler) passOn(ctx context.Context, x *serve.Exchange, q *signedRequest) error {
	x.LiftTimeLimit()
	x.CORS.AddFields(ctx, x, false)
	if err := x.Access().RefuseWithheld(); err != nil {
		return err
	}
	if serve.IsWrite(x.Request.Method) || x.Bucket.AuditReads {
		x.Event.Audited = &serve.Audited{Right: x.Op.Right, Who: new(auth.Identity)}
		if x.Op.Name == "" {
			x.Event.Audited.Names = q.write.Changes
		}
	}
	x.Event.Key = x.Key()
	q.write.Header = append(q.write.Header, q.via)
	if err := h.sender.Send(ctx, x, &q.write); err != nil {
		return refusedClient(x, err)
	}
	x.Event.Who = q.Identity() // S3 has verified the signature
	if x.Event.Audited != nil {
		x.Event.Audited.Who = x.Event.Who
	}
	return nil
}
