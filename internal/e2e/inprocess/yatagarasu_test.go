package inprocess

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	auditlog "rookery/internal/obs/audit"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// TestAnOldFileServes starts a node with a complete configuration file of Yatagarasu. It checks
// public and protected buckets, address filters, rate limits and the audit log.
func TestAnOldFileServes(t *testing.T) {
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	w := inproc.NewWorld(t, transport.RoundTrip)
	text := testkit.ReadFile(t, "../../config/testdata/yatagarasu.yaml")
	audited := filepath.Join(w.Dir, "audit.log")
	here := strings.NewReplacer(
		"http://127.0.0.1:9000", w.S3.URL, "/var/cache/yatagarasu", w.Dir, "/var/log/yatagarasu/audit.log",
		audited, "requests_per_second: 50}", "requests_per_second: 6}",
	).Replace(string(text))
	secrets := map[string]string{"S3_ACCESS_KEY": "A", "S3_SECRET_KEY": "S", "JWT_SECRET": tokenSecret}
	w.Getenv = func(name string) (string, bool) { v, ok := secrets[name]; return v, ok }
	w.Listen(func() string { return here }, run.Options{})
	token := func(role string) string {
		return web.Token(tokenSecret, web.Claims{"sub": "ann", "role": role, "exp": time.Now().Add(time.Hour).Unix()})
	}
	get := func(path, header, value string) (int, []byte) {
		var options []web.Option
		if header != "" {
			options = append(options, web.Header(header, value))
		}
		got := w.Get(path, options...)
		return got.Status, got.Body
	}
	for _, bucket := range []string{"acme-public", "acme-private"} {
		w.S3.Put(pattern.Object{Bucket: bucket, Key: "a/o", Version: "1", Size: 1000}, s3test.Meta{})
	}
	for i, c := range []struct {
		path, header, value string
		status              int
	}{
		{"/public/a/o", "", "", 200},
		{"/public?list-type=2", "", "", 403}, // reveals no more than Yatagarasu did
		{"/private/a/o", "", "", 403},
		{"/private/a/o", "X-Auth-Token", "Token " + token("reader"), 200},
		{"/private/a/o?token=" + token("writer"), "", "", 403},
		{"/private/a/o", "Authorization", "Bearer " + token("admin"), 200},
	} {
		status, body := get(c.path, c.header, c.value)
		if status != c.status {
			t.Errorf("%d: %.20s: %d, want %d: %.200s", i, c.path, status, c.status, body)
		}
		if status == 200 {
			o := pattern.Object{Bucket: "acme-" + strings.Split(c.path, "/")[1], Key: "a/o", Version: "1", Size: 1000}
			if err := o.Check(body, 0); err != nil || len(body) != 1000 {
				t.Errorf("%d: %d bytes, %v", i, len(body), err)
			}
		}
	}
	limited := false
	for range 1000 { // at some point there are more than six in a second from one address
		status, _ := get("/public/a/o", "", "")
		if limited = status == 429; limited {
			break
		}
	}
	if status, _ := get("/health", "", ""); !limited || status != 200 {
		t.Errorf("limited: %v; /health: %d", limited, status)
	}
	if err := w.Node.Close(t.Context()); err != nil {
		t.Error(err)
	}
	var reasons []string
	written := testkit.ReadFile(t, audited+".denied")
	for line := range strings.Lines(string(written)) {
		var e auditlog.Entry
		testkit.Must(t, json.Unmarshal([]byte(line), &e))
		reasons = append(reasons, e.Bucket+" "+e.Reason+" "+e.Subject)
	}
	if got := strings.Join(reasons, ", "); got != "public no_credentials , private no_credentials , private claims ann" {
		t.Errorf("recorded: %s", got)
	}
}
