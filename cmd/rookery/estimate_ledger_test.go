package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"rookery/admin"
	"rookery/internal/cost/estimate"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// realCluster is a cluster of real nodes in this process, which write their logs into one folder.
type realCluster struct {
	t            *testing.T
	s3           *s3test.Server
	client       *http.Client
	nodes        []*run.Node
	logs, config string
	counted      uint64 // requests that the ledger must have
}

// startRealCluster starts a node in each zone. The disks are smaller than a configuration allows, so that few reads fill them.
func startRealCluster(t *testing.T, zones []string, spread string, disk int64, moreConfig string) *realCluster {
	r := &realCluster{
		t: t, s3: s3test.Start(t), client: &http.Client{Transport: &http.Transport{}},
		logs: t.TempDir(), config: filepath.Join(t.TempDir(), "rookery.yaml"),
	}
	for i, zone := range zones {
		text := fmt.Sprintf(`
node: {name: rook-%d, zone: %s, data_dir: %q}
server: {address: 127.0.0.1}
admin: {token: %s}
cluster: {gossip_key: BwcHBwcHBwcHBwcHBwcHBw==, expect: %d, spread: %s}
%s
buckets: [{name: shop, anonymous_lists: true, auth: {enabled: false}, s3: {bucket: at-s3, endpoint: "%s", anonymous: true, parallel: 1}}]
`, i, zone, t.TempDir(), token, len(zones), spread, moreConfig, r.s3.URL)
		cfg := inproc.Config(t, text)
		testkit.Must(t, os.WriteFile(r.config, []byte(text), 0o600))
		cfg.Cache.DiskBytes = disk
		inproc.Join(cfg, r.nodes...)
		file, err := os.Create(filepath.Join(r.logs, cfg.Node.Name+".log"))
		testkit.Must(t, err)
		t.Cleanup(func() { file.Close() })
		lines := slog.Handler(slog.NewTextHandler(file, nil))
		if i%2 == 1 {
			lines = slog.NewJSONHandler(file, nil)
		}
		r.nodes = append(r.nodes, inproc.Start(t, cfg, run.Options{Version: "test", Log: slog.New(lines)}))
	}
	t.Cleanup(r.stop)
	inproc.AwaitReady(t, r.nodes...)
	return r
}

func (r *realCluster) stop() {
	r.client.CloseIdleConnections()
	var stopped sync.WaitGroup
	for _, n := range r.nodes {
		stopped.Go(func() { _ = n.Close(context.Background()) })
	}
	stopped.Wait()
	r.nodes = nil
}

func (r *realCluster) send(node int, method, target string, header http.Header) {
	request, err := http.NewRequestWithContext(r.t.Context(), method,
		fmt.Sprintf("http://%s/shop/%s", r.nodes[node].PublicAddr(), target), nil)
	testkit.Must(r.t, err)
	request.Header = header
	response, err := r.client.Do(request)
	testkit.Must(r.t, err)
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil ||
		response.StatusCode >= 400 && response.StatusCode != http.StatusNotFound {
		r.t.Fatalf("%s %s: %s, %v", method, target, response.Status, err)
	}
	r.counted++
}

// load sends skewed requests: for small and large objects, ranges, HEADs, conditions, missing objects and lists.
func (r *realCluster) load(seed uint64, objects, requests int) {
	rng := rand.New(rand.NewPCG(seed, 1))
	all := make([]pattern.Object, objects)
	for i := range all {
		all[i] = pattern.Object{Bucket: "at-s3", Key: fmt.Sprintf("img/%d", i), Version: "1", Size: 1000 << rng.IntN(9)}
		if i%5 == 4 {
			all[i].Key, all[i].Size = fmt.Sprintf("video/%d", i), 300_000+rng.Int64N(2<<20)
		}
		r.s3.Put(all[i], s3test.Meta{})
	}
	for range requests {
		o, node := all[int(math.Pow(rng.Float64(), 3)*float64(objects))], rng.IntN(len(r.nodes))
		switch kind := rng.IntN(1000); {
		case kind < 5:
			r.send(node, "GET", "?list-type=2&max-keys=10&prefix=img/", nil)
		case kind < 80:
			r.send(node, "GET", fmt.Sprintf("img/missing-%d", rng.IntN(50)), nil)
		case kind < 160:
			r.send(node, "HEAD", o.Key, nil)
		case kind < 200:
			r.send(node, "GET", o.Key, http.Header{"If-None-Match": {s3test.ETag(o)}})
		case kind < 230:
			r.send(node, "GET", o.Key, http.Header{"Range": {"bytes=-500"}})
		case kind < 400, kind < 700 && o.Size > 300_000:
			from := rng.Int64N(o.Size)
			r.send(node, "GET", o.Key, http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", from, from+rng.Int64N(200_000))}})
		default:
			r.send(node, "GET", o.Key, nil)
		}
	}
}

// ledger returns the total of the ledger once it has all requests, and stops the nodes.
func (r *realCluster) ledger() admin.SavingsRow {
	env := map[string]string{"ROOKERY_ADMIN": "http://" + r.nodes[0].AdminAddr().String(), "ROOKERY_TOKEN": token}
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		var s admin.Savings
		testkit.Must(r.t, json.Unmarshal([]byte(rookery(r.t, env, "savings", "--json").stdout), &s))
		if n := s.Total.Requests; n.Objects()+n.Lists+n.Other == r.counted {
			r.stop()
			return s.Total
		}
	}
	r.t.Fatal("the ledger lacks requests")
	return admin.SavingsRow{}
}

