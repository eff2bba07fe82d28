package hooks

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks/expr"
	"rookery/internal/serve/upload"
)

// Middleware applies the request hooks to the requests that change nothing. Writes get to CheckWrite.
func (h *Hooks) Middleware(next serve.Handler) serve.Handler {
	if h.effects == 0 {
		return next
	}
	return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
		if serve.IsWrite(x.Request.Method) {
			return next.Serve(ctx, x)
		}
		d, err := h.decideRead(ctx, x)
		switch {
		case err != nil:
			x.CORS.AddFields(ctx, x, false)
			return err
		case d.is(redirect):
			x.CORS.AddFields(ctx, x, false)
			x.Respond(d.hook.status, "",
				object.Field{Name: "Location", Value: d.target}, object.Field{Name: "Content-Length", Value: "0"})
			return nil
		case d.is(rewrite):
			rename(x, d.target)
		case d.is(fallback):
			return h.serveWithFallback(ctx, x, next, d)
		}
		return next.Serve(ctx, x)
	})
}

// decideRead identifies the client if a hook may apply, and then evaluates the hooks. It returns the error for a
// request that is denied.
func (h *Hooks) decideRead(ctx context.Context, x *serve.Exchange) (d decision, err error) {
	right := rightOf(&x.Op)
	page := right.Name // differs from the name as sent for an index document
	if x.IsPage && x.Op.Name != "" {
		right.Name = x.RequestedName()
	}
	if err := h.checkName(right.Name); err != nil {
		return d, err
	}
	effects, err := h.effectsFor(ctx, x, right.Name)
	if err != nil {
		return d, err
	}
	mayApply := h.mark(x, right.Name, effects)
	if mayDenyPage := isOther(page, right.Name) && h.markDeny(x, page); !mayApply && !mayDenyPage {
		return d, nil
	}
	var who *auth.Identity
	if x.Bucket.S3Access == nil {
		if who, err = x.Access().Identify(ctx); err != nil {
			return d, err
		}
	}
	if who != nil && who.Bearer() { // the signature covers the name
		effects &= deny | transform
	}
	in := newInput(x, right.Action, right.Name)
	defer release(in)
	in.Claims = claimsOf(who)
	if d, err = h.decide(in, effects); err == nil {
		err = h.checkPage(in, &d, page, who)
	}
	if d.is(fallback) && x.IsSignedForAWS() { // an S3 client would take it for the object
		d = decision{}
	}
	return d, refusal(x, err, right)
}

// checkPage counts a decision, and returns an *auth.Denied if it denies the request, or a hook denies the page or
// the result of a rewrite.
func (h *Hooks) checkPage(in *expr.Input, d *decision, page string, who *auth.Identity) error {
	if d.hook != nil && !d.is(fallback) {
		d.hook.applied.Inc()
	}
	switch {
	case d.is(deny):
		return d.hook.denial(in.Action, who)
	case d.is(rewrite):
		return h.checkRewritten(d.target, who)
	case d.is(redirect), !isOther(page, in.Key):
		return nil
	}
	in.Key = page
	return h.check(in, who)
}

// isOther reports whether a store may read another object for a page than the one with the name as sent.
func isOther(page, sent string) bool { return page != sent || serve.ShortestName(page) != page }

// refusal records an *auth.Denied and returns the client's error for it. Other errors stay as they are.
func refusal(x *serve.Exchange, err error, right s3api.Right) error {
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return x.Access().DenyRight(denied, right)
	}
	return err
}

// rightOf returns the action and the key that hooks see of a request that changes nothing.
func rightOf(op *s3api.Operation) s3api.Right {
	if op.Kind.IsForS3() && op.Kind != s3api.ListParts {
		return upload.ReadRight(op)
	}
	return op.Right
}

