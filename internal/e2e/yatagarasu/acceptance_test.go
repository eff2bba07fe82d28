package yatagarasu

import (
	"encoding/json"
	"fmt"
	"image"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// newS3 returns an S3 whose bucket has the object "o" with a text.
func newS3(t *testing.T, text string) *s3test.Server {
	t.Helper()
	if os.Getenv(program) == "" {
		t.Skip(program + " does not name the program: make test-yatagarasu")
	}
	s3 := s3test.Start(t)
	put(s3, "o", text)
	return s3
}

func put(s3 *s3test.Server, key, text string) {
	s3.Put(pattern.Object{Bucket: bucket, Key: key, Version: text, Size: int64(len(text))}, s3test.Meta{Text: text})
}

// Without cache.enabled, clients see a new version at once. The node stops cleanly.
func TestTheFirstFile(t *testing.T) {
	s3 := newS3(t, "old")
	s := start(t, newTestbed(t, s3.URL, s3.URL), "testdata/first.yaml")
	put(s3, "downloads", "of the site")
	s.want("GET", "/site/o", "", 200, "old")
	put(s3, "o", "new")
	s.want("GET", "/site/o", "", 200, "new")
	s.want("GET", "/site/downloads/o", "", 200, "new")
	s.want("GET", "/site/unknown", "", 404, "")
	s.want("GET", "/downloads/o", "", 404, "")
	s.want("PUT", "/site/o", "", 405, "")
	s.want("GET", "/site/../o", "", 400, "")
	s.want("GET", "/health", "", 200, `"status":"healthy"`)
	s.want("GET", "/metrics", "", 200, `http_requests_by_bucket_total{bucket="site"}`)
	s.want("POST", "/admin/reload", "Authorization: Bearer "+token(), 403, "no token is configured")
	testkit.Must(t, s.Terminate(t.Context()))
}

// A TTL of 0 turns the cache off, whatever an object's headers say. A replica still answers for a failed primary.
func TestUncachedBuckets(t *testing.T) {
	s3 := newS3(t, "text")
	year := s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=31536000"}}}
	testbed := newTestbed(t, s3.URL, "")
	testbed.keepsBuckets = true
	for _, name := range []string{"a/o", "b/o", "c/o"} {
		s3.PutText(name, "old", year)
	}
	s3.PutText("d/only", "of the replica", year)
	s := start(t, testbed, "../../config/testdata/old/uncached.yaml")
	for _, text := range []string{"old", "new"} {
		s.want("GET", "/inherits/o", "", 200, text)
		s.want("GET", "/replicated/o", "", 200, text)
		s.want("GET", "/cached/o", "", 200, "old")
		for _, name := range []string{"a/o", "b/o", "c/o"} {
			s3.PutText(name, "new", year)
		}
	}
	s3.Script("c", "only", slices.Repeat([]s3test.Stub{{Status: http.StatusInternalServerError}}, 10)...)
	s.want("GET", "/replicated/only", "", 200, "of the replica")
}

func TestTokens(t *testing.T) {
	s := start(t, newTestbed(t, newS3(t, "text").URL, ""), "testdata/tokens.yaml")
	s.want("GET", "/brand/o", "", 200, "text")
	s.want("GET", "/brand/o", "Authorization: Basic eDp5", 200, "text")
	web, other := token("team", "web"), token("team", "sales")
	got := s.send("GET", "/reports/o", "", "")
	if got.Status != 401 || !strings.HasPrefix(got.Header.Get("WWW-Authenticate"), "Bearer") {
		t.Errorf("without a token: %d %q", got.Status, got.Header)
	}
	s.want("GET", "/reports/o", "Authorization: Bearer "+web, 200, "text")
	s.want("GET", "/reports/o", "X-Access-Token: Token "+web, 200, "text")
	s.want("GET", "/reports/o?access_token="+web, "", 200, "text")
	s.want("GET", "/reports/o?access_token="+web, "Authorization: Bearer "+web, 200, "text")
	s.want("GET", "/reports/o", "Authorization: Bearer "+other, 403, "")
	s.want("GET", "/reports/unknown", "Authorization: Bearer "+web, 404, "")
}

// The operators' scripts purge, reload and read the statistics on the clients' port.
func TestOperatorsScripts(t *testing.T) {
	s3 := newS3(t, "old")
	s := start(t, newTestbed(t, s3.URL, s3.URL), "testdata/tokens.yaml")
	operator, reader := "Authorization: Bearer "+token("role", "operator"), "Authorization: Bearer "+token("team", "web")
	s.want("GET", "/brand/o", "", 200, "old")
	put(s3, "o", "new")
	s.want("GET", "/brand/o", "", 200, "old") // from the cache
	s.want("POST", "/admin/cache/purge", reader, 401, "error")
	s.want("GET", "/brand/o", "", 200, "old")
	s.want("POST", "/admin/cache/purge", operator, 200, `"status":"success"`)
	s.want("GET", "/brand/o", "", 200, "new")
	s.want("GET", "/admin/cache/stats", operator, 200, `"hit_rate"`)

	text := testkit.ReadFile(t, s.config)
	testkit.Must(t, os.WriteFile(s.config, []byte(strings.ReplaceAll(string(text), "/brand", "/logos")), 0o600))
	s.Until(t, "a reload", func() bool { // the node may be reloading the file by itself
		return s.send("POST", "/admin/reload", operator, "").Status == 200
	})
	s.want("GET", "/logos/o", "", 200, "new")
	s.want("GET", "/brand/o", "", 404, "")
}

// A bucket's limit applies to hits too, and reads are in the audit log. The file's Redis cannot be reached.
func TestLimits(t *testing.T) {
	s := start(t, newTestbed(t, newS3(t, "text").URL, ""), "testdata/limits.yaml")
	answers := map[int]int{}
	for range 20 {
		answers[s.send("GET", "/o", "", "").Status]++
	}
	if answers[200] < 3 || answers[429] == 0 || answers[200]+answers[429] != 20 {
		t.Errorf("answers by status: %v", answers)
	}
	s.want("GET", "/metrics", "", 200, fmt.Sprintf(`rate_limit_exceeded_total{bucket="media-files"} %d`, answers[429]))
	s.want("GET", "/metrics", "", 200, `yatagarasu_cache_misses_by_bucket_layer{bucket="media-files",layer="redis"} 1`)
	s.Until(t, "the reads are in the audit log", func() bool {
		log, _ := os.ReadFile(filepath.Join(s.testbed.dir, "audit.log"))
		return strings.Count(string(log), `"read"`) >= answers[200]
	})
}

// The policy server gets the whole path of the request.
func TestPolicies(t *testing.T) {
	opa := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var query struct {
			Input struct {
				Path   string
				Claims map[string]any `json:"jwt_claims"`
			}
		}
		text, _ := io.ReadAll(r.Body)
		_ = json.Unmarshal(text, &query) // without an answer the policy refuses
		fmt.Fprintf(w, `{"result": %t}`, strings.HasPrefix(query.Input.Path, "/ledgers/") && query.Input.Claims["role"] == "auditor")
	}))
	defer opa.Close()
	s := start(t, newTestbed(t, newS3(t, "text").URL, opa.URL), "testdata/policies.yaml")
	s.want("GET", "/ledgers/o", "", 401, "")
	s.want("GET", "/ledgers/o", "Authorization: Bearer "+token("role", "auditor"), 200, "text")
	s.want("GET", "/ledgers/o", "Authorization: Bearer "+token(), 403, "")
}

