package inprocess

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// facadeNode is a node with a configuration of Yatagarasu.
type facadeNode struct{ *inproc.World }

func newFacadeNode(t *testing.T) *facadeNode {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{}}
	f := &facadeNode{inproc.NewWorld(t, client.Do)}
	text := fmt.Sprintf(`compat: yatagarasu
server: {address: 127.0.0.1, port: 8080}
metrics: {port: 9090}
node: {name: old, data_dir: %q}
cache: {enabled: true}
jwt: {enabled: true, algorithm: HS256, secret: %s, token_sources: [{type: bearer}],
  admin_claims: [{claim: role, operator: equals, value: admin}]}
buckets:
  - {name: public, path_prefix: /public, s3: {bucket: b, region: eu-1, endpoint: "%s", access_key: A, secret_key: S},
     auth: {enabled: false}}
  - {name: private, path_prefix: /private, auth: {enabled: true},
    s3: {bucket: b, region: eu-1, endpoint: "%[3]s", access_key: A, secret_key: S, rate_limit: {requests_per_second: 1}}}
`, f.Dir, tokenSecret, f.S3.URL)
	f.Listen(func() string { return text }, run.Options{Version: "v1"})
	<-f.Node.Joined()
	t.Cleanup(client.CloseIdleConnections)
	return f
}

// do sends a request to the clients' port. role is that of the token; "" sends none.
func (f *facadeNode) do(method, path, role, body string) web.Response {
	f.T.Helper()
	options := []web.Option{web.Body(body)}
	if role != "" {
		claims := web.Claims{"sub": "ann", "role": role, "exp": time.Now().Add(time.Hour).Unix()}
		options = append(options, web.Bearer(web.Token(tokenSecret, claims)))
	}
	return f.Do(method, path, options...)
}

func TestTheAdminAPIOfYatagarasu(t *testing.T) {
	f := newFacadeNode(t)
	f.S3.Put(pattern.Object{Bucket: "b", Key: "a/o", Version: "1", Size: 1000}, s3test.Meta{})
	read := func() {
		t.Helper()
		f.do("GET", "/public/a/o", "", "").RequireStatus(200)
	}
	read()
	testkit.Until(t, "the object is stored", func() bool {
		return strings.Contains(f.scrape(f.AdminURL), "\nrookery_flights 0\n")
	})
	read()
	for _, c := range []struct {
		method, path, body string
		status             int
		want               string // fields of the answer
	}{
		{
			"GET", "/admin/cache/stats", "", 200,
			`{"status": "success", "data": {"hits": 1, "misses": 1, "hit_rate": "0.5000", "current_item_count": 1}}`,
		},
		{"GET", "/admin/cache/stats/public", "", 200, `{"status": "success", "bucket": "public", "data": {"hits": 1}}`},
		{"GET", "/admin/cache/stats/unknown", "", 404, `{"status": "error"}`},
		{
			"GET", "/admin/cache/info?key=public:a/o", "", 200,
			`{"status": "success", "data": {"bucket": "public", "object_key": "a/o", "content_length": 1000}}`,
		},
		{"POST", "/admin/cache/purge/public/a/o", "", 200, `{"status": "success", "bucket": "public", "path": "/a/o", "deleted": true}`},
		{"GET", "/admin/cache/info?key=public:a/o", "", 404, `{"status": "error"}`},
		{"POST", "/admin/cache/purge/public", "", 200, `{"status": "success", "bucket": "public"}`},
		{
			"POST", "/admin/cache/purge/unknown", "", 400,
			`{"status": "error", "message": "no bucket \"unknown\" is configured on this node"}`,
		},
		{"POST", "/admin/cache/purge", "", 200, `{"status": "success", "message": "Cache purged successfully"}`},
		{"POST", "/admin/cache/purge", `{"bucket": "public", "key": "a/o"}`, 200, `{"status": "success"}`},
		{"POST", "/admin/cache/purge", `{"key": "a/o"}`, 400, `{"status": "error"}`},
		{"POST", "/admin/cache/prewarm", "", 400, `{"status": "error"}`},
		{
			"POST", "/admin/cache/prewarm", `{"bucket": "public", "path": "/a", "max_files": 3}`, 400,
			`{"status": "error", "message": "unknown field \"max_files\""}`,
		},
		{"GET", "/admin/cache/prewarm/status/unknown", "", 404, `{"status": "error"}`},
		{"POST", "/admin/reload", "", 200, `{"status": "success", "config_generation": 2}`},
	} {
		for role, want := range map[string]int{"": 401, "reader": 401, "admin": c.status} {
			got := f.do(c.method, c.path, role, c.body).StatusIs(want)
			if role == "admin" {
				hasFields(t, c.method+" "+c.path, got.Text(), c.want)
			}
		}
	}
}

// A client without a token is refused before its body is read.
func TestBodiesOfStrangersAreNotRead(t *testing.T) {
	f := newFacadeNode(t)
	for _, path := range []string{"/admin/cache/purge", "/admin/cache/prewarm"} {
		conn, err := net.Dial("tcp", f.Address)
		testkit.Must(t, err)
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: h\r\nContent-Length: 100\r\n\r\n", path)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		testkit.Must(t, err)
		defer response.Body.Close()
		if response.StatusCode != 401 || !response.Close {
			t.Errorf("%s: %d, closes: %v", path, response.StatusCode, response.Close)
		}
	}
}