func estimated(t *testing.T, args ...string) (report estimate.Report) {
	t.Helper()
	r := rookery(t, nil, append([]string{"estimate", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(r.stdout), &report); err != nil || r.code != exitDone || r.stderr != "" {
		t.Fatalf("%+v: %v", r, err)
	}
	return report
}

// The estimate gets the logs of a real run, in which the disks are too small for the objects. It draws the node of each
// request anew, so several zones need more requests until the bytes between them agree.
func TestEstimateAgreesWithTheLedger(t *testing.T) {
	testkit.Slow(t)
	const hour = "ttl: 1h, freshness: {negative: 1h, on_head: never}"
	for _, c := range []struct {
		name, preset, cache string
		zones               []string
		diskMiB             int64
		objects, requests   int
	}{
		{"one node", "same_region", hour, []string{"a"}, 160, 900, 4500},
		// This disk holds all objects. On a full one, the evictions of this case vary from run to run.
		{"no TTL", "internet", "ttl: 0s", []string{"a"}, 1024, 900, 4500},
		{"three zones", "internet", hour, []string{"a", "b", "c"}, 64, 1000, 12000},
	} {
		t.Run(c.name, func(t *testing.T) {
			more := "cache: {memory: 64MiB, " + c.cache + "}\nprices: {preset: " + c.preset + "}"
			r := startRealCluster(t, c.zones, "cluster", c.diskMiB<<20, more)
			r.load(1, c.objects, c.requests)
			ledger, n := r.ledger(), fmt.Sprint(len(c.zones))
			flags := []string{
				"--config", r.config, "--nodes", n, "--zones", n, "--spread", "cluster", "--disk", fmt.Sprintf("%dMiB,1TiB", c.diskMiB),
			}
			report := estimated(t, append(flags, r.logs)...)
			got, hits := report.Scenarios[0].Total, 1-float64(ledger.Requests.Origin)/float64(ledger.Requests.Objects())
			t.Logf("ledger: hits %.4f, %+v, %d bytes between zones, %+v\nestimate: %+v",
				hits, ledger.S3, ledger.ZoneBytes, ledger.Cost, got)
			if c.cache == hour && got.S3Bytes <= report.Scenarios[1].Total.S3Bytes {
				t.Error("nothing was evicted")
			}
			if got.Reads != ledger.Requests.Objects() || math.Abs(got.HitRatio-hits) > 0.02 {
				t.Error("the reads differ")
			}
			if math.Abs(got.S3Alone-ledger.Cost.S3Alone) > 1e-8 ||
				math.Abs(got.Paid/ledger.Cost.Paid-1) > 0.05 || math.Abs(got.Saved/ledger.Cost.Saved-1) > 0.05 {
				t.Error("the amounts differ")
			}
			for name, save := range waysToSave {
				if saved := estimated(t, append(flags, savedCopy(t, r.logs, save))...); !reflect.DeepEqual(saved, report) {
					t.Errorf("%s: %+v, %+v", name, saved.Input, saved.Scenarios[0].Total)
				}
			}
		})
	}
}

var waysToSave = map[string]func(string) []byte{
	"BOM and CRLF": func(text string) []byte { return []byte("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")) },
	"UTF-16": func(text string) []byte {
		saved, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+text)))
		return saved
	},
	"gzip": gzipped,
}

// savedCopy returns a new folder with the files of another one.
func savedCopy(t *testing.T, folder string, save func(string) []byte) string {
	to := t.TempDir()
	files, err := os.ReadDir(folder)
	testkit.Must(t, err)
	for _, f := range files {
		text, err := os.ReadFile(filepath.Join(folder, f.Name()))
		testkit.Must(t, err)
		testkit.Must(t, os.WriteFile(filepath.Join(to, f.Name()), save(string(text)), 0o600))
	}
	return to
}
