package run

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rookery/admin"
	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/certs"
	"rookery/internal/config"
	"rookery/internal/object"
)

// operators accepts the tokens of operators, and applies the buckets' access rules to them.
type operators struct {
	*auth.Operators
	buckets map[string]bucketAccess
	hidden  []string // the names that object.Every does not stand for
}

// bucketAccess says who may read a bucket, and where clients may send their tokens.
type bucketAccess struct {
	guard  *auth.Guard // nil for a bucket that everyone may read
	source auth.Source // a place where clients may send their tokens
}

// newOperators returns nil if no token belongs to an operator.
func newOperators(tokens *auth.Operators, cfg *config.Config, routes []gateway.Route) *operators {
	if tokens == nil {
		return nil
	}
	o := &operators{Operators: tokens, buckets: make(map[string]bucketAccess, len(routes)), hidden: cfg.Views().Hidden()}
	for i := range routes { // in the order of cfg.Buckets
		access := bucketAccess{guard: routes[i].Guard}
		if all := sourcesOf(cfg, &cfg.Buckets[i]); len(all) > 0 {
			access.source = all[0]
		}
		o.buckets[routes[i].Bucket] = access
	}
	return o
}

// Allowed implements admin.Operators. It sends the token through the bucket's guard, as if it came
// with a client's request.
func (o *operators) Allowed(ctx context.Context, token string, r auth.Request) bool {
	access, ok := o.buckets[r.Bucket]
	if !ok && !slices.Contains(o.hidden, r.Bucket) {
		access, ok = o.buckets[object.Every]
	}
	if !ok {
		return false
	}
	header := http.Header{}
	r.Method, r.Target, r.Header = http.MethodGet, "/", header
	switch s := access.source; s.Type {
	case auth.Bearer:
		header.Set("Authorization", "Bearer "+token)
	case auth.InHeader:
		header.Set(s.Name, s.Prefix+token)
	case auth.InQuery:
		r.Target += "?" + strings.ReplaceAll(url.QueryEscape(s.Name), "+", "%20") + "=" + token // base64url needs no escapes
	case auth.InCookie:
		header.Set("Cookie", s.Name+"="+token)
	}
	_, err := access.guard.Authorize(ctx, &r)
	return err == nil
}

// openAdminTLS reads the certificates of the admin listener; nil if it does not use TLS.
func (n *Node) openAdminTLS() (*certs.Followed[*certs.Material], error) {
	t := n.cfg.Admin.TLS
	if t == nil {
		return nil, nil
	}
	followed, err := certs.Open(certs.Files{Cert: t.Cert, Key: t.Key, CA: t.ClientCA})
	if err != nil {
		return nil, fmt.Errorf("admin.tls: %w", err)
	}
	return followed, nil
}

// operatorTokens returns the operators of the current configuration, whose own tokens are
// accepted in addition to the admin token.
func (n *Node) operatorTokens() admin.Operators {
	if o := n.current().operators; o != nil {
		return o
	}
	return nil
}

// secureAdmin adds TLS to the admin listener if it is configured.
func (n *Node) secureAdmin() error {
	if n.cfg.Admin.Token == "" && len(n.cfg.JWT.AdminClaims) == 0 && n.cfg.Admin.Exposed() {
		n.log.Warn("the admin listener is reachable from other machines, which can read its metrics; without admin.token and jwt.admin_claims everything else is refused",
			"address", n.operators.Addr().String())
	}
	followed, err := n.openAdminTLS()
	if followed == nil {
		return err
	}
	n.metrics.NewGauge("rookery_admin_certificate_expiry_seconds", func() float64 { return time.Until(followed.Value().Expires()).Seconds() })
	n.operators = tls.NewListener(n.operators, certs.ServerTLS(followed, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"},
	}))
	watch(n, "admin_tls", followed, func(*certs.Material) error { return nil })
	return nil
}
