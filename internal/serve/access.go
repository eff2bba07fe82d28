package serve

import (
	"cmp"
	"context"
	"errors"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/s3api"
)

// Access decides what the client of one request may do, and records its refusals. It owns the grant, without which
// Objects reads nothing for the client. It marks the response with the credentials on which a decision depends.
type Access struct {
	*facts
	response  *Response
	limits    *Limits
	hooks     readHooks
	unchecked *UncheckedReader

	authRequest auth.Request // the last request that the guard authorised or refused
	namesGuard  *auth.Guard  // decides about DeleteObjects and each of its names; nil for other requests
	grant       grant
	isTrial     bool // no client has sent the request, so a refusal is not recorded
}

// readHooks calls Hooks.CheckRead, which takes the whole exchange. A function value would cost each request an
// allocation.
type readHooks interface {
	checkRead(b *Bucket, r *auth.Request, who *auth.Identity) error
}

// grant is the right that a request has been found to have. The zero grant allows nothing.
type grant struct {
	bucket *Bucket
	right  s3api.Right
	Permission
}

// Permission says on which terms a client may read.
type Permission struct {
	Who *auth.Identity
	// Revalidate says that S3 may have another version than the cache.
	Revalidate bool
	// Confirmed is the cached info, if S3's response to this very request has shown that it is current.
	Confirmed *object.Info
	// Check returns an error if the client must not get this result of the node. nil allows all.
	Check func(found *object.Result) error
	// Reader returns what the object is read from in place of the node. It may be nil.
	Reader func(node Reader) Reader
}

func (p *Permission) readerBefore(node Reader) Reader {
	if p.Reader == nil {
		return node
	}
	return p.Reader(node)
}

// errNotAuthorised is the fault of a handler, so the client gets a 500 and the log gets an error.
var errNotAuthorised = errors.New("the request was not authorised for its key")

// covers reports whether the grant allows an operation in a bucket. It derives the right from the names that the node
// will get, because a handler may have changed them and left op.Right as it was.
func (g *grant) covers(b *Bucket, op *s3api.Operation) bool {
	needed := s3api.Right{Action: auth.Buckets}
	switch {
	case op.Kind == s3api.ListObjects:
		needed = s3api.Right{Action: auth.List, Name: op.List.Prefix}
	case op.Name != "":
		needed = s3api.Right{Action: auth.Read, Name: op.Name}
	}
	return g.bucket == b && g.right == needed
}

// isGranted reports whether Authorize or Permit has allowed the present operation in the present bucket.
func (a *Access) isGranted() bool { return a.grant.covers(a.bucket(), a.op) }

// admitAddress checks the client's address, before the target matters.
func (a *Access) admitAddress(ctx context.Context) error {
	addresses := a.policy.addresses
	a.authRequest.Remote, a.response.Private = a.request.client, addresses != nil
	if addresses.Allow(ctx, &a.authRequest, nil) != nil {
		return a.deny(&auth.Denied{Reason: auth.WrongAddress}, audit.Entry{Path: a.event.Path})
	}
	return nil
}

// authorizer is the handler that lets the bucket's guard decide about a read.
type authorizer struct{}

// Serve calls Read after the client is authorised and the whole request is understood.
func (authorizer) Serve(ctx context.Context, x *Exchange) error {
	if x.Op.Kind.IsForS3() { // no handler has passed it on, so Read will refuse it
		x.Op.Right = s3api.Right{Action: auth.Buckets}
		if x.Op.Name != "" {
			x.Op.Right = s3api.Right{Action: auth.Read, Name: x.Op.Name}
		}
	}
	_, err := x.access.Authorize(ctx, nil)
	x.CORS.AddFields(ctx, x, err == nil)
	switch {
	case err != nil:
		return err
	case x.Op.Err != nil:
		return x.Op.Err
	}
	x.facts.setAuthorised()
	if err := x.Request.refuseUnsupported(ctx, x.Bucket); err != nil {
		return err
	}
	return Read(ctx, x)
}

// Authorize calls the bucket's guard for the operation's right, and then counts the request against the limits of the
// identity that the guard found. form has the fields of a browser's upload; nil for other requests.
func (a *Access) Authorize(ctx context.Context, form auth.Form) (*auth.Identity, error) {
	if a.op.Name != "" && a.op.Right.Name != a.op.Name { // a handler has changed only one of them
		return nil, errNotAuthorised
	}
	who, err := a.callGuard(ctx, a.op, form)
	if err != nil {
		return nil, err
	}
	a.event.Who = who
	a.keepPrivateFor(a.bucket(), &a.authRequest, who)
	if err := a.CheckNames(); err != nil {
		return nil, err
	}
	if err := a.limits.countIdentity(who); err != nil {
		return nil, err
	}
	a.grant = grant{bucket: a.bucket(), right: a.op.Right, Permission: Permission{Who: who}}
	return who, nil
}

