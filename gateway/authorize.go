package gateway

import (
	"context"
	"errors"
	"net/netip"

	"rookery/internal/audit"
	"rookery/internal/auth"
	"rookery/internal/s3api"
)

// authorize calls the bucket's guard. A refused client gets the same answer for every object, so
// it cannot learn which objects exist.
func (c *Core) authorize(ctx context.Context, r *Request, b *route, w *wanted, a *Answer) (*auth.Identity, error) {
	a.asked = r.authRequest(b, w.Right.Action, w.Right.Name)
	a.asked.NamesFollow, a.asked.Form = w.Kind == s3api.DeleteObjects, w.form
	who, err := b.Guard.Authorize(ctx, &a.asked)
	if err == nil && w.Right.Action == auth.List && !b.AnonymousLists && who.Anonymous() {
		err = &auth.Denied{Reason: auth.NoCredentials}
	}
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		refusal := c.deny(a, r, denied, w.entry(b))
		if p := challenge(denied, b.Bucket); b.BearerChallenge && p != nil {
			return nil, p
		}
		return nil, refusal
	}
	if b.AuditReads && c.audit != nil && err == nil {
		a.audited = &audited{action: w.Right.Action, name: w.Right.Name, who: who}
	}
	return who, err
}

// authorizeRight asks the guard for a further right of a request that it has allowed.
func (c *Core) authorizeRight(ctx context.Context, r *Request, b *route, right s3api.Right, a *Answer) error {
	_, err := c.authorize(ctx, r, b, &wanted{Operation: s3api.Operation{Right: right}}, a)
	return err
}

// deny counts and records a guard's refusal, and returns the error for the client.
func (c *Core) deny(a *Answer, r *Request, denied *auth.Denied, e audit.Entry) error {
	a.bucket.denied(denied.Reason)
	a.private = true // other clients may be allowed
	e.Reason = denied.Reason
	if denied.Who != nil {
		e.Scheme, e.Issuer, e.Subject = denied.Who.Scheme, denied.Who.Issuer, denied.Who.Subject
	}
	c.recordDenied(a, r, e)
	return refusalOf(denied, a.started)
}

// authRequest returns the request in the form that guards check.
func (r *Request) authRequest(b *route, action auth.Action, name string) auth.Request {
	return auth.Request{
		Method: r.Method, Target: r.Target, Host: r.Host, Header: r.Header, Remote: r.client, Secure: r.Secure,
		Bucket: b.Bucket, Action: action, Name: name, PlusIsSpace: r.plusIsSpace,
	}
}

// admit checks the client's address and its request rate, before the target matters.
func (c *Core) admit(ctx context.Context, p *policy, r *Request, a *Answer) error {
	a.asked.Remote, a.private = r.client, p.addresses != nil
	if p.addresses.Allow(ctx, &a.asked, nil) != nil {
		return c.deny(a, r, &auth.Denied{Reason: auth.WrongAddress}, audit.Entry{Path: a.resource})
	}
	a.charges.node, a.charges.from = p.limiter, r.client
	return c.tooMany("", p.limiter.Arrive(a.started, r.client))
}

// enter calls the bucket's guard, and then counts the request against the limits of the identity
// that the guard found.
func (c *Core) enter(ctx context.Context, r *Request, b *route, w *wanted, a *Answer) (*auth.Identity, error) {
	who, err := c.authorize(ctx, r, b, w, a)
	if err != nil {
		return nil, err
	}
	a.notePermission(b, &a.asked, who)
	return who, c.countIdentity(a, who)
}

// addressOf parses the remote address of a connection; it returns the zero Addr if there is
// none.
func addressOf(remote string) netip.Addr {
	p, _ := netip.ParseAddrPort(remote)
	return plainAddress(p.Addr())
}
