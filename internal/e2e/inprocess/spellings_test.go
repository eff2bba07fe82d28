package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/web"
)

// pathStore keeps objects by their resolved keys, and counts reads.
type pathStore struct {
	objects sync.Map
	reads   atomic.Int64
}

func (s *pathStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := object.Resolve(r.URL.Path)
	if r.Method == http.MethodPut {
		body, _ := io.ReadAll(r.Body)
		s.objects.Store(key, string(body))
		return
	}
	content, ok := s.objects.Load(key)
	if s.reads.Add(1); !ok {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	w.Header().Set("ETag", fmt.Sprintf("%q", content))
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content.(string)))
}

func startBeforePathStore(t *testing.T, s3Keys string) (application, *pathStore) {
	store := new(pathStore)
	endpoint := web.Serve(t, store).URL
	return application{newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets = inproc.Config(t, fmt.Sprintf(`node: {name: n}
buckets:
- {name: %s, s3: {bucket: %[1]s, endpoint: %q, anonymous: true%s}, writes: true, cache: {freshness: {default: 1h, negative: 1h}},
  auth: {enabled: true, sigv4: {keys: [{access_key: AKIDPROXY, secret_key: %q, actions: [read, write]}]}}}
`, bucket, endpoint, s3Keys, signingSecret)).Buckets
	})}, store
}

func TestAWriteIsVisibleUnderEverySpellingOfItsName(t *testing.T) {
	t.Parallel()
	a, _ := startBeforePathStore(t, "")
	spellings := []string{"/a/b", "/a//b", "//a/b", "/a/./b", "/a/c/../b", "/a%5Cb"}
	for _, name := range spellings {
		a.wantStatus(http.MethodGet, bucket+name, http.StatusNotFound)
	}
	for _, content := range []string{"first", "second"} {
		a.call(0, http.MethodPut, bucket+"/a/b", []byte(content)).RequireStatus(http.StatusOK)
		for _, name := range spellings {
			for _, i := range a.Running() {
				if got := a.call(i, http.MethodGet, bucket+name, nil); got.Text() != content {
					t.Errorf("%s through rook-%d: got %d %.20q, want %q", name, i, got.Status, got.Text(), content)
				}
			}
		}
	}
}

func TestLiteralNamesAreCachedInAnySpelling(t *testing.T) {
	t.Parallel()
	a, store := startBeforePathStore(t, ", literal_names: true")
	a.call(0, http.MethodPut, bucket+"/a//b", []byte("content")).RequireStatus(http.StatusOK)
	a.wantStatus(http.MethodGet, bucket+"/a//b", http.StatusOK)
	before := store.reads.Load()
	if a.wantStatus(http.MethodGet, bucket+"/a//b", http.StatusOK); store.reads.Load() != before {
		t.Errorf("got %d further reads at S3, want none", store.reads.Load()-before)
	}
}
