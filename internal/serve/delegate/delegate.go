package delegate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/upload"
)

// New returns the middleware of a route; nil if it has no S3Access. Its handler takes the place of the rest of the
// chain, and calls the read handler itself.
func New(r *serve.Route, sender *upload.Sender) serve.Middleware {
	if r.S3Access == nil {
		return nil
	}
	return func(serve.Handler) serve.Handler {
		hop := "rookery-" + serve.RandomID()
		return &handler{
			access: r.S3Access, sender: sender, hop: hop,
			granted: newPermissions(), personal: newPersonalHeaders(), misses: newMisses(),
		}
	}
}

type handler struct {
	access   *serve.S3Access
	sender   *upload.Sender
	granted  *permissions
	personal *personalHeaders
	misses   *misses
	v2       proofOfV2
	hop      string // this route's name in Via
}

// signedRequest is a request that S3 verifies.
type signedRequest struct {
	*sigv4.ForS3
	write object.Write // what S3 gets
	via   object.Field // is added to it
}

var (
	loopDetected = &s3api.Error{
		Status: 508, Code: "LoopDetected",
		Message: "The bucket's S3 endpoint leads back to this node. Give s3.endpoint an address that leads to S3.",
	}
	unknownParameter = &s3api.Error{
		Status: 501, Code: "NotImplemented",
		Message: "A query string parameter is not known to the cache.",
	}
)

var errRenamed = errors.New("a handler has changed the key, but S3 decides about the one that the client signed")

func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	if x.IsRenamed() {
		return errRenamed
	}
	if x.Op.Kind.IsForS3() && !serve.IsWrite(x.Request.Method) {
		x.Op.Right = upload.ReadRight(&x.Op)
	}
	q, err := h.parse(x)
	if err == nil {
		err = h.check(ctx, x, q)
	}
	if err != nil {
		return err
	}
	switch {
	case serve.IsWrite(x.Request.Method):
		return h.writeSigned(ctx, x, q)
	case x.Op.Kind == s3api.GetObject && h.hasUnknown(x, q): // S3 might allow another operation than a read
		return unknownParameter
	case x.Op.Kind == s3api.GetObject, x.Op.Kind == s3api.HeadBucket:
		return h.readPermitted(ctx, x, q)
	case x.Request.Method == http.MethodHead && x.Op.Name != "":
		return s3api.ErrGetOnly
	case x.RefusesName(x.Op.List.Prefix):
		return s3api.ErrInvalidURI
	}
	return h.passOn(ctx, x, q)
}

// check refuses a request that S3 must not get, whatever its operation.
func (h *handler) check(ctx context.Context, x *serve.Exchange, q *signedRequest) error {
	err := x.Access().CheckNames()
	if err == nil {
		err = checkCustomerKey(x, q)
	}
	if err == nil {
		err = h.checkAddress(ctx, x, q)
	}
	if err == nil && q.IsV2 {
		err = h.checkV2(ctx, x, q)
	}
	return err
}

// hasUnknown reports whether a read has a parameter that is neither S3's nor a variant's. An object with a customer key
// has no variants, because the node would store them.
func (h *handler) hasUnknown(x *serve.Exchange, q *signedRequest) bool {
	if q.IsV2 { // its parser accepts only S3's parameters
		return false
	}
	if !x.Op.HasUnknown || h.access.Ignores == nil || q.write.Signed.HasCustomerKey {
		return x.Op.HasUnknown
	}
	for p := range s3api.Parameters(x.Target.Query) {
		if !s3api.IsOfRead(p.Name) && !h.access.Ignores(p.Name) {
			return true
		}
	}
	return false
}

// parse parses a request that S3 will verify. It refuses requests that are not signed.
func (h *handler) parse(x *serve.Exchange) (*signedRequest, error) {
	b, t := x.Bucket, &x.Target
	request := x.Request.ForGuard(b, x.Op.Right)
	x.Private = x.Private || h.access.Addresses != nil || h.access.Certificate != nil
	var signed *sigv4.ForS3
	err := h.access.Addresses.Allow(context.Background(), &request, nil)
	if err == nil && h.access.Certificate != nil {
		err = h.access.Certificate.Allow(context.Background(), &request, nil)
	}
	if err == nil {
		signed, err = sigv4.ReadForS3(&request)
	}
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, x.Access().Deny(denied)
	}
	if err != nil {
		return nil, err
	}
	x.Private = x.Private || signed.Presigned
	q := &signedRequest{ForS3: signed}
	if q.via, err = q.hopField(&x.Request, h.hop); err != nil {
		return nil, err
	}
	path, query := t.Unambiguous(b.PlusIsSpace)
	q.write = object.Write{Key: x.Key(), Method: x.Request.Method, Query: query}
	q.write.Signed = &object.Signed{Host: t.Host, Path: path, AnyBucket: h.access.OtherBuckets}
	q.write.Header, err = q.fields(x.Request.Header, serve.IsWrite(x.Request.Method))
	if q.IsV2 {
		q.addContentFields(x.Op.Settings)
	}
	q.write.Signed.HasCustomerKey = hasCustomerKey(&q.write)
	q.write.Signed.IsUncached = q.IsV2 || q.write.Signed.HasCustomerKey
	return q, err
}

// hopField returns the field that names this node to S3, and an error if the request has passed this node before. It
// is Via, or CDN-Loop (RFC 8586) if the client has signed Via.
func (q *signedRequest) hopField(r *serve.Request, hop string) (object.Field, error) {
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
func refusedClient(x *serve.Exchange, err error) error {
	refused, ok := errors.AsType[*object.OriginError](err)
	if !ok || refused.Status < 400 || refused.Status >= 500 && refused.Status != http.StatusNotImplemented {
		return err
	}
	if refused.Status == http.StatusForbidden || refused.Status == http.StatusUnauthorized {
		_ = x.Access().Deny(&auth.Denied{Reason: sigv4.RefusedByS3}) // the client gets S3's error instead
	}
	p := *s3api.ErrorOfOrigin(refused)
	if refused.Code != "" {
		p.Code, p.Message, p.DetailsXML = refused.Code, refused.Message, refused.Details
	}
	return fmt.Errorf("%w (%w)", &p, err)
}
