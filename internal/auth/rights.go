package auth

import (
	"errors"
	"slices"
)

// Rights are the conditions on which clients with a token may change a bucket, in addition to those for reading.
// Without a condition for an action, no token allows it.
type Rights struct{ Write, Delete []Condition }

// WithRights returns a guard that gives these rights to clients with a token.
func (g *Guard) WithRights(rights Rights) *Guard {
	other := *g
	other.rights = rights
	return &other
}

// allow reports whether the client's token allows the request, which changes the bucket.
func (r *Rights) allow(q *Request, who *Identity) bool {
	conditions := r.Write
	if q.Action == Delete {
		conditions = r.Delete
	}
	return len(conditions) > 0 && All(conditions).allows(q, who)
}

// mayChange reports whether the client's scheme and rights suffice to change the bucket. The actions of SigV4 keys
// are checked by their scheme.
func (g *Guard) mayChange(r *Request, who *Identity) bool {
	switch who.Scheme {
	case schemeSigV4:
		return true
	case schemeJWT:
		return r.Form == nil && g.rights.allow(r, who)
	}
	return false
}

// checkPurpose refuses a change whose only token is in a cookie: browsers also send cookies with the forms of other
// web sites.
func (j *JWT) checkPurpose(r *Request, who *Identity) error {
	if !r.Action.Changes() {
		return nil
	}
	var sent found
	for _, s := range j.sources {
		if s.Type != InCookie {
			_ = s.collect(r, &sent) // Identify has reported the error
		}
	}
	if sent.count == 0 {
		return &Denied{Reason: NoRight, Who: who, Err: errors.New("a token in a cookie allows no changes")}
	}
	return nil
}

// sigV4 returns the guard's scheme for signed requests; nil if it has none.
func (g *Guard) sigV4() *SigV4 {
	i := slices.IndexFunc(g.schemes, func(s Scheme) bool { _, ok := s.(*SigV4); return ok })
	if i < 0 {
		return nil
	}
	return g.schemes[i].(*SigV4)
}
