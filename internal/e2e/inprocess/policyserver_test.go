package inprocess

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// TestAPolicyServerDecides checks that a bucket with a policy server serves only what the
// server allows, from the cache too, and nothing if the server does not answer. Refused
// requests do not reach S3.
func TestAPolicyServerDecides(t *testing.T) {
	var requests atomic.Int64
	policy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		var q struct {
			Input struct{ Bucket, Path, Method string }
		}
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil || r.URL.Path != "/v1/data/authz/allow" || q.Input.Bucket != bucket {
			t.Errorf("%s: %+v, %v", r.URL.Path, q, err)
		}
		if strings.HasPrefix(q.Input.Path, "/open/") {
			_, _ = io.WriteString(w, `{"result": true}`)
			return
		}
		_, _ = io.WriteString(w, `{"result": false}`)
	}))
	defer policy.Close()
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		cfg.Buckets[0].OPA = &config.OPA{
			PolicyPath: "authz/allow", PolicyServer: config.PolicyServer{URL: policy.URL, Timeout: 5 * time.Second},
		}
	})
	o := c.put("open/o", 1000, s3test.Meta{})
	secret := c.put("closed/o", 1000, s3test.Meta{})
	for range 2 {
		for i := range c.Nodes {
			c.read(i, o)
			status, body := c.status(i, c.target(i, secret.Key).Path)
			if status != http.StatusForbidden || !strings.Contains(body, "<Code>AccessDenied</Code>") {
				t.Errorf("a refused request: %d %s", status, body)
			}
		}
	}
	if n := requests.Load(); n != 8 { // decisions are not cached
		t.Errorf("the policy server received %d requests, want 8", n)
	}
	for _, r := range c.S3.Requests() {
		if strings.Contains(r.Key, "closed") {
			t.Errorf("S3 received a refused request: %+v", r)
		}
	}
	policy.Close()
	if status, _ := c.status(0, c.target(0, o.Key).Path); status != http.StatusForbidden {
		t.Errorf("without a policy server: %d", status)
	}
}

// TestOpenFGADecides checks that a node asks OpenFGA about each client and object, and that clients without a
// token do not reach it.
func TestOpenFGADecides(t *testing.T) {
	var requests atomic.Int64
	policy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		var q struct {
			Tuple struct{ User, Relation, Object string } `json:"tuple_key"`
		}
		err := json.NewDecoder(r.Body).Decode(&q)
		if err != nil || r.URL.Path != "/stores/S/check" || r.Header.Get("Authorization") != "Bearer fga-t0ken" {
			t.Errorf("%s: %v, %v", r.URL.Path, r.Header, err)
		}
		_, _ = fmt.Fprintf(w, `{"allowed": %t}`,
			q.Tuple.User == "user:ann" && q.Tuple.Relation == "viewer" && q.Tuple.Object == "file:"+bucket+"/o")
	}))
	defer policy.Close()
	text := "jwt: {enabled: true, algorithm: HS256, secret: " + tokenSecret + "}\n" +
		"cache: {ttl: 1h}\nbuckets: [{name: b, s3: {bucket: o}, auth: {enabled: true, challenge: bearer}, " +
		"authorization: {type: openfga, openfga_url: \"" + policy.URL +
		"\", openfga_store: S, token: fga-t0ken, openfga_timeout: 5s}}]"
	file := inproc.Config(t, text)
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.JWT, cfg.Buckets[0].Auth, cfg.Buckets[0].Authorization = file.JWT, file.Buckets[0].Auth, file.Buckets[0].Authorization
	})
	c.put("o", 1000, s3test.Meta{})
	c.put("p", 1000, s3test.Meta{})
	for range 2 { // the second time with cached decisions
		for _, q := range []struct {
			subject, key string
			status       int
		}{
			{"ann", "o", http.StatusOK},
			{"ann", "p", http.StatusForbidden},
			{"bob", "o", http.StatusForbidden},
			{"", "o", http.StatusUnauthorized},
		} {
			header := http.Header{}
			if q.subject != "" {
				header.Set("Authorization", "Bearer "+tokenOf(q.subject, time.Hour))
			}
			c.do(0, http.MethodGet, c.target(0, q.key), header).StatusIs(q.status)
		}
	}
	if n := requests.Load(); n != 3 {
		t.Errorf("OpenFGA received %d questions, want 3", n)
	}
	for _, r := range c.S3.Requests() {
		if r.Key != "o" {
			t.Errorf("S3 received a refused request: %+v", r)
		}
	}
}

