package delegate

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// checkAddress refuses a request unless S3 is known to find the same bucket in it as the node. Otherwise S3 would
// decide about one object, while the node serves, protects or purges another.
func (h *handler) checkAddress(ctx context.Context, x *serve.Exchange, q *signedRequest) error {
	t := &x.Target
	a, ok := h.access.AddressOf(t, x.Bucket.Bucket, t.Path[len(t.Path)-len(x.Op.Name):])
	if !ok || slices.ContainsFunc(q.write.Header, q.redirects) {
		return x.Access().Deny(&auth.Denied{Reason: sigv4.OtherEndpoint})
	}
	if h.access.CheckAddress == nil {
		return nil
	}
	err := h.access.CheckAddress(ctx, a)
	unproved, ok := errors.AsType[*object.AddressError](err)
	if !ok {
		return err
	}
	_ = x.Access().Deny(&auth.Denied{Reason: sigv4.OtherEndpoint}) // the client gets the cause instead
	return &s3api.Error{
		Status: http.StatusForbidden, Code: "AccessDenied",
		Message: "The cache refuses this address, since " + unproved.Error() + ".",
	}
}

// redirects reports whether a store, or a proxy before it, may use a field in place of the request's host, path or
// method. S3 gets such a field only if the client has signed it.
func (q *signedRequest) redirects(f object.Field) bool {
	switch f.Name {
	case "X-Forwarded-Host":
		return f.Value != q.write.Signed.Host
	case "Forwarded":
		return strings.Contains(strings.ToLower(f.Value), "host=")
	case "X-Original-Url", "X-Rewrite-Url", "X-Http-Method-Override":
		return true
	}
	return false
}
