package serve

import (
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// facts describe a request to the parts of its exchange. Handlers change the exported fields of the Exchange, so facts
// point to these and do not copy them.
type facts struct {
	request     *Request
	target      *s3api.Target
	op          *s3api.Operation
	event       *Event
	variant     *Variant
	isPage      *bool
	bucketField **Bucket

	core        *Core
	policy      *policy      // in force when the request arrived
	reader      Reader       // the policy's, or one that stands before it for this request
	revalidator *revalidator // is part of reader; nil unless some of the bucket's names have no TTL
	route       *routeState  // whose limits and observers count the request
	requested   object.Key   // the key that the client named
	endpoint    Handler      // of the node itself; nil for other requests
}

// bucket returns the request's bucket; nil if it has none.
func (f *facts) bucket() *Bucket { return *f.bucketField }

// key returns the key of the operation's object, without a part.
func (f *facts) key() object.Key {
	return object.Key{Bucket: f.bucket().Bucket, Name: f.op.Name, Version: f.op.Version}
}

// isQuery reports whether the request is for the bucket's Route.QueryResource, or the bucket has Route.ReadsByPost.
func (f *facts) isQuery() bool {
	b := f.bucket()
	if b == nil || b.Bucket == object.Every {
		return false
	}
	return b.ReadsByPost ||
		b.QueryResource != "" && f.requested.Name == "" && hasParameter(f.target.Query, b.QueryResource)
}

func hasParameter(query, name string) bool {
	for p := range s3api.Parameters(query) {
		if p.Name == name {
			return true
		}
	}
	return false
}

// mayBeQuery reports whether a POST would only read in some bucket.
func (p *policy) mayBeQuery(r *Request) bool {
	_, query, _ := strings.Cut(r.Target, "?")
	return r.Method == http.MethodPost && slices.ContainsFunc(p.routes.all, func(b *Bucket) bool {
		return b.ReadsByPost || b.QueryResource != "" && hasParameter(query, b.QueryResource)
	})
}

// dropUnusedParameters removes the parameters that mean nothing from a link with Signature Version 2, so that no guard,
// handler or store sees them. name is the object's.
func (f *facts) dropUnusedParameters(name string) {
	b, query := f.bucket(), f.target.Query
	if query == "" || b.IgnoresParameter == nil {
		return
	}
	r := s3api.Request{Method: f.request.Method, Name: name, Query: query, Tokens: b.Guard.TokenSources().Parameters}
	if kept := s3api.WithoutUnused(&r, b.IgnoresParameter); kept != query {
		path, _, _ := strings.Cut(f.request.Target, "?")
		f.request.Target, f.target.Query = path+"?"+kept, kept
	}
}

// parseOperation sets the operation. name is the object's; "" for the bucket itself.
func (f *facts) parseOperation(name string) {
	tokens := f.bucket().Guard.TokenSources().Parameters
	*f.op = s3api.Parse(&s3api.Request{Method: f.request.Method, Name: name, Query: f.target.Query, Tokens: tokens})
	f.requested = f.key()
	if f.op.Err == nil && f.policy.refusesName(f.op.List.Prefix) {
		f.op.Err = s3api.ErrInvalidURI
	}
}

// refusesName reports whether a name must not reach S3, wherever the request has it.
func (p *policy) refusesName(name string) bool { return p.noParents && object.HasParent(name) }
