package inprocess

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// counts has a number of requests for each cause.
type counts = map[string]uint64

func withRoundPrices(cfg *config.Config, _ *run.Options) {
	cfg.Prices = roundPrices
	cfg.Prices.FetchPerGB = 1 << 20 // 1 for each KiB
}

// why returns the causes and the advice, once the causes add up to the requests that S3 has counted, and their costs to
// what the cluster has paid. The metrics must have the same counts.
func (c *testCluster) why() (v admin.Why, got counts) {
	c.T.Helper()
	defer func() {
		if c.T.Failed() {
			c.T.Logf("causes: %+v; S3 has counted %d requests", v.Total, len(c.S3.Requests()))
		}
	}()
	testkit.Until(c.T, "the causes add up", func() bool {
		v, got = admin.Why{}, counts{}
		c.getAdmin(0, "/admin/savings/why", &v)
		requests, cost, inMetrics := 0, 0.0, counts{}
		for _, row := range v.Total {
			got[row.Cause], requests, cost = row.Requests, requests+int(row.Requests), cost+row.Cost
			for _, i := range c.Running() {
				inMetrics[row.Cause] += uint64(c.metrics(i)[fmt.Sprintf(`rookery_origin_cause_requests_total{bucket="b",cause=%q}`, row.Cause)])
			}
		}
		return requests == len(c.S3.Requests()) && math.Abs(cost-c.savings(0, "").Total.Cost.Paid) < 1e-3 && maps.Equal(got, inMetrics)
	})
	return v, got
}

func (c *testCluster) wantCauses(want counts) {
	c.T.Helper()
	if _, got := c.why(); !maps.Equal(got, want) {
		c.T.Errorf("got the causes %v, want %v", got, want)
	}
}

// readThrice reads an object with a header, and pauses between the reads.
func readThrice(header http.Header, pause time.Duration, request ...string) func(application) {
	return func(a application) {
		o := a.put("dir/k", 1000, s3test.Meta{Header: header})
		for n := range 3 {
			a.awaitAge(time.Duration(min(n, 1)) * pause)
			a.download(0, o, request...)
			a.awaitFetches()
		}
	}
}

// awaitFetches waits until the nodes have stored what they were fetching.
func (c *testCluster) awaitFetches() {
	for _, i := range c.Running() {
		testkit.Until(c.T, "the fetches have ended", func() bool { return c.metrics(i)["rookery_flights"] == 0 })
	}
}

func cacheControl(value string) http.Header { return http.Header{"Cache-Control": {value}} }

const pastMaxAge = 1100 * time.Millisecond

