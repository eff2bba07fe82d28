package inprocess

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/prewarm"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// newSharedCluster has the bucket b, which anybody and the key of team-ml may read, and the bucket other. Each has a
// named token with all actions.
func newSharedCluster(t *testing.T) *testCluster {
	return newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		other := cfg.Buckets[0]
		other.Name, other.PathPrefix = "other", "/other"
		a := &cfg.Buckets[0].Auth
		a.Enabled, a.Public = true, true
		a.SigV4 = []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Subject: "team-ml"}}
		cfg.Buckets = append(cfg.Buckets, other)
		for _, name := range []string{bucket, "other"} {
			cfg.Admin.Tokens = append(cfg.Admin.Tokens, config.AdminToken{
				Name: "ci-" + name, Token: config.Secret(name), Actions: []string{"view", "purge", "warm"}, Buckets: []string{name},
			})
		}
	})
}

// withToken calls the admin API of the first node.
func (c *testCluster) withToken(token, method, path, body string) web.Response {
	c.T.Helper()
	return c.withTokenAt(0, token, method, path, body)
}

func (c *testCluster) withTokenAt(i int, token, method, path, body string) web.Response {
	c.T.Helper()
	return c.admin(i, method, path, web.Bearer(token), web.Body(body))
}

func TestANamedTokenStaysInItsBuckets(t *testing.T) {
	c := newSharedCluster(t)
	o := c.put("merger/plan", 10, s3test.Meta{})
	for _, call := range [][2]string{
		{"/admin/cache/purge", `{"bucket": "b", "prefix": "merger/old", "id": "p"}`},
		{"/admin/cache/purge/b/merger/old", ""},
		{"/admin/cache/prewarm", `{"bucket": "b", "prefix": "merger/"}`},
	} {
		foreign := c.withToken("other", http.MethodPost, call[0], call[1]).Status
		if got := c.withToken(bucket, http.MethodPost, call[0], call[1]); got.Status/100 != 2 || foreign != http.StatusForbidden {
			t.Errorf("%v: got %d (%s), and %d with the other token; want 2xx and 403", call, got.Status, got.Text(), foreign)
		}
	}
	if status := c.withToken(bucket, http.MethodPost, "/admin/cache/purge", `{"all": true}`).Status; status != http.StatusForbidden {
		t.Errorf("a purge of all buckets: got %d, want 403", status)
	}
	if _, v := c.pastPurges(token, 1, ""); len(v.Purges) != 2 || v.Purges[0].Token != "ci-b" {
		t.Errorf("the history has %+v, want two purges by ci-b", v.Purges)
	}
	names := regexp.MustCompile("merger|team-ml")
	for _, path := range []string{
		"tail?viewer=TOKEN", "tail?viewer=TOKEN&bucket=b", "savings?by=client", "savings?by=client&format=csv", "savings?by=prefix",
		"objects?bucket=b&cached=true", "cache/hottest", "cache/purges", "cache/purges/p", "cache/prewarm/tasks",
		"cache/copies?key=b:merger/plan", "cache/explain?key=b:merger/plan",
	} {
		shows := func(token string) bool {
			text := c.withToken(token, http.MethodGet, "/admin/"+strings.Replace(path, "TOKEN", token, 1), "").Text()
			return names.MatchString(text)
		}
		before := shows("other")
		testkit.Until(t, path+" shows a name to the bucket's token", func() bool {
			c.sendSigned(http.MethodGet, 1, o, nil)
			return shows(bucket)
		})
		if before || shows("other") {
			t.Errorf("%s shows a name to the token of another bucket, want none", path)
		}
	}
}

