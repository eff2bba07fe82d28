package datatools

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
)

// The buckets of the jobs, whose requests to MinIO are counted.
const archiveBucket, sparseBucket, warehouseBucket = "archive", "sparse", "warehouse"

// bill is what MinIO has served.
type bill struct{ requests, bytes int64 }

func (b bill) String() string {
	return fmt.Sprintf("%d requests, %.1f MiB", b.requests, float64(b.bytes)/(1<<20))
}

// meter is a proxy in front of MinIO that keeps a bill for each bucket. Safe for concurrent use.
type meter struct {
	url   string
	mu    sync.Mutex
	bills map[string]bill
}

func startMeter(t *testing.T, address string) *meter {
	t.Helper()
	m, transport := &meter{bills: map[string]bill{}}, &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	server := httptest.NewServer(&httputil.ReverseProxy{
		Transport: transport,
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address },
		ModifyResponse: func(r *http.Response) error {
			m.count(r)
			return nil
		},
	})
	t.Cleanup(func() {
		server.Close()
		transport.CloseIdleConnections()
	})
	m.url = server.URL
	return m
}

// count adds a response to its bucket's bill. Its bytes count as they are read, because readers leave some bodies early.
func (m *meter) count(r *http.Response) {
	bucket, _, _ := strings.Cut(r.Request.URL.Path[1:], "/")
	m.add(bucket, bill{requests: 1})
	r.Body = &meteredBody{r.Body, func(n int) { m.add(bucket, bill{bytes: int64(n)}) }}
}

func (m *meter) add(bucket string, b bill) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bills[bucket] = bill{m.bills[bucket].requests + b.requests, m.bills[bucket].bytes + b.bytes}
}

type meteredBody struct {
	io.ReadCloser
	count func(int)
}

func (b *meteredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.count(n)
	return n, err
}

// take returns a bucket's bill, and begins a new one.
func (m *meter) take(bucket string) bill {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer delete(m.bills, bucket)
	return m.bills[bucket]
}

// runJob runs a tool's job straight, and then twice through the nodes. Each run is a new process.
func (w *world) runJob(t *testing.T, tool tool, bucket string) (straight, first, second bill) {
	t.Helper()
	home, cluster := t.TempDir(), w.startBalancer(t)
	d := dataset{Path: bucket + "/job", Layout: "folder", Writer: w.s3}
	w.runPhase(t, home, tool, "write-large", []dataset{d})
	awaitQuietSecond(t)
	var results [3]string
	var bills [3]bill
	for i, endpoint := range []string{w.meter.url, cluster, cluster} {
		w.meter.take(bucket)
		d.Cluster = endpoint
		results[i] = w.runPhase(t, home, tool, "job", []dataset{d})[0].Cluster
		if bills[i] = w.meter.take(bucket); results[i] != results[0] || results[i] == "" {
			t.Errorf("%s: run %d through the nodes gives %q, want %q", bucket, i, results[i], results[0])
		}
	}
	t.Logf("%s: straight %v; first run %v; second run %v", bucket, bills[0], bills[1], bills[2])
	if bills[2].requests > bills[0].requests/2 {
		t.Errorf("%s: the second run costs %v, want at most half the requests of %v", bucket, bills[2], bills[0])
	}
	return bills[0], bills[1], bills[2]
}

func (w *world) testRandomRows(t *testing.T) {
	const block = 64 << 10
	straight, filled, again := w.runJob(t, lance, archiveBucket)
	_, sparse, sparseAgain := w.runJob(t, lance, sparseBucket)
	if max(again.bytes, sparseAgain.bytes) > straight.bytes/10 {
		t.Errorf("the second runs cost %v and %v, want at most a tenth of the bytes of %v", again, sparseAgain, straight)
	}
	if filled.requests > straight.requests {
		t.Errorf("the first run costs %v, want no more requests than %v", filled, straight)
	}
	if most := straight.bytes + straight.requests*block*5/4; sparse.bytes > min(most, filled.bytes/2) {
		t.Errorf("with fill_chunks: false the first run costs %v, want about a block for each request, and under half of %v", sparse, filled)
	}
}

// ClickHouse requests each file whole, and leaves those responses early. How much of them a run fetches depends on the
// machine, so only the sum of both runs has a bound: each byte about once.
func (w *world) testScan(t *testing.T) {
	const filesBytes = 4 * 20_200_000
	straight, first, second := w.runJob(t, clickHouse, warehouseBucket)
	if first.requests > straight.requests || first.bytes+second.bytes > filesBytes*5/4 {
		t.Errorf("the runs cost %v and %v, want no more requests than %v, and about %d bytes", first, second, straight, filesBytes)
	}
}

// archiveJob reads data that no longer changes, with the settings of a row in the manual's table by workload.
type archiveJob struct {
	tool   tool
	bucket string
	row    string // how the row begins
}

var archiveJobs = []archiveJob{
	{gdal, "gdal-windows", "rasters (GDAL)"},
	{samtools, "samtools-regions", "genomes (samtools)"},
	{zarr, "zarr-sparse", "arrays (Zarr)"},
}

// advisedSettings returns the row's settings, as the inside of a YAML mapping.
func (j archiveJob) advisedSettings(t *testing.T) string {
	t.Helper()
	page, err := manual.Read("../../../docs/guide/freshness.md")
	testkit.Must(t, err)
	_, row, found := strings.Cut(string(page), "\n| "+j.row)
	if !found {
		t.Fatalf("the table by workload has no row for %s", j.row)
	}
	return strings.TrimSpace(strings.ReplaceAll(strings.Split(row, "|")[1], "`", ""))
}

func (w *world) testArchive(t *testing.T, job archiveJob) {
	straight, _, second := w.runJob(t, job.tool, job.bucket)
	if second.requests > straight.requests/10 || second.bytes > straight.bytes/10 {
		t.Errorf("the second run costs %v, want at most a tenth of %v", second, straight)
	}
}
