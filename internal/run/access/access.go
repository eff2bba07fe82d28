// Package access builds the guards of a configuration: one for each bucket, and one for the tokens of operators.
// It reads the files with keys and certificates that the configuration names. It decides no request itself: the
// schemes and rules belong to package auth.
package access

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/auth/session"
	"rookery/internal/auth/sigv4"
	"rookery/internal/config"
)

// Options are the settings that are not in the configuration.
type Options struct {
	// Previous are the guards in use, whose fetched keys the new ones take over; nil at the start.
	Previous *Guards
	// Certificates is nil if the node has no CAs of clients.
	Certificates auth.CertificateVerifier
	Log          *slog.Logger
	Metrics      *metrics.Set
}

// Guards are the guards of one configuration. They are immutable and safe for concurrent use.
type Guards struct {
	verifiers verifiers
	buckets   map[string]Bucket
	operators *Operators
	sessions  *session.Issuer
}

// Bucket says who may use a bucket.
type Bucket struct {
	Guard     *auth.Guard     // nil if everyone may read the bucket; it also checks Addresses
	Addresses *auth.Addresses // the bucket's ip_filter; nil if it has none
	// Certificate is the rule that requires a certificate, which Guard checks too; nil if none is required.
	Certificate auth.Rule
}

// New builds the guards of a configuration. The goroutines that it starts, for example to fetch keys, end
// with ctx, also if New fails.
func New(ctx context.Context, cfg *config.Config, o Options) (*Guards, error) {
	tokens, err := openVerifiers(ctx, cfg, o)
	if err != nil {
		return nil, fmt.Errorf("jwt: %w", err)
	}
	claims, err := conditionsOf(cfg.JWT.AdminClaims)
	if err != nil {
		return nil, fmt.Errorf("jwt.admin_claims: %w", err)
	}
	if len(claims) > 0 {
		claims = append(claims, auth.Unbound()) // the admin listener does not see the certificates of clients
	}
	bl := &builder{cfg: cfg, verifiers: tokens, certificates: o.Certificates, log: o.Log, metrics: o.Metrics}
	sessions, err := sessionsOf(cfg, tokens[""])
	if err != nil {
		return nil, fmt.Errorf("sessions: %w", err)
	}
	if sessions != nil {
		bl.sessions = sigv4.NewSessions(sessions)
	}
	buckets := make(map[string]Bucket, len(cfg.Buckets))
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		if buckets[b.Name], err = bl.bucketOf(ctx, b); err != nil {
			return nil, fmt.Errorf("bucket %s: %w", b.Name, err)
		}
	}
	operators := newOperators(auth.NewOperators(tokens[""], claims), cfg, buckets)
	return &Guards{verifiers: tokens, buckets: buckets, operators: operators, sessions: sessions}, nil
}

// Bucket returns who may use a bucket. name must be that of a bucket in the configuration.
func (g *Guards) Bucket(name string) Bucket { return g.buckets[name] }

// Operators returns the guard for the tokens of operators; nil if there are none, or if g is nil.
func (g *Guards) Operators() *Operators {
	if g == nil {
		return nil
	}
	return g.operators
}

// Conditions returns the conditions on claims that a configuration describes.
func Conditions(all []config.Condition) ([]auth.Condition, error) { return conditionsOf(all) }

// builder has what the guards of all buckets share.
type builder struct {
	cfg          *config.Config
	verifiers    verifiers
	sessions     *sigv4.Sessions // nil if they are off
	certificates auth.CertificateVerifier
	log          *slog.Logger
	metrics      *metrics.Set
}

func (bl *builder) bucketOf(ctx context.Context, b *config.Bucket) (made Bucket, err error) {
	if made.Guard, err = bl.guardOf(ctx, b); err != nil {
		return made, err
	}
	if made.Addresses = auth.NewAddresses(b.IPFilter.Allow, b.IPFilter.Block); made.Addresses != nil {
		made.Guard = made.Guard.Behind(made.Addresses)
	}
	certificates, err := bl.certificatesOf(&b.Auth)
	if err != nil || certificates == nil {
		return made, err
	}
	made.Guard = made.Guard.WithCertificates(certificates)
	if certificates.Required {
		made.Certificate = certificates
	}
	return made, nil
}

// guardOf creates the guard of a bucket, without its rules on addresses and certificates; nil if it needs none.
func (bl *builder) guardOf(ctx context.Context, b *config.Bucket) (*auth.Guard, error) {
	policyRules, err := bl.policyServerRules(ctx, b)
	switch {
	case err != nil:
		return nil, err
	case !b.Auth.Enabled && policyRules == nil:
		return nil, nil
	case !b.Auth.Enabled:
		return auth.NewGuard(true, nil, policyRules), nil
	}
	schemes, rules, err := bl.verifiers.guard(bl.cfg, b)
	if err != nil {
		return nil, err
	}
	signatures, err := signatureSchemes(&b.Auth, bl.sessions)
	if err != nil {
		return nil, err
	}
	rights, err := rightsOf(b.Auth.JWT.WriteClaims, b.Auth.JWT.DeleteClaims)
	if err != nil {
		return nil, err
	}
	schemes = append(schemes, signatures...)
	return withSizes(auth.NewGuard(b.Auth.Public, schemes, append(rules, policyRules...)).WithRights(rights), b), nil
}
