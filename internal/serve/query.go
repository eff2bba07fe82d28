package serve

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// IsQuery reports whether the request is for the bucket's Route.QueryResource.
func (x *Exchange) IsQuery() bool {
	b := x.Bucket
	return b != nil && b.QueryResource != "" && b.Bucket != object.Every && x.requested.Name == "" &&
		hasParameter(x.Target.Query, b.QueryResource)
}

// MethodForRules returns the method by which CORS rules judge the request: a query only reads, even with POST.
func (x *Exchange) MethodForRules(method string) string {
	if method == http.MethodPost && x.IsQuery() {
		return http.MethodGet
	}
	return method
}

// mayBeQuery reports whether a POST is for the QueryResource of any bucket.
func (p *policy) mayBeQuery(r *Request) bool {
	_, query, _ := strings.Cut(r.Target, "?")
	return r.Method == http.MethodPost && slices.ContainsFunc(p.routes.all, func(b *Bucket) bool {
		return b.QueryResource != "" && hasParameter(query, b.QueryResource)
	})
}

func hasParameter(query, name string) bool {
	for p := range s3api.Parameters(query) {
		if p.Name == name {
			return true
		}
	}
	return false
}

// RespondFrom is Respond for a body of length bytes. The Core closes the body, whether it is sent or not.
func (x *Exchange) RespondFrom(status int, body io.ReadCloser, length int64, header ...object.Field) {
	x.Respond(status, "", header...)
	x.body, x.length = body, length
}

// Post serves a message of a WebSocket as a POST to the target of its handshake, with the present policy and all its
// limits. It discards the response's body, so the handler must pass its result on through ctx. The error is an
// *s3api.Error. It is safe for concurrent use.
func (x *Exchange) Post(ctx context.Context, header Header, body []byte) error {
	r := &x.Request
	post := &Exchange{Request: Request{
		Method: http.MethodPost, Target: r.Target, Host: r.Host, Header: header, Remote: r.Remote, Secure: r.Secure,
		Body: bytes.NewReader(body), BodyBytes: int64(len(body)), Handshake: r.Handshake,
	}}
	x.core.Serve(ctx, post)
	var err error
	if status := post.Status; status >= http.StatusMultipleChoices {
		err = &s3api.Error{Status: status, Code: post.Event.Failure, Message: http.StatusText(status)}
	} else if post.Bucket != nil {
		err = post.checkOrigin() // a reload may have changed the rules since the handshake
	}
	_ = post.Send(ctx, io.Discard) // for the observers
	return err
}
