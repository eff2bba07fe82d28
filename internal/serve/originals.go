package serve

import (
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Originals says which objects of a bucket most clients get only as a variant that conceals them. The Core refuses
// every other way to their bytes. It must be safe for concurrent use.
type Originals interface {
	// Withholds reports whether an object is kept from clients without the right to its original.
	Withholds(name string) bool
	// Allows reports whether an authorised client has that right for r.Name.
	Allows(r auth.Request, who *auth.Identity) bool
}

// OriginalsByClaims are Originals that give some objects to clients with certain claims.
type OriginalsByClaims interface {
	// ReadsClaims reports whether claims can give the right to the original of an object.
	ReadsClaims(name string) bool
}

// ShortestName returns the second reading of a name (see object.Resolve), without a final slash. Originals apply their
// rules to it too, because some stores give the same object for "a//b/", "./a/b" and "a/b".
func ShortestName(name string) string { return strings.TrimSuffix(object.Resolve(name), "/") }

// withheldOriginal is the reason in the audit log and in the metrics.
const withheldOriginal = "original"

// isKeptBy reports whether o keeps the object r.Name from the client. If the client has the right to an object that
// others do not get, the response becomes private. Either way it varies on the credentials that give that right.
func (a *Access) isKeptBy(o Originals, r *auth.Request, who *auth.Identity) bool {
	if o == nil || !o.Withholds(r.Name) {
		return false
	}
	a.VaryOnKeys()
	if byClaims, ok := o.(OriginalsByClaims); ok && byClaims.ReadsClaims(r.Name) {
		a.VaryOnClaims()
	}
	if !o.Allows(*r, who) {
		return true
	}
	a.response.ForcePrivate()
	return false
}

// IsWithheld reports whether the authorised client may get the operation's object only as a variant that conceals it,
// or not at all.
func (a *Access) IsWithheld() bool {
	return a.isProtected(a.bucket(), a.op.Name, a.client()) || a.IsWithheldBy(a.bucket().Originals)
}

// IsWithheldBy is IsWithheld for one part of the route's Originals. o may be nil.
func (a *Access) IsWithheldBy(o Originals) bool {
	if o == nil {
		return false
	}
	r := a.request.ForGuard(a.bucket(), s3api.Right{Action: auth.Read, Name: a.op.Name})
	return a.isKeptBy(o, &r, a.client())
}

// RefuseWithheld returns an error if a request that is passed on to S3 could reveal a withheld object: with its
// response, or by changing who may read at S3. Uploads and deletions reveal nothing.
func (a *Access) RefuseWithheld() error {
	op, b := a.op, a.bucket()
	if b.Originals == nil && b.Protections == nil {
		return nil
	}
	isWrite := IsWrite(a.request.Method)
	reveals := false
	switch {
	case op.Name == "":
		reveals = isWrite && op.Kind == s3api.Other && !a.client().ReadsOriginals
	case op.Kind == s3api.Other, op.Kind == s3api.GetAttributes,
		op.Kind == s3api.ChangeObject && setsACL(a.target.Query):
		reveals = a.IsWithheld()
	}
	if reveals {
		return a.DenyOriginal()
	}
	return nil
}

func setsACL(query string) bool {
	for p := range s3api.Parameters(query) {
		if p.Name == "acl" {
			return true
		}
	}
	return false
}

// Protection is the watermarks or the enforced transforms of another bucket that shows the same keys at S3 as a route.
// The route refuses every way to the bytes of an object that they cover, unless it has such a rule for it too.
type Protection struct {
	// Bucket limits the protection to one of the buckets that object.Every stands for; "" for no limit.
	Bucket string
	// Prefix and OwnPrefix begin the keys at S3 of the other bucket and of the route.
	Prefix, OwnPrefix string
	// Covers reports whether a rule of the other bucket matches one of its names, and OwnCovers whether a rule of the
	// same kind in the route matches one of the route's. Both must be safe for concurrent use.
	Covers, OwnCovers func(name string) bool
}

// refuses reports whether only the other bucket has a rule for an object of the route, in either spelling.
func (p *Protection) refuses(bucket, name string) bool {
	if p.Bucket != "" && p.Bucket != bucket {
		return false
	}
	key := p.OwnPrefix + name
	isCovered := p.coversKey(key, p.Prefix) ||
		p.coversKey(ShortestName(key), strings.TrimPrefix(ShortestName(p.Prefix)+"/", "/"))
	return isCovered && !p.OwnCovers(name) && !p.OwnCovers(ShortestName(name))
}

func (p *Protection) coversKey(key, prefix string) bool {
	name, ok := strings.CutPrefix(key, prefix)
	return ok && p.Covers(name)
}

// isProtected reports whether a Protection keeps the object from the client, even as a variant. Only a key with the
// right to originals is exempt, because the other bucket's conditions are about the claims of its own clients.
func (a *Access) isProtected(b *Bucket, name string, who *auth.Identity) bool {
	if !slices.ContainsFunc(b.Protections, func(p Protection) bool { return p.refuses(b.Bucket, name) }) {
		return false
	}
	a.VaryOnKeys()
	a.response.ForcePrivate()
	return !who.ReadsOriginals
}
