package sts

import (
	"bytes"
	"context"
	"io"
	"strings"

	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// root answers the actions of STS at POST /, as MinIO and Ceph do, and declines every other request.
type root struct{ *endpoint }

// MayAccept implements serve.RootEndpoint. A parameter without a value, such as ?delete, names an operation of a
// bucket, whose body must not be read before its client is authorised.
func (root) MayAccept(r *serve.Request, query string) bool {
	if hasAction(query) {
		return true
	}
	for p := range s3api.Parameters(query) {
		if value, _ := p.Value(); value == "" {
			return false
		}
	}
	mediaType, _, _ := strings.Cut(r.First("Content-Type"), ";")
	return r.BodyBytes != 0 && strings.EqualFold(strings.TrimSpace(mediaType), "application/x-www-form-urlencoded")
}

// Serve implements serve.RootEndpoint.
func (e root) Serve(ctx context.Context, x *serve.Exchange) error {
	if !hasAction(x.Target.Query) && !hasAction(peek(&x.Request)) {
		return serve.ErrDeclined
	}
	return e.endpoint.Serve(ctx, x)
}

func hasAction(form string) bool {
	for p := range s3api.Parameters(form) {
		if value, _ := p.Value(); p.Name == "Action" && (value == withWebIdentity || value == assumeRole) {
			return true
		}
	}
	return false
}

// peek returns as much of a request's body as a form may have. The next reader gets the same bytes, and the same error.
func peek(r *serve.Request) string {
	start, err := readStart(r, maxFormBytes)
	if err != nil {
		r.Body = failedReader{err}
	}
	r.Body = io.MultiReader(bytes.NewReader(start), r.Body)
	return string(start)
}

type failedReader struct{ err error }

func (r failedReader) Read([]byte) (int, error) { return 0, r.err }
