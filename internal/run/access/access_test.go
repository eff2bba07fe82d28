package access

import (
	"log/slog"
	"net/http"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/testkit"
)

// No file can describe this configuration, but a node runs it while it waits for a restart.
func TestABucketWhoseCredentialsAreAllRevokedStaysClosed(t *testing.T) {
	cfg, _, err := config.Parse("c.yaml", []byte(`
node: {name: n}
cache: {ttl: 1h}
jwt: {enabled: true, audience: a, algorithm: HS256, secret: "${A}1"}
sessions: {keys: [{id: s, secret: "${A}2"}]}
buckets:
  - name: b
    s3: {bucket: b}
    auth:
      enabled: true
      jwt: {enabled: true}
      sessions: true
      sigv4: {keys: [{access_key: ANN, secret_key: "${A}3"}]}
      signed_urls: {keys: [{id: u, secret: "${A}4"}]}
`), func(string) (string, bool) { return "0123456789abcdef0123456789abcdef", true })
	testkit.Must(t, err)
	for name, waiting := range map[string]*config.Config{"everything": {}, "the shared keys": {Buckets: cfg.Buckets}} {
		guards, err := New(t.Context(), cfg.RevokedBy(waiting),
			Options{Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet()})
		testkit.Must(t, err)
		stranger := &auth.Request{Bucket: "b", Method: "GET", Target: "/b/k", Action: auth.Read, Header: http.Header{}}
		if _, err := guards.Bucket("b").Guard.Authorize(t.Context(), stranger); err == nil {
			t.Errorf("without %s, a stranger may read", name)
		}
	}
}

func TestAPublicBucketClosesBeforeTheRestart(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	parse := func(top, rules string) *config.Config {
		text := top + "\ncache: {ttl: 1h}\nbuckets: [{name: b, s3: {bucket: b}, auth: {" + rules + "}}]"
		cfg, _, err := config.Parse("c.yaml", []byte(text), func(string) (string, bool) { return "", false })
		testkit.Must(t, err)
		return cfg
	}
	const tokens = "jwt: {enabled: true, audience: a, algorithm: HS256, secret: " + secret + "}"
	const keys = "sigv4: {keys: [{access_key: ANN, secret_key: " + secret + "}]}"
	for rules, top := range map[string]string{
		"enabled: true":                                 tokens,
		"enabled: true, " + tokens:                      "",
		"enabled: true, " + keys:                        "",
		"enabled: true, s3: {enabled: true}":            "",
		"enabled: true, sessions: true, " + keys:        "sessions: {keys: [{id: s, secret: s" + secret + "}]}",
		"enabled: true, certificates: {required: true}": "server: {trusted_proxies: [127.0.0.1], client_cert_header: true, tls: {client_ca: ca}}",
	} {
		guards, err := New(t.Context(), parse("", "enabled: false").RevokedBy(parse(top, rules)),
			Options{Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet()})
		testkit.Must(t, err)
		stranger := &auth.Request{Bucket: "b", Method: "GET", Target: "/b/k", Action: auth.Read, Header: http.Header{}}
		if _, err := guards.Bucket("b").Guard.Authorize(t.Context(), stranger); err == nil {
			t.Errorf("with %s, a stranger may read, want a refusal", rules)
		}
	}
}
