package inprocess

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// shortLeases sets the shortest lease that the configuration allows, and lets nodes detect
// failed nodes within seconds, so that tests wait less.
func shortLeases(cfg *config.Config, o *run.Options) {
	fastGossip(cfg, o)
	cfg.Cluster.Lease = shortLease
}

const shortLease = time.Second

// longLeases lets nodes keep their leases on a busy machine. A node without one asks S3 about cached objects.
func longLeases(cfg *config.Config, _ *run.Options) { cfg.Cluster.Lease = time.Minute }

// smallBytes is the size of objects that contain their version.
const smallBytes = 1000

// write stores version n of an object at S3, with the tag t.
func (c *testCluster) write(key string, n int) {
	v := strconv.Itoa(n)
	header := http.Header{"X-Amz-Meta-Version": {v}, "X-Amz-Meta-Cache-Tag": {"t"}}
	c.S3.Put(pattern.Object{Bucket: bucket, Key: key, Version: v, Size: smallBytes}, s3test.Meta{Header: header})
}

// version reads an object through node i. It checks all bytes and returns the version.
func (c *testCluster) version(i int, key string) (n int, response *http.Response, err error) {
	response, err = c.send(c.T.Context(), i, http.MethodGet, c.target(i, key), nil)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	n, err = versionOf(key, response)
	return n, response, err
}

// versionOf reads an answer and returns its version.
func versionOf(key string, response *http.Response) (n int, err error) {
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s: %s", key, response.Status)
	}
	o := pattern.Object{Bucket: bucket, Key: key, Version: response.Header.Get("X-Amz-Meta-Version"), Size: smallBytes}
	if _, err := o.CheckReader(response.Body, 0, o.Size); err != nil {
		return 0, err
	}
	return strconv.Atoi(o.Version)
}

// checkVersion checks that each running node serves version n.
func (c *testCluster) checkVersion(key string, n int) {
	c.T.Helper()
	for _, i := range c.Running() {
		if got, _, err := c.version(i, key); err != nil || got != n {
			c.T.Errorf("rook-%d serves version %d of %s, want %d (%v)", i, got, key, n, err)
		}
	}
}

// post sends a request to node i's admin listener and decodes the answer into v, if v is not
// nil.
func (c *testCluster) post(i int, path, body string, v any) (status int) {
	c.T.Helper()
	got := c.admin(i, http.MethodPost, path, web.Body(body))
	if v != nil {
		got.RequireJSON(v)
	}
	return got.Status
}

func (c *testCluster) tryPost(ctx context.Context, address, path, body string) (status int, text string, err error) {
	got := web.Try(ctx, c.Client.Do, http.MethodPost, "http://"+address+path, web.Body(body), web.Bearer(token))
	return got.Status, got.Text(), got.Err
}

const purgePath = "/admin/cache/purge"

// purge sends a purge to node i. The fields are those of the API without the bucket, such as
// `"key": "k"`.
func (c *testCluster) purge(i int, fields string) (status int, p admin.Purge) {
	c.T.Helper()
	status = c.post(i, purgePath, fmt.Sprintf(`{"bucket": %q, %s}`, bucket, fields), &p)
	return status, p
}

// purged sends a purge that must be complete at once, with a report of each running node.
func (c *testCluster) purged(i int, fields string) admin.Purge {
	c.T.Helper()
	status, p := c.purge(i, fields+`, "wait": "20s"`)
	if status != http.StatusOK || !p.Complete || p.Number == 0 {
		c.T.Fatalf("rook-%d: purge of %s: %d, %+v", i, fields, status, p)
	}
	for _, k := range c.Running() {
		if !slices.ContainsFunc(p.Nodes, func(n admin.PurgeNode) bool { return n.Name == nodeName(k) && n.Applied }) {
			c.T.Errorf("rook-%d: purge of %s: rook-%d has not reported: %+v", i, fields, k, p)
		}
	}
	return p
}

func nodeName(i int) string { return fmt.Sprintf("rook-%d", i) }

// progress requests the progress of a purge from node i.
func (c *testCluster) progress(i int, id string) (status int, p admin.Purge) {
	c.T.Helper()
	status = c.operators(i, "/admin/cache/purges/"+url.PathEscape(id), &p).Status
	return status, p
}

// council returns the state of the council and of the lease in node i's view.
func (c *testCluster) council(i int) (admin.CouncilView, admin.Lease) {
	c.T.Helper()
	var v admin.Cluster
	c.operators(i, "/admin/cluster", &v)
	return v.Council, v.Lease
}

// leader returns the council's leader, once all running nodes agree on it.
func (c *testCluster) leader() int {
	c.T.Helper()
	leader := ""
	testkit.Until(c.T, "one leader", func() bool {
		seen := make(map[string]bool)
		for _, i := range c.Running() {
			v, _ := c.council(i)
			leader = v.Leader
			seen[leader] = true
		}
		return len(seen) == 1 && leader != ""
	})
	for _, i := range c.Running() {
		if nodeName(i) == leader {
			return i
		}
	}
	c.T.Fatalf("the leader %s is not running", leader)
	return -1
}

// without returns the running nodes except one.
func (c *testCluster) without(i int) []int {
	return slices.DeleteFunc(c.Running(), func(k int) bool { return k == i })
}

// awaitMembers waits until the council, in node i's view, consists of the running nodes and has
// this many voters.
func (c *testCluster) awaitMembers(i, voters int) {
	c.T.Helper()
	var want []string
	for _, k := range c.Running() {
		want = append(want, nodeName(k))
	}
	slices.Sort(want)
	var v admin.CouncilView
	defer func() {
		if c.T.Failed() {
			c.T.Logf("rook-%d: %+v", i, v)
		}
	}()
	testkit.Until(c.T, fmt.Sprintf("%d voters of %v", voters, want), func() bool {
		v, _ = c.council(i)
		return slices.Equal(v.Members, want) && len(v.Voters) == voters
	})
}
