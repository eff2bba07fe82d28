package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// The actions of named tokens.
const (
	actionView  = "view"
	actionPurge = "purge"
	actionWarm  = "warm"
)

// NamedToken is a token that allows some actions in some buckets.
type NamedToken struct {
	Name, Token string
	Actions     []string // view, purge and warm
	Buckets     []string // none, or "*", stands for all
}

// covers reports whether the token is for a bucket. The name "" stands for all buckets.
func (t *NamedToken) covers(bucket string) bool {
	return len(t.Buckets) == 0 || slices.Contains(t.Buckets, object.Every) ||
		(bucket != "" && slices.Contains(t.Buckets, bucket))
}

// opens reports whether the token may send a request to an endpoint. The action view only allows reading.
func (t *NamedToken) opens(e *endpoint, method string) bool {
	isRead := method == http.MethodGet || method == http.MethodHead
	mayView := e.view && isRead && slices.Contains(t.Actions, actionView)
	return e.anyToken || mayView || (e.action != "" && slices.Contains(t.Actions, e.action))
}

type namedGuard struct {
	NamedToken
	guard guard
}

// WithTokens returns a copy that also accepts these tokens.
func (s *Settings) WithTokens(tokens []NamedToken) *Settings {
	with := *s
	with.tokens = nil
	for _, t := range tokens {
		with.tokens = append(with.tokens, namedGuard{t, newGuard(t.Token)})
	}
	return &with
}

// named returns the named token with this text, or nil.
func (s *Settings) named(token string) (found *NamedToken) {
	for i := range s.tokens {
		if s.tokens[i].guard.allows(token) {
			found = &s.tokens[i].NamedToken
		}
	}
	return found
}

// admit responds with an error and returns false unless the token opens the endpoint.
func (t *NamedToken) admit(e *endpoint, w http.ResponseWriter, r *http.Request) (c caller, ok bool) {
	ok = t.opens(e, r.Method)
	if !ok {
		writeError(w, http.StatusForbidden, codeForbidden, fmt.Sprintf("the token %s may only %s, and not %s %s",
			t.Name, strings.Join(t.Actions, " and "), r.Method, e.path))
	}
	return caller{
		operator: &auth.Identity{Scheme: "admin_token", Subject: t.Name}, viewer: &viewer{named: t, subject: t.Name},
	}, ok
}

// isForeign reports whether the request has a named token that does not cover a bucket.
func isForeign(ctx context.Context, bucket string) bool {
	v := viewerOf(ctx)
	return v != nil && v.named != nil && !v.named.covers(bucket)
}

var errForeign = errors.New("the request reaches beyond the buckets of your token")

// checkOwn returns an error if a purge reaches beyond the buckets of a named token.
func checkOwn(ctx context.Context, o *purge.Order) error {
	if slices.ContainsFunc(o.Scopes, func(s purge.Scope) bool { return isForeign(ctx, s.Bucket) }) {
		return errForeign
	}
	return nil
}

// ownReserves leaves out the reserves of foreign buckets, because their patterns contain names.
func ownReserves(ctx context.Context, all []Reserve) []Reserve {
	return slices.DeleteFunc(slices.Clone(all), func(r Reserve) bool { return isForeign(ctx, r.Bucket) })
}
