package auth

import (
	"context"
	"sync"
)

// OnBehalfOf returns a guard for the further names of outer, or for the requests that the node makes in order to answer
// it. The guard's schemes verify the credentials of outer, once for each action. Its rules see each further request
// itself. It accepts no signed URL, which is for one object only. The guard does not notice that verified credentials
// expire, so it must not serve a stream. outer must not change while the guard is in use.
func (g *Guard) OnBehalfOf(outer *Request) *Guard {
	if g == nil {
		return nil
	}
	inner := *g
	inner.schemes = make([]Scheme, len(g.schemes))
	for i, s := range g.schemes {
		inner.schemes[i] = &outerScheme{scheme: s, outer: outer}
	}
	return &inner
}

// outerScheme takes the credentials from another request.
type outerScheme struct {
	scheme Scheme
	outer  *Request
	// verified maps an Action to the *Identity that scheme has returned for it, which may be nil. A key may lack the
	// right to one action, so a result holds for no other.
	verified sync.Map
}

func (s *outerScheme) Identify(ctx context.Context, r *Request) (*Identity, error) {
	if who, ok := s.verified.Load(r.Action); ok {
		return who.(*Identity), nil
	}
	outer := *s.outer
	outer.Action, outer.Name = r.Action, "" // no URL is signed for this name
	who, err := s.scheme.Identify(ctx, &outer)
	if err == nil {
		s.verified.Store(r.Action, who)
	}
	return who, err
}
