package cors

import (
	"context"
	"net/http"
	"slices"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// s3Rules is serve.Route.CORSOfS3. It implements serve.CORSHooks.
type s3Rules func(ctx context.Context, q object.CORSQuery, key object.Key) []object.Field

// AddFields adds the CORS fields that S3 sends to the page. S3 is asked with a read of the object if the client may
// read it. Otherwise it is asked with a preflight: the response to a refused client must not depend on the object, and
// the node may refuse a write before S3 gets it.
func (s s3Rules) AddFields(ctx context.Context, x *serve.Exchange, mayRead bool) {
	origin := x.Request.List("Origin")
	if origin == "" {
		return
	}
	key := object.Key{Bucket: x.Bucket.Bucket}
	if mayRead && x.Op.Err == nil && x.Op.Kind == s3api.GetObject {
		key.Name = x.Op.Name
	}
	q := object.CORSQuery{Origin: origin, Method: x.MethodForRules(x.Request.Method)}
	x.ExtraHeader = append(x.ExtraHeader, s(ctx, q, key)...)
}

// BeforeWrite adds the page's origin to a write that S3's rules allow, because some stores name the fields that a page
// may read only in the response to the request itself. A form is left out: S3 gets it with another method.
func (s3Rules) BeforeWrite(x *serve.Exchange, w *object.Write) {
	if isAllowed(x) && x.Request.Method == w.Method && !slices.ContainsFunc(w.Header, isNamed("Origin")) {
		w.Header = append(w.Header, object.Field{Name: "Origin", Value: x.Request.List("Origin")})
	}
}

// AfterWrite lets the page read the fields that S3's response to its write exposes, such as the ETag of a part.
func (s3Rules) AfterWrite(x *serve.Exchange, header []object.Field) {
	exposes := isNamed("Access-Control-Expose-Headers")
	if !isAllowed(x) || !slices.ContainsFunc(header, exposes) {
		return
	}
	x.ExtraHeader = slices.DeleteFunc(x.ExtraHeader, exposes)
	for _, f := range header {
		if exposes(f) {
			x.ExtraHeader = append(x.ExtraHeader, f)
		}
	}
}

// isAllowed reports whether the rules allow the page to send this request.
func isAllowed(x *serve.Exchange) bool {
	return slices.ContainsFunc(x.ExtraHeader, isNamed("Access-Control-Allow-Origin"))
}

func isNamed(name string) func(object.Field) bool {
	return func(f object.Field) bool { return f.Name == name }
}

// preflight returns the fields of S3's response to a preflight; nil if S3 or the bucket does not allow the request.
func (s s3Rules) preflight(ctx context.Context, b *serve.Bucket, q object.CORSQuery) []object.Field {
	if q.Method != http.MethodGet && q.Method != http.MethodHead && !(b.Writes && serve.IsWrite(q.Method)) {
		return nil
	}
	return s(ctx, q, object.Key{Bucket: b.Bucket})
}