// AuthorizeAlso calls the guard for a further right of a request that Authorize has allowed. version is that of the
// right's name; "" for none.
func (a *Access) AuthorizeAlso(ctx context.Context, right s3api.Right, version string) error {
	op := *a.op
	op.Right, op.Version = right, version
	if op.Kind == s3api.DeleteObjects { // this is one of its names
		op.Kind = s3api.ChangeObject
	}
	_, err := a.callGuard(ctx, &op, nil)
	return err
}

// callGuard calls the bucket's guard. A refused client gets the same response for every object, so it cannot learn
// which objects exist.
func (a *Access) callGuard(ctx context.Context, op *s3api.Operation, form auth.Form) (*auth.Identity, error) {
	b := a.bucket()
	a.authRequest = a.request.ForGuard(b, op.Right)
	a.authRequest.Operation = op
	a.authRequest.NamesFollow, a.authRequest.Form = op.Kind == s3api.DeleteObjects, form
	if a.authRequest.NamesFollow {
		a.namesGuard = b.Guard.OnBehalfOf(new(a.authRequest)) // it verifies the credentials once for all names
	}
	who, err := cmp.Or(a.namesGuard, b.Guard).Authorize(ctx, &a.authRequest)
	if err == nil {
		err = a.admitOperation(ctx, b, op, who)
	}
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, a.denyOrChallenge(denied, op)
	}
	if err == nil {
		a.auditRead(op.Right, who)
	}
	return who, err
}

// Identify verifies the client's credentials, and refuses it if no name would help. It authorises nothing.
func (a *Access) Identify(ctx context.Context) (*auth.Identity, error) {
	b := a.bucket()
	a.authRequest = a.request.ForGuard(b, a.op.Right)
	a.authRequest.NamesFollow = true
	who, err := b.Guard.Authorize(ctx, &a.authRequest)
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, a.denyOrChallenge(denied, a.op)
	}
	if err == nil {
		a.event.Who = who
		a.keepPrivateFor(b, &a.authRequest, who)
	}
	return who, err
}

// Permit is Authorize for a read that S3 has allowed. It fails for a bucket without S3Access.
func (a *Access) Permit(p Permission) error {
	if a.bucket().S3Access == nil {
		return errNotAuthorised
	}
	a.setAuthorised()
	a.event.Who = p.Who
	a.auditRead(a.op.Right, p.Who)
	if err := a.limits.countIdentity(p.Who); err != nil {
		return err
	}
	a.grant = grant{bucket: a.bucket(), right: a.op.Right, Permission: p}
	if p.Confirmed != nil && a.revalidator.covers(a.key()) {
		a.revalidator.accept(a.key(), p.Confirmed)
	}
	return nil
}

// checkResult returns an error if the authorised client must not get this result of the node.
func (a *Access) checkResult(ctx context.Context, found *object.Result) error {
	if a.grant.Check != nil {
		if err := a.grant.Check(found); err != nil {
			return err
		}
	}
	return a.checkReadOfFile(ctx, &found.Info)
}

// Identity returns the client that has been authorised; nil before that.
func (a *Access) Identity() *auth.Identity { return a.grant.Who }

// HoldsLink reports whether the authorised client's credential is a signed or presigned URL.
func (a *Access) HoldsLink() bool { return auth.IsLink(a.request.Target, a.client()) }

// client is Identity, but anonymous for a request that S3 has yet to verify.
func (a *Access) client() *auth.Identity {
	if a.grant.Who == nil {
		return new(auth.Identity)
	}
	return a.grant.Who
}

// Payload returns the body of an authorised write, which fails to read if it does not match the request's signature.
func (a *Access) Payload(ctx context.Context) (*auth.Payload, error) {
	return a.bucket().Guard.Payload(ctx, &a.authRequest, a.request.body(), a.request.BodyBytes)
}

// Delegate returns a function that passes the credentials in the request's query on to other queries for the same
// object; nil if it has none. See auth.Guard.Delegate.
func (a *Access) Delegate() (auth.Delegate, error) {
	if !a.isGranted() {
		return nil, errNotAuthorised
	}
	r := a.request.ForGuard(a.bucket(), a.grant.right)
	delegate, err := a.bucket().Guard.Delegate(&r, a.client())
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, a.Deny(denied)
	}
	return delegate, err
}

// keepPrivateFor marks the response private unless its permission depends on the Authorization header at
// most. Shared caches take account of that header and of no other credentials. The identity is nil
// for a refused request.
func (a *Access) keepPrivateFor(b *Bucket, r *auth.Request, who *auth.Identity) {
	a.response.Private = a.response.Private || !b.Guard.OnAuthorizationAlone(r, who) && !a.hasOpenSource(b, r, who)
}

// VaryOnKeys is for a response whose bytes depend on a SigV4 key. It adds Authorization to Vary if the bucket accepts
// such keys.
func (a *Access) VaryOnKeys() {
	if a.bucket().Guard.AcceptsKeys() {
		a.response.Vary("Authorization")
	}
}

// VaryOnClaims is for a response whose bytes depend on the client's claims, or would if it had any. It adds each field
// to Vary in which the bucket accepts a token or a certificate.
func (a *Access) VaryOnClaims() {
	for name := range a.bucket().Guard.ClaimFields {
		a.response.Vary(name)
	}
}
