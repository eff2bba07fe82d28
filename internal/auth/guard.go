package auth

import (
	"context"
	"slices"

	"rookery/internal/auth/authn"
)

var (
	anonymous = new(Identity)
	openGuard = &Guard{open: true} // stands in for a nil Guard
)

// Scheme is a way to authenticate requests. Safe for concurrent use.
type Scheme interface {
	// Identify returns the identity of a request, or nil without an error if the request has no
	// credentials of this scheme. It returns an error, preferably a *Denied, if the credentials
	// are invalid.
	Identify(ctx context.Context, r *Request) (*Identity, error)
}

// Rule is a condition that a request must meet, whatever its scheme. Safe for concurrent use.
type Rule interface {
	// Allow returns nil if the request meets the rule, and otherwise an error, preferably a
	// *Denied.
	Allow(ctx context.Context, r *Request, who *Identity) error
}

// Guard protects one bucket. A nil Guard allows every request. Immutable and safe for
// concurrent use.
type Guard struct {
	open    bool
	schemes []Scheme
	rules   []Rule
	first   []Rule // checked before authentication
	rights  Rights
	sources TokenSources

	certificates *Certificates // nil if they are not used
	sizes        *Sizes        // nil without images
}

// NewGuard returns a guard. Unless it is open, it refuses requests without credentials. A guard
// that is not open and has no schemes refuses every request.
func NewGuard(open bool, schemes []Scheme, rules []Rule) *Guard {
	return &Guard{open: open, schemes: schemes, rules: rules, sources: tokenSourcesOf(schemes)}
}

// Behind returns a guard that checks the rule before authentication. The rule must not depend
// on the identity. For a nil guard, the rule is the only check.
func (g *Guard) Behind(rule Rule) *Guard {
	behind := Guard{open: true}
	if g != nil {
		behind = *g
	}
	behind.first = append(slices.Clone(behind.first), rule)
	return &behind
}

// Authorize returns the client's identity if the request is allowed, and otherwise a *Denied.
// An open bucket too refuses invalid credentials and more than one credential (S3 API
// reference, "Authenticating Requests"). Only SigV4 keys, tokens, sessions and certificates may
// change a bucket, if they have the right to do so.
func (g *Guard) Authorize(ctx context.Context, r *Request) (*Identity, error) {
	if g == nil {
		if refusal := openGuard.checkScheme(r, anonymous); refusal != nil {
			return nil, refusal
		}
		return anonymous, nil
	}
	for _, rule := range g.first {
		if err := rule.Allow(ctx, r, anonymous); err != nil {
			return nil, authn.AsDenied(err)
		}
	}
	who, err := g.identify(ctx, r)
	if err != nil {
		return nil, authn.AsDenied(err)
	}
	if refusal := g.checkScheme(r, who); refusal != nil {
		return nil, refusal
	}
	if err := applyRestriction(ctx, r, who); err != nil {
		return nil, err
	}
	for _, rule := range g.rules {
		if err := apply(ctx, rule, r, who); err != nil {
			d := *authn.AsDenied(err) // a copy: the rule may return the same *Denied to other requests
			d.Who = who
			return nil, &d
		}
	}
	return who, nil
}

// apply lets a rule decide about a request. A policy server is asked about each name, and about both of its readings.
func apply(ctx context.Context, rule Rule, r *Request, who *Identity) error {
	switch _, ofClaims := rule.(Claims); {
	case ofClaims:
		return rule.Allow(ctx, r, who)
	case r.NamesFollow:
		return nil
	}
	err := rule.Allow(ctx, r, who)
	if second := r.SecondReading(); err == nil && second != nil {
		return rule.Allow(ctx, second, who)
	}
	return err
}

// identify returns the identity of the request's only credential. A certificate counts only if there is no other.
func (g *Guard) identify(ctx context.Context, r *Request) (*Identity, error) {
	who := anonymous
	for _, s := range g.schemes {
		one, err := s.Identify(ctx, r)
		switch {
		case err != nil:
			return nil, err
		case one == nil:
		case !who.Anonymous():
			return nil, &Denied{Reason: TwoCredentials}
		default:
			who = one
		}
	}
	return g.certificates.identify(r, who)
}

// checkScheme refuses a client whose scheme or rights do not suffice for the action.
func (g *Guard) checkScheme(r *Request, who *Identity) *Denied {
	switch {
	case who.Anonymous() && (!g.open || r.Action.Changes()):
		return &Denied{Reason: NoCredentials}
	case who.Anonymous() && r.HasForeignHost:
		return &Denied{Reason: ForeignHost}
	case r.Action.Changes() && !g.mayChange(r, who):
		return &Denied{Reason: NoRight, Who: who}
	}
	return nil
}
