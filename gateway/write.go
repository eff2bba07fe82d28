package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Writer sends requests that change buckets to S3. It must be safe for concurrent use.
type Writer interface {
	// Write returns when no later read through any node can return the former content, or with Pending set.
	// Errors are those of the package object, and errors from reading the body.
	Write(ctx context.Context, w *object.Write) (*object.Written, error)
}

var (
	incomplete   = &s3api.Error{Status: 400, Code: "IncompleteBody", Message: "The request body terminated unexpectedly"}
	wrongTrailer = &s3api.Error{Status: 400, Code: "MalformedTrailerError", Message: "The request contained trailing data that was not well-formed or did not conform to our published schema."}
)

// answerWrite authorises a request that S3 answers, sends it, and passes S3's answer on. The body is read after every
// check that does not need it.
func (c *Core) answerWrite(ctx context.Context, r *Request, b *route, w *wanted, a *Answer) error {
	a.context.withoutLimit()
	if err := c.admitWrite(ctx, r, b, w, a); err != nil {
		return err
	}
	if !b.forwards(r.Method, w.Kind) {
		return b.refusal(ctx, w.Kind)
	}
	a.key = w.key(b)
	write, err := c.writeOf(ctx, r, b, w, a)
	if err != nil {
		return err
	}
	if r.BodyBytes != 0 {
		end, err := c.beginUpload(b)
		if err != nil {
			return err
		}
		defer end()
	}
	if err := c.readPayload(ctx, r, b, write, a); err != nil {
		return err
	}
	if w.Kind == s3api.DeleteObjects {
		free, err := c.readDeletes(ctx, w.policy, write)
		defer free()
		if err != nil {
			return c.bodyFailed(r, a, err)
		}
		if err := c.admitDeletes(ctx, r, b, write, a); err != nil {
			return err
		}
	}
	return c.send(ctx, r, b, write, a)
}

// admitWrite asks the bucket's guard for each right that the operation needs. It returns a fault in the request only
// to clients that may send it.
func (c *Core) admitWrite(ctx context.Context, r *Request, b *route, w *wanted, a *Answer) error {
	who, err := c.enter(ctx, r, b, w, a)
	if err != nil {
		return err
	}
	for _, action := range w.Also {
		if err := c.authorizeRight(ctx, r, b, s3api.Right{Action: action, Name: w.Right.Name}, a); err != nil {
			return err
		}
	}
	if c.audit != nil && (w.Right.Action.Changes() || b.AuditReads) {
		a.audited = &audited{action: w.Right.Action, name: w.Right.Name, who: who}
	}
	return w.Err
}

// writeOf encodes the request for S3 from the operation, without its body.
func (c *Core) writeOf(ctx context.Context, r *Request, b *route, w *wanted, a *Answer) (*object.Write, error) {
	header, err := r.headerOfWrite(w)
	if err != nil {
		return nil, err
	}
	write := &object.Write{Key: a.key, Method: r.Method, Query: w.Query, Header: fieldsForS3(header, b.Guard.TokenPlaces().Headers)}
	if w.Changes {
		write.Changes = []string{w.Name}
	}
	if values := header.Values("X-Amz-Copy-Source"); len(values) > 0 {
		write.Source, err = c.copySource(ctx, r, w.policy, values, a)
	}
	return write, err
}

// readPayload sets the body of a write.
func (c *Core) readPayload(ctx context.Context, r *Request, b *route, w *object.Write, a *Answer) error {
	if !isWrite(r.Method) {
		w.Hash = auth.EmptyPayload
		return nil
	}
	p, err := b.Guard.Payload(ctx, &a.asked, r.body(), r.BodyBytes)
	if err != nil {
		return c.bodyFailed(r, a, err)
	}
	if r.Method == http.MethodPut {
		if err := b.checkSize(p.Length); err != nil {
			return err
		}
	}
	w.Length, w.Hash, w.Trailer, w.TrailerValue = p.Length, p.Hash, p.Trailer, p.TrailerValue
	w.Body = a.charges.chargeBody(a.started, p.Body, p.Length)
	if p.Length == 0 { // nobody else would read the body, and see whether it is really empty
		if _, err := io.Copy(io.Discard, p.Body); err != nil {
			return c.bodyFailed(r, a, fmt.Errorf("%w: %w", object.ErrUpload, err))
		}
		w.Body = strings.NewReader("")
	}
	return nil
}

// bodyProblems are the answers to malformed bodies; the first match applies.
var bodyProblems = []struct{ is, answer error }{
	{auth.ErrLength, s3api.ErrWrongLength},
	{auth.ErrTrailer, wrongTrailer},
	{auth.ErrBody, incomplete},
	{object.ErrUpload, incomplete},
}

// bodyFailed returns the error for the client if its body is at fault, and err otherwise.
func (c *Core) bodyFailed(r *Request, a *Answer, err error) error {
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return c.deny(a, r, denied, a.audited.entry(a))
	}
	if slow := c.slowUpload(err); slow != nil {
		return slow
	}
	if _, ok := errors.AsType[*s3api.Error](err); ok {
		return err
	}
	if errors.Is(err, auth.ErrChecksum) {
		p := &s3api.Error{Status: 400, Code: "InvalidRequest", Message: "Value for " + r.first("X-Amz-Trailer") + " trailing header is invalid."}
		return fmt.Errorf("%w (%w)", p, err)
	}
	for _, row := range bodyProblems {
		if errors.Is(err, row.is) {
			return fmt.Errorf("%w (%w)", row.answer, err)
		}
	}
	return err
}