// TestOtherFiles starts a node with each file in the folder that ROOKERY_YATAGARASU_FILES names. Public buckets
// serve their object, and the others require a token. Public buckets with watermarks mark a PNG.
func TestOtherFiles(t *testing.T) {
	folder := os.Getenv("ROOKERY_YATAGARASU_FILES")
	if folder == "" {
		t.Skip("ROOKERY_YATAGARASU_FILES names no folder with configuration files")
	}
	files, err := filepath.Glob(filepath.Join(folder, "*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %d files, %v", folder, len(files), err)
	}
	s3, others := newS3(t, "text"), httptest.NewServer(http.NotFoundHandler())
	defer others.Close()
	putPicture(t, s3, "o.png")
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text := testkit.ReadFile(t, file)
			var old struct {
				Buckets []struct {
					Prefix          string `yaml:"path_prefix"`
					Auth, Watermark struct{ Enabled bool }
				}
			}
			testkit.Must(t, yaml.Unmarshal(text, &old))
			s := start(t, newTestbed(t, s3.URL, others.URL), file)
			for _, b := range old.Buckets {
				path := strings.TrimSuffix(b.Prefix, "/") + "/o"
				if b.Auth.Enabled {
					s.want("GET", path, "", 401, "")
					continue
				}
				if b.Watermark.Enabled {
					s.wantPicture(path+".png", "png", image.Pt(400, 200), true)
					continue
				}
				s.want("GET", path, "", 200, "text")
				s.want("GET", path+"/unknown", "", 404, "")
			}
			s.want("GET", "/metrics", "", 200, "http_requests_total")
		})
	}
}
