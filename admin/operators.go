package admin

import (
	"context"
	"net/http"

	"rookery/internal/auth"
)

// Operators authenticates operators that have tokens of their own.
type Operators interface {
	// Admit returns the operator with this token. Its error is for the log only.
	// It is safe for concurrent use.
	Admit(ctx context.Context, token string) (*auth.Identity, error)
	// Allowed reports whether a client with this token may do what the request says, by the access
	// rules of its bucket. The request has only Remote, Bucket, Action and Name.
	Allowed(ctx context.Context, token string, r auth.Request) bool
}

// caller is the sender of a request, for the audit log.
type caller struct {
	operator *auth.Identity // nil unless the request had an operator's own token
	viewer   *viewer        // what the operator may see; nil unless operator is set
	// token is the fingerprint of the admin token, tokenNone or tokenRefused; "" for an operator's own token.
	token string
}

// operators returns the current operators; nil if there are none.
func (h *handler) operators() Operators {
	if h.Operators == nil {
		return nil
	}
	return h.Operators()
}

// audited calls serve and records the request in the audit log, even if serve panics.
func (h *handler) audited(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter) caller) {
	c := &auditedResponse{ResponseWriter: w}
	defer h.record(c, r)
	c.caller = serve(c)
}
