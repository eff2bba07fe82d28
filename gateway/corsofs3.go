package gateway

import (
	"context"
	"net/http"
	"slices"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// addCORSOfS3 adds the CORS fields that S3 sends to the page, if the bucket has S3's rules. S3 is asked with a
// read of the object if the client may read it, and otherwise with a preflight, so that the answer to a refused
// client does not depend on the object.
func (a *Answer) addCORSOfS3(ctx context.Context, r *Request, b *route, w *wanted, allowed bool) {
	origin := r.list("Origin")
	if b.CORSOfS3 == nil || origin == "" {
		return
	}
	key := object.Key{Bucket: b.Bucket}
	if allowed && w.Err == nil && w.Kind == s3api.GetObject {
		key.Name = w.Name
	}
	a.cors = append(a.cors, b.CORSOfS3(ctx, object.CORSQuery{Origin: origin, Method: r.Method}, key)...)
}

// addCORSOfWrite adds the CORS fields to the answer to a request that S3 answers. They are those of a preflight, since
// the node may refuse the request before S3 gets it.
func (a *Answer) addCORSOfWrite(ctx context.Context, r *Request, b *route) {
	a.addCORSOfS3(ctx, r, b, nil, false)
}

// sendOrigin adds the page's origin to a write that S3's rules allow, because some stores name the fields that a page
// may read only in the answer to the request itself. A form is left out: S3 gets it with another method.
func (a *Answer) sendOrigin(r *Request, b *route, w *object.Write) {
	allowed := b.CORSOfS3 != nil && slices.ContainsFunc(a.cors, isNamed("Access-Control-Allow-Origin"))
	if allowed && r.Method == w.Method && !slices.ContainsFunc(w.Header, isNamed("Origin")) {
		w.Header = append(w.Header, object.Field{Name: "Origin", Value: r.list("Origin")})
	}
	a.corsOfS3 = allowed
}

// exposeAsS3 lets the page read the fields that S3's answer to its write exposes, such as the ETag of a part.
func (a *Answer) exposeAsS3(header []object.Field) {
	exposes := isNamed("Access-Control-Expose-Headers")
	if !a.corsOfS3 || !slices.ContainsFunc(header, exposes) {
		return
	}
	a.cors = slices.DeleteFunc(a.cors, exposes)
	for _, f := range header {
		if exposes(f) {
			a.cors = append(a.cors, f)
		}
	}
}

func isNamed(name string) func(object.Field) bool {
	return func(f object.Field) bool { return f.Name == name }
}

// preflightAtS3 answers a preflight as S3 does.
func (a *Answer) preflightAtS3(ctx context.Context, b *route, q object.CORSQuery) error {
	if q.Method != http.MethodGet && q.Method != http.MethodHead && !(b.Writes && isWrite(q.Method)) {
		return corsNotAllowed
	}
	fields := b.CORSOfS3(ctx, q, object.Key{Bucket: b.Bucket})
	if fields == nil {
		return corsNotAllowed
	}
	a.cors = append(a.cors, fields...)
	a.sendNothing()
	return nil
}

// answerOptions answers an OPTIONS that is no preflight (RFC 9110 §9.3.7). Only buckets with S3's CORS rules
// allow it.
func (a *Answer) answerOptions(b *route) error {
	if b == nil || b.CORSOfS3 == nil {
		return s3api.ErrMethodNotAllowed
	}
	a.sendNothing(object.Field{Name: "Allow", Value: "GET, HEAD, OPTIONS"})
	return nil
}
