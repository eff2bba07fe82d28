package inprocess

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// shouter is a service that returns its name, the number of the call, and the object in upper case.
type shouter struct {
	url   string
	calls atomic.Int64
}

func newShouter(t *testing.T, name string) *shouter {
	s := new(shouter)
	server := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %d %s", name, s.calls.Add(1), bytes.ToUpper(body))
	}))
	s.url = server.URL
	return s
}

func (s *shouter) addTo(b *config.Bucket) {
	b.Freshness.StaleWhileRevalidate = 0
	b.Transforms = map[string]config.Transform{"shout": {
		URL: config.Secret(s.url), Version: "1", MaxInput: 8 * mib, MaxOutput: 8 * mib, Timeout: time.Minute, MaxConcurrent: 8,
	}}
}

// wantShouted reads a key's transform through node i. It may be called from any goroutine.
func (c *testCluster) wantShouted(i int, key, want string) {
	u := c.target(i, key)
	u.RawQuery = "transform=shout"
	response, err := c.send(c.T.Context(), i, http.MethodGet, u, nil)
	if err != nil {
		c.T.Error(err)
		return
	}
	defer response.Body.Close()
	if got, err := io.ReadAll(response.Body); err != nil || string(got) != want {
		c.T.Errorf("rook-%d: %s with %d bytes, %.200q, %v; want %.20q", i, response.Status, len(got), got, err, want)
	}
}

func TestTransformRunsOnceForTheCluster(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	service := newShouter(t, "a")
	c := newCluster(t, 3, func(cfg *config.Config, _ *run.Options) { service.addTo(&cfg.Buckets[0]) })
	text := strings.Repeat("quiet ", 20_000) // sent from the disk
	c.put("text", int64(len(text)), s3test.Meta{Text: text})
	readAll := func(calls int) {
		t.Helper()
		want := fmt.Sprint("a ", calls, " ", strings.ToUpper(text))
		var readers sync.WaitGroup
		for i := range 64 {
			readers.Go(func() { c.wantShouted(i%3, "text", want) })
		}
		readers.Wait()
		got, jobs := service.calls.Load(), c.deriveMetric(`jobs_total{kind="transform",outcome="made"}`)
		if got != int64(calls) || jobs != calls {
			t.Fatalf("%d calls and %d jobs, want %d", got, jobs, calls)
		}
	}
	readAll(1)
	c.requests("text", 0, 1)
	c.purged(1, `"key": "text"`)
	readAll(2)

	// A HEAD revalidates the source, whether the source or a variant is read first.
	for _, readsSource := range []bool{false, true} {
		c.S3.Forget()
		c.purged(2, `"key": "text", "soft": true`)
		if readsSource {
			c.do(0, http.MethodGet, c.target(0, "text"), nil)
		}
		readAll(2)
		if all := c.S3.Requests(); len(all) == 0 || all[0].Method != http.MethodHead {
			t.Errorf("S3 got %v, want a HEAD of the source", all)
		}
	}
}

func TestNodesWithDifferentServicesKeepTheirResultsApart(t *testing.T) {
	before, after := newShouter(t, "old"), newShouter(t, "new")
	r := newReloading(t, 2, changeBucket(before.addTo))
	r.put("text", 2, s3test.Meta{Text: "hi"})
	owner, others := r.owner("text", 0)
	r.reload(others[0], changeBucket(after.addTo))
	for range 2 {
		r.wantShouted(others[0], "text", "new 1 HI")
		r.wantShouted(owner, "text", "old 1 HI")
	}
	r.reload(owner, changeBucket(after.addTo))
	u := r.target(owner, "text")
	u.RawQuery = "transform=shout"
	if got := r.do(owner, http.MethodGet, u, nil).Text(); !strings.HasPrefix(got, "new ") {
		t.Errorf("after the reload: %q", got)
	}
}
