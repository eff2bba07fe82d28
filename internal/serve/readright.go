package serve

import (
	"context"

	"rookery/internal/auth"
	"rookery/internal/s3api"
)

// readCheck is the question whether a client may read a name in a bucket. All three rules apply unless a field says
// otherwise: the guard, the hooks, and the withheld originals.
type readCheck struct {
	bucket  *Bucket
	request *auth.Request // has the name, and the credentials for the guard

	// skipsGuard is for a client that the guard has allowed already, or about which S3 decides. client is its identity
	// then. It may be nil if the originals do not depend on the client.
	skipsGuard bool
	client     *auth.Identity
	// skipsHooks is for a caller that applies the hooks in a step of its own.
	skipsHooks bool
	originals  originalsRule
}

// originalsRule says how a readCheck treats withheld objects.
type originalsRule uint8

const (
	// originalsByRight refuses them unless the client has the right to them. It applies Route.Protections too.
	originalsByRight originalsRule = iota
	// originalsRefused refuses those of Route.Originals to every client. It ignores Route.Protections, so the caller
	// must check each bucket that shows the object.
	originalsRefused
	// originalsIgnored is for a check that gives the client no bytes of the object.
	originalsIgnored
)

// mayRead decides whether the client may read a name, and returns its identity. A refusal is an *auth.Denied, which the
// caller records or not. The hooks and the originals mark the response with the credentials on which they depend.
//
// Only the object that a request itself names takes another way. It meets the same rules as handlers of the chain,
// because hooks may rename it before the guard decides, and a variant may conceal it afterwards.
func (a *Access) mayRead(ctx context.Context, c readCheck) (who *auth.Identity, err error) {
	if who = c.client; !c.skipsGuard {
		if who, err = c.bucket.Guard.Authorize(ctx, c.request); err != nil {
			return nil, err
		}
	}
	if c.request.Action == auth.Read {
		if err := c.bucket.checkObject(c.request.Name); err != nil {
			return nil, err
		}
	}
	if !c.skipsHooks {
		if err := a.hooks.checkRead(c.bucket, c.request, who); err != nil {
			return nil, err
		}
	}
	isWithheld := false
	switch b, name := c.bucket, c.request.Name; c.originals {
	case originalsByRight:
		isWithheld = a.isProtected(b, name, who) || a.isKeptBy(b.Originals, c.request, who)
	case originalsRefused:
		isWithheld = b.Originals != nil && b.Originals.Withholds(name)
	}
	if isWithheld {
		return nil, &auth.Denied{Reason: withheldOriginal, Who: who}
	}
	return who, nil
}

// checkOf returns the readCheck with all rules for an object.
func (a *Access) checkOf(b *Bucket, name string) readCheck {
	return readCheck{bucket: b, request: new(a.request.ForGuard(b, s3api.Right{Action: auth.Read, Name: name}))}
}

// allowsOther reports whether the client may read another object of the request's bucket. It records no refusal.
func (a *Access) allowsOther(ctx context.Context, name string) bool {
	c := a.checkOf(a.bucket(), name)
	who, err := a.mayRead(ctx, c)
	if err == nil {
		a.keepPrivateFor(c.bucket, c.request, who)
	}
	return err == nil
}

// AllowsSignedRead reports whether the guard and the hooks would let the holder of a signed URL send the request r.
// The caller checks for a withheld original. No client has sent r, so a refusal is not recorded, and the hooks mark a
// response that is thrown away. It is safe for concurrent use.
func AllowsSignedRead(ctx context.Context, b *Bucket, r *auth.Request) bool {
	x := &Exchange{Bucket: b}
	_, err := x.Access().mayRead(ctx, readCheck{bucket: b, request: r, originals: originalsIgnored})
	return err == nil
}
