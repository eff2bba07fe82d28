package inprocess

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// TestViewsOfAllNodes reads objects through each node of a cluster. Each node then shows the same
// state, copies and hottest objects of the whole cluster, and names a node that has stopped.
func TestViewsOfAllNodes(t *testing.T) {
	c := newCluster(t, 3, nil)
	hot, strange := c.put("dir/hot", 1000, s3test.Meta{}), c.put("<img src=x>", 2*mib, s3test.Meta{})
	const rounds = 5
	for i := range c.Nodes {
		for range rounds {
			c.read(i, hot)
		}
		c.read(i, strange)
	}
	for i := range c.Nodes {
		testkit.Until(t, "all requests are counted", func() bool { // a client has its last byte before that
			var all admin.Nodes
			c.operators(i, "/admin/nodes", &all)
			timed := uint64(0)
			for _, n := range all.Nodes {
				for k := 0; n.Status != nil && k < len(n.Status.Traffic.Counts); k++ {
					timed += n.Status.Traffic.Counts[k]
				}
			}
			return timed >= 3*(rounds+1)
		})
	}
	for i := range c.Nodes {
		var all admin.Nodes
		if got := c.operators(i, "/admin/nodes", &all); got.Status != http.StatusOK || len(all.Nodes) != 3 {
			t.Fatalf("%d %s", got.Status, got.Text())
		}
		for k, n := range all.Nodes {
			s := n.Status
			if s == nil || !s.Lease.Held || !s.Ready.Ready || s.Disk.CapacityBytes == 0 || len(s.S3) != 1 || !s.S3[0].Healthy {
				t.Fatalf("rook-%d shows %+v", i, n)
			}
			answers, timed := s.Traffic.Hot+s.Traffic.Disk+s.Traffic.Peer+s.Traffic.Origin, uint64(0)
			for _, n := range s.Traffic.Counts {
				timed += n
			}
			if answers != rounds+1 || timed != answers || len(s.Traffic.Counts) != len(s.Traffic.Seconds)+1 {
				t.Errorf("rook-%d shows for node %d: %+v", i, k, s.Traffic)
			}
		}
		var copies admin.Copies
		c.operators(i, "/admin/cache/copies?key=b:"+url.QueryEscape(strange.Key), &copies)
		held := 0
		for _, one := range copies.Copies {
			if one.Held != nil && one.Held.Chunks.Held == 2 && one.Node == copies.Owner {
				held++
			}
		}
		if len(copies.Copies) != 3 || held != 1 {
			t.Errorf("rook-%d shows the copies %+v", i, copies)
		}
		var hottest admin.Hottest
		c.operators(i, "/admin/cache/hottest", &hottest)
		if len(hottest.Keys) != 2 || hottest.Keys[0].Name != hot.Key ||
			hottest.Keys[1].Name != strange.Key || len(hottest.Nodes) != 3 || len(hottest.Prefixes) != 2 {
			t.Errorf("rook-%d shows the hottest %+v", i, hottest)
		}
	}
	c.Close(2)
	var all admin.Nodes
	testkit.Until(t, "the stopped node has no status", func() bool {
		c.operators(0, "/admin/nodes", &all)
		for _, n := range all.Nodes {
			if n.Status == nil && n.Reason != "" {
				return true
			}
		}
		return len(all.Nodes) == 2
	})
}

// TestCopiesOfALargeObject checks that the chunks of an object are found on the owners of all its
// extents.
func TestCopiesOfALargeObject(t *testing.T) {
	c := newCluster(t, 3, nil)
	const chunks = 130 // three extents
	key, owners := "", map[int]bool{}
	for k := 0; len(owners) < 2; k++ {
		key, owners = fmt.Sprintf("large-%d", k), map[int]bool{}
		for extent := range int64(3) {
			owner, _ := c.owner(key, extent*64*mib)
			owners[owner] = true
		}
	}
	c.read(0, c.put(key, chunks*mib, s3test.Meta{}))
	testkit.Until(t, "all chunks are found", func() bool { // readers get the last bytes before they are stored
		var copies admin.Copies
		held := map[int64]bool{}
		c.operators(1, "/admin/cache/copies?key=b:"+key, &copies)
		for _, one := range copies.Copies {
			if one.Chunks == nil {
				t.Fatalf("%+v", one)
			}
			for _, r := range one.Chunks.Ranges {
				for chunk := r[0]; chunk <= r[1]; chunk++ {
					held[chunk] = true
				}
			}
		}
		return len(held) == chunks
	})
}

