package gateway

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// writeSigned sends a client's own write to S3, with its body as it arrives. The changed objects are purged before the
// client gets the answer.
func (c *Core) writeSigned(ctx context.Context, r *Request, b *route, w *wanted, q *signedRequest, a *Answer) error {
	switch w.Kind {
	case s3api.CreateBucket, s3api.DeleteBucket, s3api.Refused, s3api.PostObject: // a form has its signature in the body
		return b.refusal(ctx, w.Kind)
	}
	body, err := signedBody(r, b, w, q)
	if err != nil {
		return err
	}
	if r.BodyBytes != 0 {
		end, err := c.beginUpload(b)
		if err != nil {
			return err
		}
		defer end()
		q.write.Length, q.write.Body = body.Sent, a.charges.chargeBody(a.started, body.Checked(r.Body), body.Length)
	}
	if w.Name != "" && (w.Changes || w.HasUnknown) { // S3 gets unknown parameters, and may do another operation
		q.write.Changes = []string{w.Name}
	}
	switch {
	case w.Kind == s3api.DeleteObjects:
		free, err := c.readDeletes(ctx, w.policy, &q.write)
		defer free()
		if err != nil {
			return c.bodyFailed(r, a, err)
		}
	case body.Sent == 0 && r.BodyBytes != 0: // nobody else would read the body, and see whether it is really empty
		if _, err := io.Copy(io.Discard, q.write.Body); err != nil {
			return c.bodyFailed(r, a, fmt.Errorf("%w: %w", object.ErrUpload, err))
		}
	}
	if r.BodyBytes < 0 && q.signs("Transfer-Encoding") {
		q.write.Length = -1
	}
	return c.passOn(ctx, r, b, w, q, a)
}

// signedBody makes every check of a client's own write that does not need the body, and returns the body's length.
func signedBody(r *Request, b *route, w *wanted, q *signedRequest) (s3api.Body, error) {
	header, err := r.headerOfWrite(w)
	if err = cmp.Or(w.Err, err); err != nil {
		return s3api.Body{}, err
	}
	if sources := header.Values("X-Amz-Copy-Source"); len(sources) > 0 && w.policy.noParents {
		source, err := s3api.ParseCopySource(sources, func(string) bool { return false })
		if err != nil || w.policy.refusesName(source.Bucket+"/"+source.Name) {
			return s3api.Body{}, s3api.InvalidArgument("Invalid copy source object key", "x-amz-copy-source", sources[0])
		}
	}
	body, err := s3api.ParseBody(r.BodyBytes, q.Hash, header.Values("X-Amz-Decoded-Content-Length"))
	switch {
	case err != nil:
	case body.IsEncoded && w.Kind == s3api.DeleteObjects:
		err = s3api.ErrNotImplemented
	case r.Method == http.MethodPut:
		err = b.checkSize(body.Length)
	}
	return body, err
}

// passOn sends a client's own request to S3, and passes the answer on. Nothing is cached: what a list shows may depend
// on the client's rights.
func (c *Core) passOn(ctx context.Context, r *Request, b *route, w *wanted, q *signedRequest, a *Answer) error {
	a.context.withoutLimit()
	a.addCORSOfWrite(ctx, r, b)
	if err := refuseCustomerKeys(r.Header); err != nil {
		return err
	}
	if c.audit != nil && (isWrite(r.Method) || b.AuditReads) {
		a.audited = &audited{action: w.Right.Action, name: w.Right.Name, who: new(auth.Identity)}
		if w.Name == "" {
			a.audited.names = q.write.Changes
		}
	}
	a.key = w.key(b)
	q.write.Header = append(q.write.Header, q.via)
	if err := c.send(ctx, r, b, &q.write, a); err != nil {
		return c.refusedClient(r, b, w, a, err)
	}
	if a.audited != nil { // S3 has verified the signature
		a.audited.who = q.Identity()
	}
	return nil
}
