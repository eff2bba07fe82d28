package compose

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

var client = &http.Client{Timeout: 30 * time.Second}

// samples returns the files in docs/, which the S3 has.
func samples(t *testing.T) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	files, err := filepath.Glob("../../../docs/*.*")
	testkit.Must(t, err)
	for _, file := range files {
		all[filepath.Base(file)], err = os.ReadFile(file)
		testkit.Must(t, err)
	}
	if all["page-overview.png"] == nil {
		t.Fatalf("got the samples %q, want page-overview.png among them, which the manual reads", files)
	}
	return all
}

func contents(o pattern.Object) []byte {
	data := make([]byte, o.Size)
	o.At(data, 0)
	return data
}

// read reads an object through HAProxy and compares each byte. It returns the header Cache-Status.
func read(ctx context.Context, key string, want []byte) (string, error) {
	got := web.Try(ctx, client.Do, http.MethodGet, "http://127.0.0.1:8080/products/"+key)
	if got.Status != http.StatusOK {
		return "", fmt.Errorf("%s: got %d %.200s, want 200", key, got.Status, got.Body)
	}
	if !bytes.Equal(got.Body, want) {
		return "", fmt.Errorf("%s has wrong bytes", key)
	}
	return got.Header.Get("Cache-Status"), nil
}

func get(t *testing.T, key string, want []byte) (cacheStatus string) {
	t.Helper()
	cacheStatus, err := read(t.Context(), key, want)
	if err != nil {
		t.Error(err)
	}
	return cacheStatus
}

// readers are clients that read objects all the time.
type readers struct {
	t       *testing.T
	clients int
	reads   atomic.Int64
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	failed []string
}

func startReaders(t *testing.T, expected map[string][]byte) *readers {
	ctx, cancel := context.WithCancel(t.Context())
	r := &readers{t: t, clients: 4, cancel: cancel}
	keys := slices.Sorted(maps.Keys(expected))
	for i := range r.clients {
		r.running.Go(func() {
			pause := time.NewTicker(20 * time.Millisecond)
			defer pause.Stop()
			for n := i; ctx.Err() == nil; n += 3 {
				key := keys[n%len(keys)]
				if _, err := read(ctx, key, expected[key]); err != nil && ctx.Err() == nil {
					r.mu.Lock()
					r.failed = append(r.failed, time.Now().Format("15:04:05.000 ")+err.Error())
					r.mu.Unlock()
				}
				r.reads.Add(1)
				<-pause.C
			}
		})
	}
	t.Cleanup(func() { r.stop() })
	return r
}

// more waits until the clients have sent count more requests.
func (r *readers) more(count int64) {
	r.t.Helper()
	end := r.reads.Load() + count
	patiently.UntilNoProblem(r.t, fmt.Sprintf("%d more reads", count), func() string {
		if left := end - r.reads.Load(); left > 0 {
			return fmt.Sprintf("%d are left", left)
		}
		return ""
	})
}

// stop ends the clients and returns the errors of failed requests.
func (r *readers) stop() []string {
	r.cancel()
	r.running.Wait()
	return r.failed
}

// patiently waits for other processes.
var patiently = testkit.Wait{Every: 250 * time.Millisecond}

// scraped waits until Prometheus, which finds the nodes by DNS, has count nodes and no error in a rule.
func scraped(t *testing.T, count int) {
	t.Helper()
	patiently.UntilNoProblem(t, "Prometheus has the nodes", func() string {
		query := url.QueryEscape("count(up{job='rookery'}==1)")
		got := web.Try(t.Context(), client.Do, http.MethodGet, "http://127.0.0.1:9090/api/v1/query?query="+query)
		if got.Err != nil || !strings.Contains(got.Text(), fmt.Sprintf(`"%d"]`, count)) {
			return got.String()
		}
		return ""
	})
}