// TestPurgedObjectsAreNotHeld checks that operators see a cached object as stale after a soft purge,
// and no longer after a purge, although its bytes are still on the disk.
func TestPurgedObjectsAreNotHeld(t *testing.T) {
	c := newCluster(t, 1, alone)
	o := c.put("dir/a", 2*mib, s3test.Meta{})
	c.read(0, o)
	check := func(after string, status int, isFresh bool) {
		t.Helper()
		var info admin.Info
		res := c.operators(0, "/admin/cache/info?key=b:dir/a", &info)
		if res.Status != status || isFresh != (info.TTLSeconds > 0) {
			t.Errorf("after %s: %d %s", after, res.Status, res.Text())
		}
	}
	check("a read", http.StatusOK, true)
	c.purged(0, `"prefix": "dir/", "soft": true`)
	check("a soft purge", http.StatusOK, false)
	c.purged(0, `"key": "dir/a"`)
	check("a purge", http.StatusNotFound, false)
	c.read(0, o)
	check("another read", http.StatusOK, true)
	var all admin.Nodes
	c.operators(0, "/admin/nodes", &all)
	if len(all.Nodes) != 1 || all.Nodes[0].Status == nil || all.Nodes[0].Status.Traffic.Origin == 0 {
		t.Errorf("a node alone shows %+v", all)
	}
}

// TestOperatorsSeeWhatTheirTokenMayRead checks that the access rules of buckets apply to operators
// with a token of their own, wherever clients send theirs.
func TestOperatorsSeeWhatTheirTokenMayRead(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256,
		jwt.MapClaims{"sub": "ann", "role": "admin", "exp": time.Now().Add(time.Hour).Unix()}).
		SignedString([]byte(tokenSecret))
	testkit.Must(t, err)
	get := func(c *testCluster, path string) (int, string) {
		answer := c.admin(0, http.MethodGet, path, web.Bearer(text))
		return answer.Status, answer.Text()
	}
	const isAdmin = ", admin_claims: [{claim: role, operator: equals, value: admin}]}"
	for _, sources := range []string{
		"", ", token_sources: [{type: cookie, name: session}]", ", token_sources: [{type: query, name: a b}]",
		`, token_sources: [{type: header, name: x-token, prefix: "T "}]`,
	} {
		for rules, want := range map[string]struct {
			names       bool
			own, others int
		}{
			"{enabled: true, jwt: {}}": {true, http.StatusNotFound, http.StatusNotFound},
			"{enabled: true, jwt: {claims: [{claim: role, operator: equals, value: reader}]}}": {
				false, http.StatusForbidden, http.StatusForbidden,
			},
			`{enabled: true, jwt: {claims: [{path: "/${sub}/**"}]}}`: {
				false, http.StatusNotFound, http.StatusForbidden,
			},
			"{enabled: true, jwt: {enabled: false}, sigv4: {keys: [{access_key: AKEY, secret_key: '0123456789abcdef'}]}}": {
				false, http.StatusForbidden, http.StatusForbidden,
			},
			"{enabled: false}": {true, http.StatusNotFound, http.StatusNotFound},
			"{enabled: true, jwt: {token_sources: [{type: cookie, name: own}]}}": {
				true, http.StatusNotFound, http.StatusNotFound,
			},
			"{enabled: true, jwt: {algorithm: HS256, secret: " + tokenSecret + "of-this-bucket}}": {
				false, http.StatusForbidden, http.StatusForbidden,
			},
		} {
			tokens := withAuth(t, "{enabled: true, algorithm: HS256, secret: "+tokenSecret+sources+isAdmin, rules)
			c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
				alone(cfg, o)
				tokens(cfg, o)
			})
			status, body := get(c, "/admin/cache/hottest")
			if hidden := strings.Contains(body, `"b"`); status != http.StatusOK || hidden == want.names {
				t.Errorf("%s, %s: %d %s, want its names to be visible: %v", sources, rules, status, body, want.names)
			}
			for key, status := range map[string]int{"ann/x": want.own, "bob/x": want.others} {
				if got, body := get(c, "/admin/cache/info?key=b:"+key); got != status {
					t.Errorf("%s, %s, %s: %d %s, want %d", sources, rules, key, got, body, status)
				}
			}
		}
	}
}
