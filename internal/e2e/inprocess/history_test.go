package inprocess

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// withOperatorAnn adds the bucket "secret", whose objects only their own users may read and list, and lets
// the returned token of the user ann use the admin API.
func withOperatorAnn(t *testing.T) (change, string) {
	ann := web.Token(tokenSecret, web.Claims{"sub": "ann", "role": "admin", "exp": time.Now().Add(time.Hour).Unix()})
	buckets := withBuckets(t,
		"jwt: {enabled: true, algorithm: HS256, secret: "+tokenSecret+", admin_claims: [{claim: role, operator: equals, value: admin}]}",
		map[string]string{"secret": `{enabled: true, jwt: {claims: [{path: "/users/${sub}/**"}]}}`})
	return func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		buckets(cfg, o)
	}, ann
}

// asOperator sends a request without a body to node i's admin listener, and decodes the answer into v.
func (c *testCluster) asOperator(token string, i int, method, path string, v any) int {
	c.T.Helper()
	return c.admin(i, method, path, web.Bearer(token)).RequireJSON(v).Status
}

// pastPurges returns the history of purges that a token gets from node i, with a line for each.
func (c *testCluster) pastPurges(token string, i int, query string) (lines []string, v admin.PurgeHistory) {
	c.T.Helper()
	c.asOperator(token, i, http.MethodGet, "/admin/cache/purges"+query, &v)
	for _, p := range v.Purges {
		by := "admin"
		if p.Operator != nil {
			by = *p.Operator
		}
		lines = append(lines, fmt.Sprintf("%s %s %s %s %s %v of %d", p.ID, p.Node, by, p.Kind, p.Bucket, p.Names, p.Count))
	}
	return lines, v
}

func TestHistoriesAreThoseOfTheWholeCluster(t *testing.T) {
	operators, ann := withOperatorAnn(t)
	c := newCluster(t, 3, operators)
	o := c.put("k", 1000, s3test.Meta{})
	for i := range c.Nodes {
		c.read(i, o)
	}
	testkit.Until(t, "the traffic has a miss and two hits", func() bool {
		var v admin.TrafficHistory
		var misses, hits uint64
		c.operators(1, "/admin/traffic", &v)
		for _, s := range v.Steps {
			misses, hits = misses+s.Origin, hits+s.Hot+s.Disk+s.Peer
		}
		return misses == 1 && hits == 2 && len(v.Missing) == 0
	})

	c.purged(2, `"id": "one", "keys": ["a", "b", "c", "d"]`)
	c.purged(0, `"id": "one", "keys": ["a", "b", "c", "d"]`)
	if status, _ := c.purge(0, `"id": "one", "key": "other"`); status != http.StatusConflict {
		t.Errorf("another purge with the same id: %d", status)
	}
	c.post(1, purgePath, `{"id": "two", "bucket": "secret", "prefix": "users/bob/"}`, nil)
	c.asOperator(ann, 0, http.MethodPost, purgePath+"/secret?id=three", new(admin.Purge))
	want := []string{
		"three rook-0 ann bucket secret [] of 0", "two rook-1 admin prefix secret [users/bob/] of 1", "one rook-2 admin key b [a b c] of 4",
	}
	for i := range c.Nodes {
		if got, v := c.pastPurges(token, i, ""); !slices.Equal(got, want) || v.More {
			t.Errorf("rook-%d: %q, more: %v", i, got, v.More)
		}
	}
	if got, v := c.pastPurges(ann, 2, "?limit=2"); !slices.Equal(got, []string{want[0], " rook-1 admin prefix secret [] of 1"}) ||
		!v.More || !v.Purges[1].Hidden {
		t.Errorf("ann: %q, %+v", got, v)
	}

	// The purges of a node that has left remain, also after a restart of the last node.
	c.Close(2)
	c.Close(1)
	c.Close(0)
	c.start(0, "127.0.0.1:0")
	testkit.Until(t, "rook-0 has the whole history", func() bool {
		got, _ := c.pastPurges(token, 0, "")
		return slices.Equal(got, want)
	})
}

func TestFoldersComeInPagesAndFollowTheAccessRules(t *testing.T) {
	operators, ann := withOperatorAnn(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		operators(cfg, o)
	})
	for _, name := range []string{
		"top", "d/", "d//x", "d/<a&b>/x", "d/<a&b>/y", "d/a+b %2F\x01", "d/z", "users/ann/diary", "users/bob/diary",
	} {
		c.put(name, 7, s3test.Meta{})
	}
	var pages [][]string
	for next := ""; len(pages) == 0 || next != ""; {
		var v admin.Folder
		c.operators(0, "/admin/objects?bucket=b&prefix=d/&limit=2&page="+url.QueryEscape(next), &v).RequireStatus(http.StatusOK)
		for _, o := range v.Objects {
			v.Folders = append(v.Folders, fmt.Sprint(o.Name, ":", o.SizeBytes))
		}
		pages, next = append(pages, v.Folders), v.Next
	}
	if want := [][]string{{"d//", "d/:7"}, {"d/<a&b>/", "d/a+b %2F\x01:7"}, {"d/z:7"}}; !reflect.DeepEqual(pages, want) {
		t.Errorf("%q, want %q", pages, want)
	}
	for prefix, want := range map[string]int{"": 403, "users/": 403, "users/ann": 403, "users/bob/": 403, "users/ann/": 200} {
		var v json.RawMessage
		status := c.asOperator(ann, 0, http.MethodGet, "/admin/objects?bucket=secret&prefix="+prefix, &v)
		if status != want || strings.Contains(string(v), "users/ann/diary") != (want == 200) {
			t.Errorf("ann, %q: %d %s", prefix, status, v)
		}
	}
}
