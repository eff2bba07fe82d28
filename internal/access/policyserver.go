package access

import (
	"context"
	"fmt"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/config"
)

// policyServerRules returns the rule for a bucket's policy server; none if it has no policy server.
func (bl *builder) policyServerRules(ctx context.Context, b *config.Bucket) ([]auth.Rule, error) {
	var rule auth.Rule
	var err error
	switch {
	case b.OPA != nil:
		rule, err = bl.newOPA(ctx, b)
	case b.OpenFGA != nil:
		rule, err = bl.newOpenFGA(ctx, b)
	default:
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("authorization: %w", err)
	}
	return []auth.Rule{rule}, nil
}

func (bl *builder) newOPA(ctx context.Context, b *config.Bucket) (*auth.OPA, error) {
	server, err := bl.policyServer(&b.OPA.PolicyServer, b.Name)
	if err != nil {
		return nil, err
	}
	o := auth.OPAOptions{PolicyServer: server, Policy: b.OPA.PolicyPath}
	if b.OPA.FullPath {
		o.PathPrefix = strings.TrimSuffix(b.PathPrefix, "/")
	}
	return auth.NewOPA(ctx, o)
}

func (bl *builder) newOpenFGA(ctx context.Context, b *config.Bucket) (*auth.OpenFGA, error) {
	server, err := bl.policyServer(&b.OpenFGA.PolicyServer, b.Name)
	if err != nil {
		return nil, err
	}
	f := b.OpenFGA
	return auth.NewOpenFGA(ctx, auth.OpenFGAOptions{
		PolicyServer: server, Store: f.Store, Model: f.Model,
		User: templateOf(f.User), Relation: templateOf(f.Relation), Object: templateOf(f.Object),
	})
}

func (bl *builder) policyServer(s *config.PolicyServer, bucket string) (auth.PolicyServer, error) {
	server := auth.PolicyServer{
		URL: s.URL, Token: string(s.Token), Timeout: s.Timeout, TTL: s.CacheTTL, Bucket: bucket,
		AllowLinkLocal: bl.cfg.Network.AllowLinkLocal, FailOpen: s.FailOpen, Log: bl.log, Metrics: bl.metrics,
	}
	if s.CAFile == "" {
		return server, nil
	}
	var err error
	server.Roots, err = readAuthorities(s.CAFile)
	return server, err
}

func templateOf(t config.Template) auth.Template {
	made := make(auth.Template, len(t))
	for i, part := range t {
		made[i] = auth.TemplatePart(part)
	}
	return made
}
