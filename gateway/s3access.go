package gateway

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// S3Access lets S3 decide who may do what in a bucket. Clients sign for S3, with credentials whose secrets the node
// does not have, and S3 gets their own requests.
type S3Access struct {
	// Hosts are the names of S3's endpoint, in lower case and without a port. Clients sign for one of them, or for
	// <bucket>.<host>.
	Hosts []string
	// Remember is how long S3's permission counts for the identical request. 0: S3 is asked each time.
	Remember time.Duration
	// Addresses checks the client's address before S3 is asked; nil allows all.
	Addresses *auth.Addresses
	// Permit sends a client's own GET or HEAD to S3, which verifies it. Errors are those of Reader.
	Permit func(ctx context.Context, w *object.Write) (*object.Permission, error)
}

// isSignedFor reports whether the host and the path of a request mean the same object at S3 as for the node. name is ""
// for the bucket itself.
func (s *S3Access) isSignedFor(t *s3api.Target, bucket, name string) bool {
	host := t.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.ToLower(host)
	return slices.ContainsFunc(s.Hosts, func(endpoint string) bool {
		switch host {
		case endpoint:
			return t.Path == "/"+bucket+"/"+name || name == "" && t.Path == "/"+bucket || t.Path == "/" && bucket == object.Every
		case bucket + "." + endpoint:
			return t.Path == "/"+name
		}
		return false
	})
}

// isOfS3 reports whether a request for no bucket asks S3 for all of them.
func (e *everyBucket) isOfS3(t *s3api.Target) bool {
	return e != nil && e.S3Access != nil && e.S3Access.isSignedFor(t, object.Every, "")
}

// signedRequest is a request that S3 verifies.
type signedRequest struct {
	*auth.ForS3
	write object.Write // what S3 gets
	via   object.Field // is added to it
}

var (
	loopDetected     = &s3api.Error{Status: 508, Code: "LoopDetected", Message: "The bucket's S3 endpoint leads back to this node. Give s3.endpoint an address that leads to S3."}
	unknownParameter = &s3api.Error{Status: 501, Code: "NotImplemented", Message: "A query string parameter is not known to the cache."}
)

// answerSigned answers a request for a bucket with S3Access.
func (c *Core) answerSigned(ctx context.Context, r *Request, b *route, w *wanted, t *s3api.Target, a *Answer) error {
	if w.Kind.IsForS3() && !isWrite(r.Method) {
		w.Right = s3api.Right{Action: auth.Read, Name: w.Name}
		if w.Name == "" {
			w.Right = s3api.Right{Action: auth.List, Name: w.List.Prefix}
		}
	}
	q, err := c.readSigned(r, b, w, t, a)
	if err != nil {
		return err
	}
	switch {
	case isWrite(r.Method):
		return c.writeSigned(ctx, r, b, w, q, a)
	case w.Kind == s3api.GetObject && w.HasUnknown: // S3 might allow another operation than to read the object
		return unknownParameter
	case w.Kind == s3api.GetObject, w.Kind == s3api.HeadBucket:
		return c.readPermitted(ctx, r, b, w, q, a)
	case r.Method == http.MethodHead && w.Name != "":
		return s3api.ErrGetOnly
	case w.policy.refusesName(w.List.Prefix):
		return s3api.ErrInvalidURI
	}
	return c.passOn(ctx, r, b, w, q, a)
}

// readSigned parses a request that S3 will verify. It refuses requests that are not signed for the bucket's S3.
func (c *Core) readSigned(r *Request, b *route, w *wanted, t *s3api.Target, a *Answer) (*signedRequest, error) {
	a.asked = r.authRequest(b, w.Right.Action, w.Right.Name)
	a.private = a.private || b.S3Access.Addresses != nil
	var signed *auth.ForS3
	err := b.S3Access.Addresses.Allow(context.Background(), &a.asked, nil)
	if err == nil {
		signed, err = auth.ReadForS3(&a.asked)
	}
	if err == nil && !b.S3Access.isSignedFor(t, b.Bucket, t.Path[len(t.Path)-len(w.Name):]) {
		err = &auth.Denied{Reason: auth.OtherEndpoint}
	}
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, c.deny(a, r, denied, w.entry(b))
	}
	if err != nil {
		return nil, err
	}
	a.private = a.private || signed.Presigned
	q := &signedRequest{ForS3: signed}
	if q.via, err = q.hopField(r, b.hop); err != nil {
		return nil, err
	}
	path, query := t.Unambiguous(b.PlusIsSpace)
	q.write = object.Write{Key: w.key(b), Method: r.Method, Query: query, Signed: &object.Signed{Host: t.Host, Path: path}}
	q.write.Header, err = q.fields(r.Header, isWrite(r.Method))
	return q, err
}

// hopField returns the field that names this node to S3, and an error if the request has passed this node before. It
// is Via, or CDN-Loop (RFC 8586) if the client has signed Via.
func (q *signedRequest) hopField(r *Request, hop string) (object.Field, error) {
	name, own := "Via", "1.1 "+hop
	if q.signs(name) {
		name, own = "Cdn-Loop", hop
	}
	before := r.Header.Values(name)
	if q.signs(name) || strings.Contains(strings.Join(before, ","), hop) {
		return object.Field{}, loopDetected
	}
	return object.Field{Name: name, Value: strings.Join(append(slices.Clone(before), own), ", ")}, nil
}

// refusedClient returns the error for a request that S3 has refused or not answered. The client gets S3's own words,
// since they are about its own credentials.
func (c *Core) refusedClient(r *Request, b *route, w *wanted, a *Answer, err error) error {
	refused, ok := errors.AsType[*object.OriginError](err)
	if !ok || refused.Status < 400 || refused.Status >= 500 && refused.Status != http.StatusNotImplemented {
		return err
	}
	if refused.Status == http.StatusForbidden || refused.Status == http.StatusUnauthorized {
		_ = c.deny(a, r, &auth.Denied{Reason: auth.RefusedByS3}, w.entry(b)) // S3 has given the answer
	}
	p := *s3api.ErrorOfOrigin(refused)
	if refused.Code != "" {
		p.Code, p.Message, p.DetailsXML = refused.Code, refused.Message, refused.Details
	}
	return fmt.Errorf("%w (%w)", &p, err)
}
