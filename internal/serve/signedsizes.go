package serve

import "rookery/internal/auth"

// SignsParameters reports whether a signature covers the parameters of an image in the authorised client's request.
func (a *Access) SignsParameters(requestedName string) bool {
	if a.client().ApprovesQuery() {
		return true
	}
	r := a.request.ForGuard(a.bucket(), a.grant.right)
	r.Name = requestedName // whoever signs a link does not know the hooks
	return a.bucket().Guard.HasSignedSize(&r)
}

// hasOpenSource reports whether the client's signature only allows the size of an image that anonymous clients get
// as it is. Shared caches may then store the response under its URL.
func (a *Access) hasOpenSource(b *Bucket, r *auth.Request, who *auth.Identity) bool {
	return b.Guard.SignsOnlyASize(r, who) && (b.Originals == nil || !b.Originals.Withholds(r.Name)) &&
		!a.isProtected(b, r.Name, new(auth.Identity)) && !b.needsCredentials(a.op)
}