// hasFields checks that a JSON object has all fields of another one.
func hasFields(t *testing.T, what, text, want string) {
	t.Helper()
	var got, fields map[string]any
	testkit.Must(t, json.Unmarshal([]byte(want), &fields))
	if err := json.Unmarshal([]byte(text), &got); err != nil {
		t.Errorf("%s: %v in %s", what, err, text)
	}
	for name, value := range fields {
		if inner, isObject := value.(map[string]any); isObject {
			one, err := json.Marshal(got[name])
			two, _ := json.Marshal(inner)
			if err == nil {
				hasFields(t, what+": "+name, string(one), string(two))
			}
			continue
		}
		if got[name] != value {
			t.Errorf("%s: %s is %v, want %v", what, name, got[name], value)
		}
	}
}

// A task reads the prefix, and its progress has Yatagarasu's fields.
func TestPrewarmingAsInYatagarasu(t *testing.T) {
	f := newFacadeNode(t)
	f.S3.Put(pattern.Object{Bucket: "b", Key: "a/o", Version: "1", Size: 1000}, s3test.Meta{})
	res := f.do("POST", "/admin/cache/prewarm", "admin",
		`{"bucket": "public", "path": "/a/", "recursive": true, "max_depth": null}`)
	var task struct {
		ID string `json:"task_id"`
	}
	if err := json.Unmarshal(res.Body, &task); err != nil || res.Status != 201 || task.ID == "" {
		t.Fatalf("%d %s: %v", res.Status, res.Text(), err)
	}
	testkit.Until(t, "the task completes", func() bool {
		res = f.do("GET", "/admin/cache/prewarm/status/"+task.ID, "admin", "")
		return strings.Contains(res.Text(), `"completed"`)
	})
	hasFields(t, "task", res.Text(), `{"bucket": "public", "path": "a/", "files_scanned": 1, "files_cached": 1, "bytes_cached": 1000}`)
	f.do("DELETE", "/admin/cache/prewarm/"+task.ID, "admin", "").StatusIs(409)
	f.do("GET", "/admin/cache/prewarm/tasks", "admin", "").BodyContains(task.ID)
}

func TestProbesOfYatagarasu(t *testing.T) {
	f := newFacadeNode(t)
	text := f.do("GET", "/health", "", "").Text()
	hasFields(t, "/health", text, `{"status": "healthy", "version": "v1"}`)
	text = f.do("GET", "/ready", "", "").Text()
	hasFields(t, "/ready", text, `{"status": "ready", "backends": {"public": {"status": "ready"}}}`)
	f.do("OPTIONS", "/public/o", "", "").StatusIs(200).FirstHeaderIs("Allow", "GET, HEAD, OPTIONS")
	f.Node.Drain()
	f.do("GET", "/ready", "", "").StatusIs(503).BodyContains(`"status":"unavailable"`)
}

// scrape reads the metrics as Prometheus does.
func (f *facadeNode) scrape(address string) string {
	f.T.Helper()
	accept := web.Header("Accept", "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5")
	return f.Get(address+"/metrics", accept).Text()
}

// Both ports have all of Yatagarasu's metrics, with the values of this node.
func TestMetricsOfYatagarasu(t *testing.T) {
	f := newFacadeNode(t)
	f.S3.Put(pattern.Object{Bucket: "b", Key: "o", Version: "1", Size: 1000}, s3test.Meta{})
	for _, c := range []struct {
		path, role string
		status     int
	}{
		{"/public/o", "", 200},
		{"/public/o", "", 200},
		{"/public/unknown", "", 404},
		{"/private/o", "", 401},
		{"/private/../o", "", 400},
	} {
		f.do("GET", c.path, c.role, "").StatusIs(c.status)
		testkit.Until(t, "the object is in memory", func() bool { // the first reader gets it before it is stored
			return strings.Contains(f.scrape(f.AdminURL), "\n"+`yatagarasu_cache_items_by_layer{layer="memory"} 1`+"\n")
		})
	}
	names := testkit.ReadFile(t, "../../run/yatagarasu/testdata/metrics.txt")
	for which, address := range map[string]string{"clients": f.URL, "operators": f.AdminURL} {
		page := f.scrape(address)
		parser := expfmt.NewTextParser(model.LegacyValidation)
		all, err := parser.TextToMetricFamilies(strings.NewReader(page))
		if err != nil {
			t.Fatalf("%s: %v", which, err)
		}
		for name := range strings.FieldsSeq(string(names)) {
			if len(all[name].GetMetric()) == 0 {
				t.Errorf("the page for %s has no %s", which, name)
			}
		}
		if own := all["rookery_requests_total"] != nil; own != (which == "operators") {
			t.Errorf("the page for %s has Rookery's metrics: %v", which, own)
		}
		for _, line := range []string{
			"http_requests_total 5", `http_requests_by_status_total{status="200"} 2`, `http_requests_by_status_total{status="404"} 1`,
			`http_requests_by_bucket_total{bucket="public"} 3`, `http_requests_by_method_total{method="GET"} 5`,
			"auth_failure_total 1", "auth_bypassed_total 3", "security_path_traversal_blocked_total 1", "yatagarasu_cache_hits_total 1",
			`yatagarasu_cache_hits_by_bucket_layer{bucket="public",layer="memory"} 1`, `backend_health{bucket="public"} 1`,
			`circuit_breaker_state{bucket="public"} 0`,
			`replica_health{bucket="private",replica="primary"} 1`, "yatagarasu_image_processing_total 0",
			`rate_limit_exceeded_total{bucket="private"} 0`, `bytes_received_total 0`,
		} {
			if !strings.Contains(page, "\n"+line+"\n") {
				t.Errorf("the page for %s has no line %s", which, line)
			}
		}
	}
}