// effectsFor is effectsOn, less the effects that a verified AWS signature turns off.
func (h *Hooks) effectsFor(ctx context.Context, x *serve.Exchange, name string) (effect, error) {
	effects := h.effectsOn(x, name)
	if !h.hasCandidate(name, effects&(rewrite|redirect|fallback)) {
		return effects, nil
	}
	x.Access().VaryOnKeys()
	if x.Bucket.S3Access == nil { // otherwise S3 verifies each request
		if !x.IsSignedForAWS() {
			return effects, nil
		}
		if who, err := x.Access().Identify(ctx); err != nil || !who.SignsQuery() {
			return effects, err
		}
	}
	// S3 clients expect exactly the object that they name. A shared cache must not give it to the others.
	if h.mark(x, name, effects&(rewrite|redirect)) {
		x.ForcePrivate()
	}
	return effects & (deny | transform), nil
}

func (h *Hooks) hasCandidate(name string, effects effect) bool {
	for range h.candidates(name, effects, false) {
		return true
	}
	return false
}

// effectsOn returns the effects that hooks can have on a request that changes nothing.
func (h *Hooks) effectsOn(x *serve.Exchange, name string) effect {
	if h.hidden.Has(name) { // no hook leads away from the one that hides it
		if x.Op.Kind == s3api.GetObject {
			return deny | transform
		}
		return deny
	}
	op, effects := &x.Op, deny
	switch op.Kind {
	case s3api.GetObject:
		effects |= rewrite | redirect | fallback | transform
	case s3api.ListObjects, s3api.HeadBucket:
		if !s3api.IsAPIQuery(s3api.ListObjects, x.Target.Query) { // a browser asks for the root
			effects |= redirect
		}
	}
	return effects
}

// rename makes the request a read of another object, which the guard then decides about.
func rename(x *serve.Exchange, name string) { x.Op.Name, x.Op.Right.Name = name, name }

// serveWithFallback answers with the decision's target if the client may read the object and S3 does not have it.
func (h *Hooks) serveWithFallback(ctx context.Context, x *serve.Exchange, next serve.Handler, d decision) error {
	fields := len(x.ExtraHeader)
	err := next.Serve(ctx, x)
	if !isMissing(err) || x.Op.Version != "" || x.Op.Name == d.target || h.isFolder(ctx, x) {
		return err
	}
	right := s3api.Right{Action: auth.Read, Name: d.target}
	request := x.Request.ForGuard(x.Bucket, right)
	if err := h.CheckRead(x, &request, x.Access().Identity()); err != nil {
		return refusal(x, err, right)
	}
	d.hook.applied.Inc()
	x.ExtraHeader = x.ExtraHeader[:fields]
	x.Objects().ForgetRead()
	rename(x, d.target)
	return next.Serve(ctx, x)
}

// isMissing reports whether S3 has no such object. It answers 403 instead of 404 if the node may not list the bucket.
// Refusals of the node itself are other errors.
func isMissing(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusForbidden)
}

// isFolder reports whether the missing object is a folder with an index document, to which the website redirects.
func (h *Hooks) isFolder(ctx context.Context, x *serve.Exchange) bool {
	if !x.IsPage || h.index == "" || x.IsRenamed() {
		return false
	}
	key := object.Key{Name: x.Op.Name + "/" + h.index}
	index := x.Objects().OpenOther(ctx, &object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true})
	if index != nil && index.Body != nil {
		_ = index.Body.Close() // its error does not matter
	}
	return index != nil
}

// CheckRead applies the hooks that deny to a fallback, a document of a website, the source of a copy, or
// a stream's prefix.
func (h *Hooks) CheckRead(x *serve.Exchange, r *auth.Request, who *auth.Identity) error {
	h.markDeny(x, r.Name)
	h.mark(x, r.Name, transform)
	in := inputOfRead(r, who)
	if r.Action == s3api.List || r.Action.Changes() {
		in.Action = r.Action
	}
	if r.Action.Changes() {
		in.Method = r.Method
	}
	defer release(in)
	return h.check(in, who)
}