var causeWorkloads = []struct {
	name, keys string
	work       func(application)
	want       counts
}{
	{"hits", "", readThrice(nil, 0), counts{"uncached": 1}},
	{
		"expired", "cache: {freshness: {default: 1ms, stale_while_revalidate: 0s}}",
		readThrice(nil, 2*time.Millisecond),
		counts{"uncached": 1, "expired": 2},
	},
	{"max-age", "", readThrice(cacheControl("max-age=1"), pastMaxAge), counts{"uncached": 1, "max_age": 2}},
	{"no-cache", "", readThrice(cacheControl("no-cache"), 0), counts{"uncached": 1, "no_cache": 2}},
	{
		"a profile", "cache: {profile: strict}",
		readThrice(cacheControl("max-age=99"), 0),
		counts{"uncached": 1, "no_lifetime": 2},
	},
	{"no-store", "", readThrice(cacheControl("no-store"), 0), counts{"no_store": 3}},
	{"private", "", readThrice(cacheControl("private"), 0), counts{"no_store": 3}},
	{"max_size", "cache: {freshness: {max_size: 10B}}", readThrice(nil, 0), counts{"excluded": 3}},
	{
		"a client's no-cache", "cache: {client_cache_control: true}",
		readThrice(nil, 0, "Cache-Control", "no-cache"),
		counts{"uncached": 1, "requested": 2},
	},
	{
		"a client's no-store", "cache: {client_cache_control: true}",
		readThrice(nil, 0, "Cache-Control", "no-store"),
		counts{"requested": 3},
	},
	{"ranges", "", func(a application) {
		a.put("k", 3*mib, s3test.Meta{})
		for _, part := range []string{"0-9", "500000-500009", "2100000-2100009"} {
			a.call(0, http.MethodGet, "b/k", nil, "Range", "bytes="+part)
		}
	}, counts{"uncached": 3}},
	{"HEADs", "", func(a application) {
		a.put("k", 1000, s3test.Meta{})
		a.wantStatus(http.MethodHead, "b/k", http.StatusOK)
		a.awaitAge(pastMaxAge)
		a.wantStatus(http.MethodHead, "b/k", http.StatusOK)
	}, counts{"uncached": 1, "head": 1}},
	{"changes", "cache: {profile: strict}", func(a application) {
		a.download(0, a.put("k", 1000, s3test.Meta{}))
		a.purged(0, `"key": "k"`)
		a.download(0, a.put("k", 1000, s3test.Meta{}))
		a.S3.Delete(bucket, "k")
		a.wantStatus(http.MethodGet, "b/k", http.StatusNotFound) // no HEAD has succeeded yet, so a GET confirms the 404
	}, counts{"uncached": 1, "changed": 3}},
	{"writes", "", func(a application) {
		a.download(0, a.upload(0, "b/k", 1, 1000))
		a.download(0, a.upload(0, "b/k", 2, 1000))
	}, counts{"write": 2, "written": 2}},
	{"uploads of the same bytes", "", func(a application) {
		for range 3 {
			o := a.upload(0, "b/k", 1, 1000)
			a.call(0, http.MethodHead, "b/k", nil)
			a.download(0, o)
			a.awaitFetches()
		}
	}, counts{"write": 3, "written": 6}},
	{
		"lazy uploads", lazy,
		func(a application) { a.download(0, a.upload(0, "b/k", 1, 1000)) },
		counts{"write": 1, "written": 1},
	},
	{
		"cached uploads", "cache: {on_write: true}",
		func(a application) { a.download(0, a.upload(0, "b/k", 1, 1000)) },
		counts{"write": 1, "prewarm": 1},
	},
	{"prewarming", "", func(a application) {
		a.put("dir/small", 1000, s3test.Meta{})
		a.put("dir/large", 65*mib, s3test.Meta{})
		a.warm(0, `{"bucket": "b", "prefix": "dir/"}`)
	}, nil},
	{"errors", "cache: {freshness: {negative: 0s}}", func(a application) {
		a.wantStatus(http.MethodGet, "b/gone", http.StatusNotFound)
		a.wantStatus(http.MethodHead, "b/gone", http.StatusNotFound)
		a.S3.Script(bucket, "secret", s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
		a.wantStatus(http.MethodGet, "b/secret", http.StatusForbidden)
		a.S3.Script(bucket, "flaky", s3test.Stub{Status: http.StatusInternalServerError})
		a.download(0, a.put("flaky", 1000, s3test.Meta{}))
	}, counts{"missing": 2, "refused": 1, "failed": 1, "uncached": 1}},
	{"lists", "", func(a application) {
		a.put("dir/k", 1, s3test.Meta{})
		for range 3 {
			a.wantListed("b?list-type=2&prefix=dir/", "dir/k", true)
		}
		a.put("dir/new", 1, s3test.Meta{})
		a.wantListed("b?list-type=2&prefix=dir/", "dir/new", true)
		a.wantStatus(http.MethodGet, "b/dir/k?tagging", http.StatusOK)
	}, counts{"list": 2, "repeated_list": 2, "document": 1}},
	{"a client leaves", "cache: {client_cache_control: true}", func(a application) {
		a.put("k", 1000, s3test.Meta{})
		gate := a.S3.Hold(bucket, "k", s3test.BeforeHeaders)
		ctx, cancel := context.WithCancel(a.T.Context())
		go func() { <-gate.Reached(); cancel() }()
		web.Try(ctx, a.Client.Do, http.MethodGet, a.target(0, "k").String(), web.Header("Cache-Control", "no-store"), proxySigner.Sign)
	}, counts{"abandoned": 1}},
	{"an operator's question", "", func(a application) {
		a.put("k", 1000, s3test.Meta{})
		a.operators(0, "/admin/cache/explain?key=b:k", nil)
	}, counts{"check": 1}},
}

func TestEachRequestToS3HasItsCause(t *testing.T) {
	t.Parallel()
	for _, w := range causeWorkloads {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			a := newApplication(t, 1, w.keys, func(cfg *config.Config, o *run.Options) { withRoundPrices(cfg, o); alone(cfg, o) })
			if w.work(a); w.want == nil { // the number of its GETs depends on S3's speed
				w.want = counts{"list": 1, "prewarm": uint64(len(a.S3.Requests()) - 1)}
			}
			a.wantCauses(w.want)
		})
	}
}

