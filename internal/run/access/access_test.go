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