func TestWhoAndWhyInTailLogAndSavings(t *testing.T) {
	c := newSharedCluster(t)
	o := c.put("a", 10, s3test.Meta{})
	var lines []string
	poll := func(want int) {
		testkit.Until(t, "the request is in the tail", func() bool {
			var v admin.Tail
			c.getAdmin(0, "/admin/tail?viewer=v", &v)
			for _, l := range v.Lines {
				lines = append(lines, fmt.Sprintf("%s %d %s,%s,%s,%s", l.Node, l.Status, l.Key, l.Client, l.Reason, l.S3Error))
			}
			return len(lines) >= want && len(v.Missing) == 0
		})
	}
	forger := proxySigner
	forger.Secret = "a guess"
	poll(0)
	c.sendSigned(http.MethodGet, 1, o, nil)
	poll(1)
	c.awaitFetches()
	c.read(0, o)
	poll(2)
	web.Do(t, c.Client.Do, http.MethodGet, c.target(1, "a").String(), web.Header("X-Amz-Checksum-Mode", "ENABLED"), forger.Sign)
	poll(3)
	if got := c.logged(1, "request", map[string]any{"client": "team-ml", "reason": "uncached"}); len(got) != 1 {
		t.Errorf("the log has %v, want the miss of team-ml", got)
	}
	c.leave(1)
	var rows []string
	for _, r := range c.savings(0, "by=client").Rows {
		if r.Kind != "nodes" {
			rows = append(rows, fmt.Sprint(r.Kind, " ", r.Client, " ", r.Requests.Objects(), r.S3.Gets, r.S3.Bytes))
		}
	}
	if want := []string{"client team-ml 1 1 10", "anonymous  1 0 0"}; !slices.Equal(rows, want) {
		t.Errorf("after a node has left, the clients are %q, want %q", rows, want)
	}
	poll(3)
	c.S3.Everything(&s3test.Stub{Status: 403, Code: "AccessDenied"})
	c.do(0, http.MethodGet, c.target(0, "sealed"), nil)
	poll(4)
	want := []string{
		"rook-1 200 a,team-ml,uncached,", "rook-0 200 a,,,", "rook-1 403 a,,signature,",
		"rook-0 403 sealed,,s3_refused,AccessDenied: scripted: AccessDenied",
	}
	if !slices.Equal(lines, want) {
		t.Errorf("the tail has %q, want %q", lines, want)
	}
}

func TestCheckAndWarmAllZones(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newZones(t, "auto")
	large := c.put("set/large", 3*mib, s3test.Meta{})
	c.put("set/small", 10, s3test.Meta{}) // all zones share it
	check := func(after string, want int64) {
		t.Helper()
		for _, selected := range []string{`"prefix": "set/"`, `"keys": ["set/large", "set/small"]`} {
			got := c.warm(1, `{"bucket": "b", "check": true, "all_zones": true, `+selected+`}`)
			if got.State != prewarm.Complete || got.Cached != want || got.Uncached != 6-want || len(got.Zones) != 3 {
				t.Errorf("after %s, %s: got %+v, want %d of 6 cached in three zones", after, selected, got, want)
			}
		}
	}
	c.do(0, http.MethodHead, c.target(0, large.Key), nil)
	check("a HEAD", 0)
	c.requests(large.Key, 1, 0)
	c.requests("set/small", 0, 0)
	if got := c.warm(0, `{"bucket": "b", "prefix": "set/"}`); !slices.Equal(got.OtherZones, []string{"z1", "z2"}) {
		t.Errorf("the zones %q are left out, want z1 and z2", got.OtherZones)
	}
	check("warming one zone", 4)
	c.warm(0, `{"bucket": "b", "keys": ["set/large"], "all_zones": true}`)
	check("warming all zones", 6)
	c.readAll(large)
	c.expectFetches(large, 3)
	c.purged(0, `"key": "set/large"`)
	check("a purge", 3)
}

func TestTheNodesPayForAllRequestsOfPrewarming(t *testing.T) {
	c := newCluster(t, 1, longLeases)
	c.read(0, c.put("a", 10, s3test.Meta{}))
	c.put("private", 10, s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}})
	c.purged(0, `"key": "a", "soft": true`)
	if got := c.warm(0, `{"bucket": "b", "keys": ["a"], "check": true}`); got.Expired != 1 {
		t.Errorf("after a soft purge the check has %+v, want one expired object", got.Counts)
	}
	c.warm(0, `{"bucket": "b", "keys": ["a", "private", "missing"]}`)
	requests := map[string]uint64{}
	testkit.Until(t, "the bill has four requests", func() bool {
		for _, r := range c.savings(0, "by=client").Rows {
			requests[r.Kind] = r.S3.Gets + r.S3.Heads
		}
		return requests["anonymous"] > 0 && requests["anonymous"]+requests["nodes"] >= 4
	})
	if requests["anonymous"] != 1 {
		t.Errorf("the requests are divided as %v, want one for the client", requests)
	}
}
