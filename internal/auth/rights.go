package auth

import "rookery/internal/auth/authn"

// Rights are the conditions on which clients with claims may change a bucket, in addition to those for reading.
// Without a condition for an action, no claims allow it.
type Rights struct{ Write, Delete []Condition }

// WithRights returns a guard that gives these rights to clients with a token.
func (g *Guard) WithRights(rights Rights) *Guard {
	other := *g
	other.rights = rights
	return &other
}

// conditions returns the conditions for an action that changes the bucket.
func (r *Rights) conditions(action Action) []Condition {
	if action == Delete {
		return r.Delete
	}
	return r.Write
}

// allow reports whether the client's claims allow the request, which changes the bucket.
func (r *Rights) allow(q *Request, who *Identity) bool {
	conditions := r.conditions(q.Action)
	return len(conditions) > 0 && All(conditions).allows(q, who)
}

// mayChange reports whether the client's scheme and rights suffice to change the bucket. The actions of SigV4 keys
// are checked by their scheme.
func (g *Guard) mayChange(r *Request, who *Identity) bool {
	switch who.SchemeOfRights() {
	case authn.SchemeSigV4:
		return true
	case authn.SchemeJWT:
		return r.Form == nil && g.rights.allow(r, who)
	case authn.SchemeCertificate:
		return r.Form == nil && g.certificates.Rights.allow(r, who)
	}
	return false
}
