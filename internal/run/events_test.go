package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"rookery/internal/config"
	"rookery/internal/purge"
	"rookery/internal/purge/events"
)

const feedSecret = "0123456789abcdef0123456789abcdef"

// acceptWrites is an S3 that accepts every write, and whose objects all have 77 bytes.
func acceptWrites(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.Header().Set("ETag", `"new"`)
	switch {
	case r.Method == http.MethodHead:
		w.Header().Set("Content-Length", "77")
		w.Header().Set("Last-Modified", "Fri, 02 Jan 2026 03:04:05 GMT")
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPost:
		fmt.Fprint(w, `<CompleteMultipartUploadResult><ETag>"new"</ETag></CompleteMultipartUploadResult>`)
	case r.Header.Get("X-Amz-Copy-Source") != "":
		fmt.Fprint(w, `<CopyObjectResult><ETag>"new"</ETag></CopyObjectResult>`)
	}
}

// startWithFeed starts a node with the buckets "all", "team" (a prefix of it) and "far" (at another endpoint). It reads
// *on at each reload.
func startWithFeed(t *testing.T, on *bool) *Node {
	near, far, dir := httptest.NewServer(http.HandlerFunc(acceptWrites)), httptest.NewServer(http.NotFoundHandler()), t.TempDir()
	t.Cleanup(near.Close)
	t.Cleanup(far.Close)
	load := func() (*config.Config, []config.Warning, error) {
		cfg, _, err := config.Parse("test", fmt.Appendf(nil, `
node: {name: rook, data_dir: %[1]q}
server: {address: 127.0.0.1}
admin: {address: 127.0.0.1}
cache: {memory: 128MiB, disk: 1GiB, ttl: 1h}
buckets:
  - name: all
    s3: {bucket: data, endpoint: %[2]q, %[4]s}
    writes: true
    auth: {enabled: true, sigv4: {keys: [{access_key: CLIENT, secret_key: %[5]s, actions: [read, write, delete]}]}}
  - {name: team, events: %[6]v, s3: {bucket: data, prefix: team/, endpoint: %[2]q, %[4]s}, auth: {enabled: false}}
  - {name: far, events: %[6]v, s3: {bucket: data, endpoint: %[3]q, %[4]s}, auth: {enabled: false}}
`, dir, near.URL, far.URL, "region: us-east-1, access_key: NODE, secret_key: "+feedSecret, feedSecret, *on),
			func(string) (string, bool) { return "", false })
		if err == nil {
			cfg.Server.Port, cfg.Admin.Port = 0, 0
		}
		return cfg, nil, err
	}
	cfg, _, err := load()
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), cfg, Options{Log: slog.New(slog.DiscardHandler), Load: load})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close(context.Background()) })
	if err := n.AwaitReady(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	return n
}

func sendSigned(t *testing.T, n *Node, method, target, source string) {
	t.Helper()
	body := map[string]string{http.MethodPut: "12345", http.MethodPost: "<CompleteMultipartUpload/>"}[method]
	if source != "" {
		body = ""
	}
	r, _ := http.NewRequestWithContext(t.Context(), method, "http://"+n.PublicAddr().String()+target, strings.NewReader(body))
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	if r.Close = true; source != "" {
		r.Header.Set("X-Amz-Copy-Source", source)
	}
	key := aws.Credentials{AccessKeyID: "CLIENT", SecretAccessKey: feedSecret}
	if err := v4.NewSigner().SignHTTP(t.Context(), key, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()); err != nil {
		t.Fatal(err)
	}
	response, err := new(http.Transport).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s", method, target, text)
	}
}

// eventsUntilPurged describes a reader's events before the first purge of a prefix.
func eventsUntilPurged(t *testing.T, r *events.Reader) (text string) {
	for range r.Ready() {
		some, err := r.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range some {
			if e.Type == events.Purged {
				return text
			}
			text += fmt.Sprintf("%s %s %d %s;", e.Type, e.Key, e.Size, e.ETag)
		}
	}
	return text
}

func TestFeedOfANode(t *testing.T) {
	on := false
	n := startWithFeed(t, &on)
	if _, err := n.feed.Open(t.Context(), events.Filter{}, ""); !errors.Is(err, events.ErrOff) {
		t.Fatalf("without events: %v", err)
	}
	on = true
	reloaded := n.Reload(t.Context())
	team, errTeam := n.feed.Open(t.Context(), events.Filter{Bucket: "team"}, "")
	far, errFar := n.feed.Open(t.Context(), events.Filter{Bucket: "far"}, "")
	if err := errors.Join(reloaded, errTeam, errFar); err != nil {
		t.Fatal(err)
	}
	sendSigned(t, n, http.MethodPut, "/all/team/put?x-id=PutObject", "")
	sendSigned(t, n, http.MethodPut, "/all/outside", "")
	sendSigned(t, n, http.MethodPut, "/all/team/copy", "/all/outside")
	sendSigned(t, n, http.MethodPost, "/all/team/parts?uploadId=7", "")
	sendSigned(t, n, http.MethodDelete, "/all/team/put", "")
	replaced := purge.Order{ID: "replaced", Scopes: []purge.Scope{{Kind: purge.Object, Bucket: "team", Name: "copy"}}}
	errReplaced := n.purges.purgeReplaced(t.Context(), replaced, 0)
	_, err := n.purges.council.Purge(t.Context(), purge.Order{ID: "end", Scopes: []purge.Scope{{Kind: purge.All}}}, 0)
	if err := errors.Join(errReplaced, err); err != nil {
		t.Fatal(err)
	}
	if got := eventsUntilPurged(t, team); got != "created put 5 new;created copy 77 new;created parts 77 new;removed put 0 ;" {
		t.Errorf("the bucket with a prefix has %q", got)
	}
	if got := eventsUntilPurged(t, far); got != "" {
		t.Errorf("the bucket of another endpoint has %q", got)
	}
	on = false
	reloaded = n.Reload(t.Context())
	if _, err := team.Read(t.Context()); reloaded != nil || !errors.Is(err, events.ErrOff) {
		t.Errorf("after a reload without events: %v, %v", reloaded, err)
	}
}

func TestEventsArePublicIfStrangersMayList(t *testing.T) {
	for _, c := range []struct {
		auth        config.BucketAuth
		lists, want bool
	}{
		{config.BucketAuth{}, true, true},
		{config.BucketAuth{}, false, false},
		{config.BucketAuth{Enabled: true}, true, false},
		{config.BucketAuth{Enabled: true, Public: true}, true, true},
		{config.BucketAuth{Enabled: true, Public: true}, false, false},
	} {
		cfg := &config.Config{Buckets: []config.Bucket{{Name: "b", Events: true, Auth: c.auth, AnonymousLists: c.lists}}}
		if got := feedBuckets(cfg)["b"].IsPublic; got != c.want {
			t.Errorf("enabled %v, public %v, anonymous_lists %v: got %v, want %v",
				c.auth.Enabled, c.auth.Public, c.lists, got, c.want)
		}
	}
}
