package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
)

// watchScript runs the command against a server that gives these responses in turn, and then refuses. A response is a
// stream's body, or "" for a 503. It returns what the requests had as their cursor and token.
func watchScript(t *testing.T, responses []string, args ...string) (stdout, stderr string, requests []string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests = append(requests, r.Header.Get("Last-Event-Id")+" "+r.Header.Get("Authorization"))
		switch i := len(requests) - 1; {
		case r.URL.Path != "/photos" || r.URL.Query().Get("prefix") != "a &/" || !r.URL.Query().Has("events"):
			t.Errorf("the request is for %s", r.URL)
			w.WriteHeader(http.StatusNotFound)
		case i >= len(responses):
			http.Error(w, "<Error><Message>Access Denied</Message></Error>", http.StatusForbidden)
		case responses[i] == "":
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, responses[i])
		}
	}))
	environment := map[string]string{"ROOKERY_ENDPOINT": server.URL, "ROOKERY_BEARER": "client", "ROOKERY_TOKEN": "admin"}
	var out, errs bytes.Buffer
	p := &process{stdout: &out, stderr: &errs, getenv: func(name string) (string, bool) { v, ok := environment[name]; return v, ok }}
	code := runCommand(t.Context(), append([]string{"watch", "photos", "--prefix", "a &/"}, args...), p)
	server.Close()
	if code != exitFailed || !strings.Contains(errs.String(), "status 403: Access Denied") {
		t.Errorf("exit code %d, and the errors %q", code, errs.String())
	}
	return out.String(), errs.String(), requests
}

const createdWithControls = "data: {\"id\":\"e1\",\"type\":\"created\",\"key\":\"a\\n\\u001b[2J\u009b\",\"size\":5,\"time\":\"T1\"}\n\n"

func TestWatchCommandResumesAfterItsLastWholeMessage(t *testing.T) {
	stdout, stderr, requests := watchScript(t, []string{
		`data: {"id":"c1","type":"cursor"}` + "\n\n", "", createdWithControls + `id: e2` + "\n" + `data: {"id":"e2","ty`,
		`data: {"id":"e3","type":"reset","time":"T3"}` + "\n\n",
	}, "--after", "c0")
	want := []string{"c0 Bearer client", "c1 Bearer client", "c1 Bearer client", "e1 Bearer client", "e3 Bearer client"}
	if !slices.Equal(requests, want) || !strings.Contains(stderr, "resuming") {
		t.Errorf("requests %q, want %q; errors %q", requests, want, stderr)
	}
	rows := strings.Split(strings.TrimSpace(stdout), "\n")
	if len(rows) != 3 || !strings.HasPrefix(rows[0], "TIME") ||
		!slices.Equal(strings.Fields(rows[1])[:3], []string{"T1", "created", "5"}) ||
		!strings.Contains(rows[2], "events are missing") || strings.ContainsAny(stdout, "\x1b\u009b") {
		t.Errorf("the table is %q", stdout)
	}
}

func TestWatchCommandPrintsJSONWithoutControlCharacters(t *testing.T) {
	stdout, _, _ := watchScript(t, []string{`data: {"id":"c1","type":"cursor"}` + "\n\n" + createdWithControls}, "--json")
	var event struct{ ID, Key string }
	err := json.Unmarshal([]byte(stdout), &event)
	if err != nil || event.ID != "e1" || event.Key != "a\n\x1b[2J\u009b" || strings.ContainsAny(stdout, "\x1b\u009b") {
		t.Errorf("the output is %q: %v", stdout, err)
	}
}

func TestWatchCommandSignsWithAnAccessKey(t *testing.T) {
	verifier, err := sigv4.New([]sigv4.Key{{AccessKey: "KEY", Secret: trySecret}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := &auth.Request{Method: r.Method, Target: r.RequestURI, Host: r.Host, Header: r.Header, Action: auth.List}
		who, err := verifier.Identify(r.Context(), request)
		http.Error(w, fmt.Sprintf("<Error><Message>verified: %t</Message></Error>", err == nil && who != nil), http.StatusForbidden)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("\ufeff"+trySecret+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ flags, variable, want string }{
		{"--access-key KEY", trySecret + "\r", "verified: true"},
		{"--access-key KEY --secret-file FILE", "wrong", "verified: true"},
		{"--access-key KEY", "wrong", "verified: false"},
		{"--access-key KEY", "", "set --secret-file or ROOKERY_SECRET_KEY"},
		{"--secret-file FILE", "", "needs --access-key"},
		{"--access-key KEY --bearer-file FILE", trySecret, "can't be used together"},
	} {
		environment := map[string]string{"ROOKERY_ENDPOINT": server.URL, "ROOKERY_SECRET_KEY": c.variable, "ROOKERY_BEARER": "unused"}
		args := append(strings.Fields(strings.ReplaceAll(c.flags, "FILE", file)), "--prefix", "a +%ü/", "--after", "c0")
		if r := rookery(t, environment, append([]string{"watch", "photos"}, args...)...); !strings.Contains(r.stderr, c.want) {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}

// Both commands build the policy without a node, and so without a feed.
func TestCheckAndTryAcceptABucketWithEvents(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rookery.yaml")
	text := `buckets: [{name: photos, events: true, anonymous_lists: true,
  s3: {bucket: photos, region: us-east-1, endpoint: "http://127.0.0.1:1", access_key: key, secret_key: secret}, auth: {enabled: false},
  cache: {ttl: 1h}}]`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"check", "--config", path}, {"try", "--config", path, "/photos?events"}} {
		var out bytes.Buffer
		p := &process{stdout: &out, stderr: &out, getenv: func(string) (string, bool) { return "", false }}
		if code := runCommand(t.Context(), args, p); code != exitDone {
			t.Errorf("%s: exit code %d: %s", args[0], code, &out)
		}
	}
}
