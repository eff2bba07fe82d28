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
)

// Writer sends requests that change buckets to S3. It must be safe for concurrent use.
type Writer interface {
	// Write returns when no later read through any node can return the former content, or with Pending set.
	// Errors are those of the package object, and errors from reading the body.
	Write(ctx context.Context, w *object.Write) (*object.Written, error)
}

var (
	bucketExists = &problem{status: 409, code: "BucketAlreadyOwnedByYou", message: "Your previous request to create the named bucket succeeded and you already own it."}
	lengthNeeded = &problem{status: 411, code: "MissingContentLength", message: "You must provide the Content-Length HTTP header."}
	incomplete   = &problem{status: 400, code: "IncompleteBody", message: "The request body terminated unexpectedly"}
	wrongLength  = &problem{status: 400, code: "IncompleteBody", message: "You did not provide the number of bytes specified by the Content-Length HTTP header"}
	wrongTrailer = &problem{status: 400, code: "MalformedTrailerError", message: "The request contained trailing data that was not well-formed or did not conform to our published schema."}
	malformedXML = &problem{status: 400, code: "MalformedXML", message: "The XML you provided was not well-formed or did not validate against our published schema"}
)

// answerWrite authorises a request that S3 answers, sends it, and passes S3's answer on.
func (c *Core) answerWrite(ctx context.Context, r *Request, b *route, w *wanted, query string, a *Answer) error {
	a.context.withoutLimit()
	operation, unsupported := b.forwarded(r.Method, w)
	w.many = operation.many
	if err := c.admitWrite(ctx, r, b, w, operation.action, a); err != nil {
		return err
	}
	name := w.query.Key.Name
	if unsupported != nil {
		return unsupported
	}
	if err := r.checkWrite(name); err != nil {
		return err
	}
	fields, err := fieldsForS3(r.Header)
	if err != nil {
		return err
	}
	a.key = object.Key{Bucket: b.Bucket, Name: name, Version: w.version}
	write := &object.Write{Key: a.key, Method: r.Method, Query: queryForS3(query), Header: fields}
	if operation.changes {
		write.Changes = []string{name}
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
	if operation.many {
		if err := c.admitDeletes(ctx, r, b, write, a); err != nil {
			return err
		}
	}
	if write.Source, err = c.copySource(ctx, r, a); err != nil {
		return err
	}
	return c.send(ctx, r, b, write, a)
}

// admitWrite asks the bucket's guard, and returns an error in the request only to clients that may send it.
func (c *Core) admitWrite(ctx context.Context, r *Request, b *route, w *wanted, action auth.Action, a *Answer) error {
	w.action, w.name = action, w.query.Key.Name
	if action == auth.List {
		w.name = w.list.prefix
	}
	who, err := c.enter(ctx, r, b, w, a)
	if err != nil {
		return err
	}
	if c.audit != nil && (action.Changes() || b.AuditReads) {
		a.audited = &audited{action: action, name: w.name, who: who}
	}
	switch {
	case w.err != nil && !isValueError(w.err): // S3 gets the values, and may accept an empty versionId
		return w.err
	case w.query.Key.Name == "": // S3 might use another prefix than the guard if there are two
		return w.list.err
	}
	return nil
}

// checkWrite refuses requests that S3 would refuse, or whose header cannot be passed on.
func (r *Request) checkWrite(name string) error {
	switch {
	case len(name) > object.MaxNameBytes:
		return keyTooLong
	case r.BodyBytes < 0 && r.first("X-Amz-Decoded-Content-Length") == "":
		return lengthNeeded
	}
	return r.refuseHeaders()
}

// readPayload sets the body of a write.
func (c *Core) readPayload(ctx context.Context, r *Request, b *route, w *object.Write, a *Answer) error {
	if r.BodyBytes == 0 {
		w.Hash = auth.EmptyPayload
		if hash := r.first("X-Amz-Content-Sha256"); len(hash) == len(auth.EmptyPayload) {
			w.Hash = hash // S3 refuses it if it is not that of an empty body
		}
		return nil
	}
	p, err := b.Guard.Payload(ctx, &a.asked, r.Body, r.BodyBytes)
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
	if p.Length == 0 { // the signatures in an encoded body without content have to be verified too
		if _, err := io.Copy(io.Discard, p.Body); err != nil {
			return c.bodyFailed(r, a, err)
		}
		w.Body = strings.NewReader("")
	}
	return nil
}

// bodyProblems are the answers to malformed bodies; the first match applies.
var bodyProblems = []struct {
	is error
	p  *problem
}{
	{auth.ErrLength, wrongLength},
	{auth.ErrDecodedLength, lengthNeeded},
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
	if errors.Is(err, auth.ErrChecksum) {
		p := &problem{status: 400, code: "InvalidRequest", message: "Value for " + r.first("X-Amz-Trailer") + " trailing header is invalid."}
		return fmt.Errorf("%w (%w)", p, err)
	}
	for _, row := range bodyProblems {
		if errors.Is(err, row.is) {
			return fmt.Errorf("%w (%w)", row.p, err)
		}
	}
	return err
}