// Only prewarming counts as prewarming, although a revalidation in the background has the same priority.
func TestAChangeThatIsFoundInTheBackgroundCountsAsAChange(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 1, "cache: {freshness: {default: 1ms, stale_while_revalidate: 1h}}",
		func(cfg *config.Config, o *run.Options) { withRoundPrices(cfg, o); alone(cfg, o) })
	old := a.put("k", 1000, s3test.Meta{})
	a.download(0, old)
	a.awaitFetches()
	a.S3.Put(pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: 1000}, s3test.Meta{})
	a.awaitAge(2 * time.Millisecond)
	a.download(0, old)
	testkit.Until(t, "a second GET", func() bool {
		return slices.ContainsFunc(a.S3.Requests()[1:], func(r s3test.Request) bool { return r.Method == http.MethodGet })
	})
	a.awaitFetches()
	if _, got := a.why(); len(got) != 2 || got["uncached"] != 1 || got["changed"] == 0 {
		t.Errorf("got the causes %v, want one uncached and otherwise only changed", got)
	}
	t.Log(a.S3.Requests())
}

func withS3Access(cfg *config.Config, o *run.Options) {
	withRoundPrices(cfg, o)
	longLeases(cfg, o)
	b := &cfg.Buckets[0]
	b.S3.Anonymous, b.S3.AccessKey, b.S3.SecretKey = false, "AKNODE", "SECRET"
	b.Auth = pathStyleAtS3()
}

// readAsAlice reads an object with a signature for S3, and reports whether it got it.
func (c *testCluster) readAsAlice(client *s3.Client, o pattern.Object) bool {
	got, err := client.GetObject(c.T.Context(), &s3.GetObjectInput{Bucket: aws.String(bucket), Key: &o.Key})
	if err != nil {
		return false
	}
	defer got.Body.Close()
	_, err = o.CheckReader(got.Body, 0, o.Size)
	return err == nil
}

func TestPermissionsAreCausesAndConfirmReads(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, withS3Access)
	client, o := clientAt(t, c.Address(0), aliceKey, aliceSecret, true), c.put("k", 1000, s3test.Meta{})
	for range 3 {
		c.readAsAlice(client, o)
		c.awaitFetches()
	}
	c.S3.Script(bucket, o.Key, s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	c.readAsAlice(client, o)
	c.wantCauses(counts{"permission": 2, "uncached": 1, "refused_client": 1})
	testkit.Until(t, "two reads are confirmed", func() bool { return c.savings(0, "").Total.Confirmed == 2 })
}

func TestANodeWithoutALeaseIsACause(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newStoppedCluster(t, 2, withRoundPrices)
	c.start(0, "127.0.0.1:0") // it waits for the second node in vain
	o := c.put("k", 1000, s3test.Meta{})
	for range 3 {
		c.read(0, o)
		c.awaitFetches()
	}
	c.wantCauses(counts{"uncached": 1, "no_lease": 2})
}

func TestAFailedDiskIsACause(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) { withRoundPrices(cfg, o); alone(cfg, o) })
	segments := filepath.Join(c.Dirs[0], "cache", "segments")
	testkit.Must(t, os.Remove(segments), os.WriteFile(segments, nil, 0o600))
	c.read(0, c.put("first", 1000, s3test.Meta{}))
	testkit.Until(t, "a write has failed", func() bool { return c.metrics(0)["rookery_disk_full"] == 1 })
	testkit.Until(t, "a read has the disk as its cause", func() bool { // now and then the store tries the disk again
		c.read(0, c.put(fmt.Sprint(len(c.S3.Requests())), 1000, s3test.Meta{}))
		_, got := c.why()
		return got["disk"] > 0
	})
}