// TestPathsForAPolicyServer checks which path a policy sees, with and without the bucket's prefix. The
// prefix is the same for all ways to address the bucket, so a policy for paths has no gap.
func TestPathsForAPolicyServer(t *testing.T) {
	paths := make(chan string, 1)
	policy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct{ Input struct{ Path string } }
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			t.Error(err)
		}
		paths <- q.Input.Path
		_, _ = io.WriteString(w, `{"result": true}`)
	}))
	defer policy.Close()
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		for _, b := range []config.Bucket{
			{Name: "keys", PathPrefix: "/a/keys"}, {Name: "full", PathPrefix: "/a/full"}, {Name: "top", PathPrefix: "/"},
		} {
			made := cfg.Buckets[0]
			made.Name, made.PathPrefix = b.Name, b.PathPrefix
			made.OPA = &config.OPA{
				PolicyPath: "authz/allow", FullPath: b.Name != "keys",
				PolicyServer: config.PolicyServer{URL: policy.URL, Timeout: 5 * time.Second},
			}
			cfg.Buckets = append(cfg.Buckets, made)
		}
	})
	c.put("x/o", 1000, s3test.Meta{})
	for path, want := range map[string]string{
		"/a/keys/x/o": "/x/o", "/keys/x/o": "/x/o", "/a/full/x/o": "/a/full/x/o",
		"/full/x/o": "/a/full/x/o", "/x/o": "/x/o", "/top/x/o": "/x/o",
	} {
		u := c.target(0, "")
		u.Path = path
		c.do(0, http.MethodGet, u, nil).StatusIs(http.StatusOK)
		select {
		case got := <-paths:
			if got != want {
				t.Errorf("%s: the policy saw %s, want %s", path, got, want)
			}
		default:
			t.Errorf("%s: the policy was not asked", path)
		}
	}
}

// TestAPolicyServerWithATokenAndACertificate uses a policy server that requires a token and has
// a certificate of a private CA. The CA's file was saved on Windows.
func TestAPolicyServerWithATokenAndACertificate(t *testing.T) {
	policy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"result": %t}`, r.Header.Get("Authorization") == "Bearer opa-t0ken")
	}))
	defer policy.Close()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: policy.Certificate().Raw})
	path := filepath.Join(t.TempDir(), "ca.pem")
	testkit.Must(t, os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(string(authority), "\n", "\r\n")), 0o600))
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Buckets[0].OPA = &config.OPA{
			PolicyPath: "authz/allow", PolicyServer: config.PolicyServer{
				URL: policy.URL, Timeout: 5 * time.Second, Token: "opa-t0ken", CAFile: path,
			},
		}
	})
	c.read(0, c.put("o", 1000, s3test.Meta{}))
}

// TestReadsWithoutADecision checks that a policy server without an answer allows reads only if the
// configuration says so.
func TestReadsWithoutADecision(t *testing.T) {
	policy := "http://" + testkit.RefusingAddress(t)
	for mode, want := range map[string]int{"closed": http.StatusForbidden, "open": http.StatusOK} {
		text := "cache: {ttl: 1h}\nbuckets: [{name: b, s3: {bucket: o}, auth: {enabled: false}, " +
			"authorization: {type: opa, opa_url: \"" + policy +
			"\", opa_policy_path: a, opa_fail_mode: " + mode + "}}]"
		file, warnings, err := config.Parse("test", []byte(text), inproc.NoEnv)
		if err != nil || len(warnings) > 0 != (mode == "open") {
			t.Fatal(mode, warnings, err)
		}
		c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) { cfg.Buckets[0].Authorization = file.Buckets[0].Authorization })
		o := c.put("o", 1000, s3test.Meta{})
		if status, _ := c.status(0, c.target(0, o.Key).Path); status != want {
			t.Errorf("%s: %d, want %d", mode, status, want)
		}
	}
}
