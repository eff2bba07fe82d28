package run

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"rookery/admin"
	"rookery/internal/auth/certs"
	"rookery/internal/config"
	"rookery/internal/run/yatagarasu"
)

// serveAdmin serves the admin API until the node closes.
func serveAdmin(e env, ln net.Listener, h http.Handler) (*http.Server, error) {
	ln, err := secureAdmin(e, ln)
	if err != nil {
		return nil, err
	}
	s := &http.Server{
		Handler: h, ReadHeaderTimeout: 10 * time.Second, ErrorLog: slog.NewLogLogger(e.log.Handler(), slog.LevelDebug),
	}
	e.life.serve("operators", s, func() error { return s.Serve(ln) })
	return s, nil
}

// secureAdmin adds TLS to the admin listener if it is configured.
func secureAdmin(e env, ln net.Listener) (net.Listener, error) {
	if e.cfg.Admin.Token == "" && len(e.cfg.Admin.Tokens)+len(e.cfg.JWT.AdminClaims) == 0 && e.cfg.Admin.Exposed() {
		e.log.Warn("the admin listener is reachable from other machines, which can read its metrics; "+
			"without admin.token and jwt.admin_claims everything else is refused",
			"address", ln.Addr().String())
	}
	followed, err := openAdminTLS(e.cfg)
	if followed == nil {
		return ln, err
	}
	e.metrics.NewGauge("rookery_admin_certificate_expiry_seconds", func() float64 {
		return time.Until(followed.Value().Expires()).Seconds()
	})
	ln = tls.NewListener(ln, certs.ServerTLS(followed, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"},
	}))
	watch(e, "admin_tls", followed, func(*certs.Material) error { return nil })
	return ln, nil
}

// openAdminTLS reads the certificates of the admin listener; nil if it does not use TLS.
func openAdminTLS(cfg *config.Config) (*certs.Followed[*certs.Material], error) {
	t := cfg.Admin.TLS
	if t == nil {
		return nil, nil
	}
	followed, err := certs.Open(certs.Files{Cert: t.Cert, Key: t.Key, CA: t.ClientCA})
	if err != nil {
		return nil, fmt.Errorf("admin.tls: %w", err)
	}
	return followed, nil
}

// newAdminHandler returns the admin API. If the configuration is one of Yatagarasu, it also returns a facade, and
// the metrics page has Yatagarasu's metrics too. Otherwise the facade is nil.
func newAdminHandler(
	e env, o admin.Options, live *current, t *telemetry, isReady func() bool,
) (http.Handler, *yatagarasu.Facade) {
	if !e.cfg.IsOld() {
		return admin.New(o), nil
	}
	f := yatagarasu.New(yatagarasu.Options{
		Metrics: o.WriteMetrics, Ready: isReady, Stats: o.Stats, Prewarm: o.Prewarm, Version: e.options.Version,
		Buckets: func() []yatagarasu.Bucket { return facadeBuckets(live.get()) },
		Readout: &t.readout, Durations: t.durations.facade,
	})
	o.WriteMetrics = f.WriteMetrics
	f.Admin = admin.New(o)
	return f.Admin, f
}

// facadeBuckets returns the state of the buckets.
func facadeBuckets(g *generation) []yatagarasu.Bucket {
	all := make([]yatagarasu.Bucket, len(g.cfg.Buckets))
	for i := range all {
		b := &g.cfg.Buckets[i]
		all[i] = yatagarasu.Bucket{Name: b.Name, Private: b.Auth.Enabled, Healthy: g.origins[b.Name].Healthy()}
	}
	return all
}
