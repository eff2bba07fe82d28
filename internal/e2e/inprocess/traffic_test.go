package inprocess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func withHeader(name, value string) s3test.Meta {
	return s3test.Meta{Header: http.Header{name: {value}}}
}

// awaitDetails waits until the traffic that node i shows has these details, and so many confirmed hits of any source.
func (c *testCluster) awaitDetails(i int, want admin.TrafficDetails, wantConfirmed uint64) {
	c.T.Helper()
	var got admin.TrafficDetails
	var confirmed uint64
	defer func() {
		if got != want || confirmed != wantConfirmed {
			c.T.Logf("got %+v and %d confirmed hits, want %+v and %d", got, confirmed, want, wantConfirmed)
		}
	}()
	testkit.Until(c.T, "the traffic has the details", func() bool { // a client has its response before it is counted
		var v admin.TrafficHistory
		c.operators(i, "/admin/traffic", &v)
		got, confirmed = admin.TrafficDetails{}, 0
		for _, s := range v.Steps {
			d := s.Details
			confirmed += d.Confirmed.Hot + d.Confirmed.Disk + d.Confirmed.Peer
			got.Lists, got.Writes = got.Lists+d.Lists, got.Writes+d.Writes
			got.Errors, got.Unrouted = got.Errors+d.Errors, got.Unrouted+d.Unrouted
		}
		return got == want && confirmed == wantConfirmed
	})
}

// expectStatus sends a request without credentials to node i.
func (c *testCluster) expectStatus(want, i int, method, key, query string, header http.Header) {
	c.T.Helper()
	u := c.target(i, key)
	u.RawQuery = query
	c.do(i, method, u, header).RequireStatus(want)
}

// withSignedWrites lets everybody read the bucket, and sendSigned write to it.
func withSignedWrites(cfg *config.Config, o *run.Options) {
	longLeases(cfg, o)
	b := &cfg.Buckets[0]
	b.Writes, b.ClientCacheControl = true, true
	b.Auth = config.BucketAuth{Enabled: true, Public: true, SigV4: []config.SigV4Key{
		{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Actions: []string{"read", "write"}},
	}}
}

func TestTrafficTellsResponsesApart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, withSignedWrites)
	c.S3.Accept(func(*s3test.Request, []byte) string { return `"written"` })
	confirmed := c.put("confirmed", 1000, withHeader("Cache-Control", "no-cache"))
	for k := range 7 {
		c.read(k%2, confirmed)
		testkit.Until(t, "the object is stored", func() bool {
			return c.metrics(0)["rookery_flights"]+c.metrics(1)["rookery_flights"] == 0
		})
	}
	for i := range c.Nodes {
		c.expectStatus(200, i, "GET", "", "list-type=2", nil)
		c.sendSigned(http.MethodPut, i, c.put("upload", 1, s3test.Meta{}), []byte("x"))
		c.expectStatus(403, i, "PUT", "upload", "", nil)
	}
	c.expectStatus(405, 0, "PATCH", "upload", "", nil)
	// These are no errors.
	c.put("cold", 1000, s3test.Meta{})
	c.expectStatus(404, 0, "GET", "missing", "", nil)
	c.expectStatus(504, 0, "GET", "cold", "", http.Header{"Cache-Control": {"only-if-cached"}})
	c.expectStatus(412, 0, "GET", "cold", "", http.Header{"If-Match": {`"other"`}})
	c.awaitDetails(1, admin.TrafficDetails{Lists: 2, Writes: 2, Errors: 3, Unrouted: 1}, 6)
}

func TestARefusingBucketIsShownOnlyToOperators(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, withSignedWrites)
	for k := range 10 {
		c.expectStatus(404, k%2, "GET", "missing", "", nil)
	}
	for k := range 20 {
		c.expectStatus(403, k%2, "PUT", "k", "", nil)
	}
	var v admin.Nodes
	testkit.Until(t, "the bucket is reported with all responses", func() bool {
		c.operators(0, "/admin/nodes", &v)
		return len(v.Refusing) == 1 && v.Refusing[0].Responses == 30
	})
	const want = "Bucket b has refused most requests: 20 of 30 in the last minute, most often with status 403. To do: "
	if got := v.Refusing[0].Text; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q at its beginning", got, want)
	}
	for i := range c.Nodes {
		for _, path := range []string{"/health", "/ready"} {
			if res := c.operators(i, path, nil); res.Status != http.StatusOK || strings.Contains(res.Text(), "most requests") {
				t.Errorf("%s of rook-%d: got %d %s, want 200 without the bucket", path, i, res.Status, res.Text())
			}
		}
	}
}
