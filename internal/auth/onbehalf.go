package auth

import "context"

// OnBehalfOf returns a guard for the requests that the node makes in order to answer outer. Its schemes verify the
// credentials of outer, for the action of each such request. Its rules see that request itself. It accepts no signed
// URL, which is for one object only. outer must not change while the guard is in use.
func (g *Guard) OnBehalfOf(outer *Request) *Guard {
	if g == nil {
		return nil
	}
	inner := *g
	inner.schemes = make([]Scheme, len(g.schemes))
	for i, s := range g.schemes {
		inner.schemes[i] = outerScheme{s, outer}
	}
	return &inner
}

// outerScheme takes the credentials from another request.
type outerScheme struct {
	scheme Scheme
	outer  *Request
}

func (s outerScheme) Identify(ctx context.Context, r *Request) (*Identity, error) {
	outer := *s.outer
	outer.Action, outer.Name = r.Action, "" // no URL is signed for this name
	return s.scheme.Identify(ctx, &outer)
}
