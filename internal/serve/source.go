package serve

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// MayReadSource reports whether the authorised client would get the object x.Op.Name itself if it left out its
// parameters. The holder of a signed or presigned URL then has no signature.
func MayReadSource(ctx context.Context, x *Exchange) bool {
	if b := x.Bucket; b.Guard == nil && b.Hooks == nil {
		return !x.access.IsWithheld()
	}
	plain := withoutParameters(x)
	isAllowed := mayReadPlain(ctx, plain, x) && hooksLeadTo(ctx, plain, x.Op.Name)
	x.Trials().markLike(&plain.Response)
	who := plain.access.client()
	if isAllowed && who.Scheme != x.access.client().Scheme && !who.Anonymous() {
		x.ForcePrivate()
	}
	if x.Bucket.Hooks != nil { // a hook may look for an index document
		x.unchecked.sharesContext = true
	}
	return isAllowed
}

// RefuseLinks returns a middleware for the Variants of a route that lacks a feature. It answers a signed link to one of
// that feature's variants with refusal, because the link would give the whole source. asksForVariant gets the raw
// query. A hook may still lead such a link to another object.
func RefuseLinks(asksForVariant func(query string) bool, refusal error) Middleware {
	return func(next Handler) Handler {
		features := []missingFeature{{asksForVariant, refusal}}
		if later, ok := next.(*linkRefuser); ok { // most routes lack several features, and one handler checks them all
			features, next = append(features, later.features...), later.next
		}
		return &linkRefuser{features, next}
	}
}

// linkRefuser is the handler of RefuseLinks.
type linkRefuser struct {
	features []missingFeature
	next     Handler
}

// missingFeature has the arguments of RefuseLinks.
type missingFeature struct {
	asksForVariant func(query string) bool
	refusal        error
}

func (h *linkRefuser) Serve(ctx context.Context, x *Exchange) error {
	isLink := x.Target.Query != "" && x.access.HoldsLink()
	getsSource := x.Variant.Description == "" && x.Op.Name == x.RequestedName()
	if isLink && getsSource {
		for _, feature := range h.features {
			if feature.asksForVariant(x.Target.Query) && !MayReadSource(ctx, x) {
				return feature.refusal
			}
		}
	}
	return h.next.Serve(ctx, x)
}

// withoutParameters returns an exchange for the same request, whose query has only a token and a version. It is never
// answered.
func withoutParameters(x *Exchange) *Exchange {
	plain := &Exchange{
		Request: x.Request, Target: x.Target, Bucket: x.Bucket, CORS: noCORSHooks{}, IsPage: x.IsPage, IsInner: true,
		Op: s3api.ReadOf(x.Op.Name), Event: Event{Started: x.Event.Started, RequestID: x.Event.RequestID},
	}
	plain.connectWithin(&x.facts)
	plain.facts.requested = x.facts.requested
	plain.Op.Version, plain.Event.Remote = x.Op.Version, x.Event.Remote
	tokens := x.Bucket.Guard.TokenSources().Parameters
	plain.Target.Query = strings.Join(slices.DeleteFunc(strings.Split(x.Target.Query, "&"), func(pair string) bool {
		for p := range s3api.Parameters(pair) {
			return p.Name != "versionId" && !slices.Contains(tokens, p.Name)
		}
		return true
	}), "&")
	if plain.Request.Target, _, _ = strings.Cut(x.Request.Target, "?"); plain.Target.Query != "" {
		plain.Request.Target += "?" + plain.Target.Query
	}
	return plain
}

// mayReadPlain applies the guard and the originals to plain, which is x without its parameters, and gives plain its
// identity. It records nothing.
func mayReadPlain(ctx context.Context, plain, x *Exchange) bool {
	c, who := plain.access.checkOf(plain.Bucket, x.Op.Name), x.access.client()
	c.request.Operation = &plain.Op
	c.skipsHooks = true // they may rename the object, so hooksLeadTo runs them all
	// A client with a key could sign the other query too.
	switch hasKey := who.SignsQuery() && !x.access.HoldsLink(); {
	case hasKey && x.Bucket.S3Access != nil:
		c.skipsGuard, c.client = true, who
	case hasKey:
		signed, b := x.Request.ForGuard(x.Bucket, x.Op.Right), *x.Bucket
		b.Guard = b.Guard.OnBehalfOf(&signed)
		plain.Bucket, c.bucket = &b, &b
	}
	who, err := plain.access.mayRead(ctx, c)
	plain.access.grant.Who = who
	return err == nil && (plain.Op.Version == "" || !plain.Bucket.refusesVersions(who))
}

// hooksLeadTo reports whether the bucket's hooks let the request read the object with that name. A hook
// that denies it is counted and recorded as for a real request.
func hooksLeadTo(ctx context.Context, plain *Exchange, name string) (isReached bool) {
	if plain.Bucket.Hooks == nil {
		return true
	}
	first := plain.facts.requested.Name
	if plain.IsPage && (first == "" || strings.HasSuffix(first, "/")) {
		first += plain.Bucket.IndexDocument
	}
	plain.Op.Name, plain.Op.Right.Name = first, first
	err := plain.Bucket.Hooks.Middleware(HandlerFunc(func(_ context.Context, x *Exchange) error {
		if isReached = x.Op.Name == name; !isReached {
			return &object.OriginError{Status: http.StatusNotFound} // so that a fallback is tried
		}
		return nil
	})).Serve(ctx, plain)
	return isReached && err == nil
}
