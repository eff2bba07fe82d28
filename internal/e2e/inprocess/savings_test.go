package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// savings asks node i for the savings of the cluster.
func (c *testCluster) savings(i int, query string) (v admin.Savings) {
	c.T.Helper()
	c.getAdmin(i, "/admin/savings?"+query, &v)
	return v
}

// getAdmin sends a GET to the admin listener of node i, and decodes the answer into v.
func (c *testCluster) getAdmin(i int, path string, v any) {
	c.T.Helper()
	c.admin(i, http.MethodGet, path).RequireStatus(http.StatusOK).RequireJSON(v)
}

// leave shuts a node down, and waits until gossip has told all others.
func (c *testCluster) leave(node int) {
	c.T.Helper()
	c.Close(node)
	for _, i := range c.Running() {
		testkit.Until(c.T, "the others detect that it left", func() bool { return c.members(i)[nodeName(node)] == "" })
	}
}

// TestSavingsAreTheCountsOfAllNodes reads known objects through every node, and compares the sums
// with what the clients have received and what S3 has sent, also after a restart of the whole
// cluster, and after nodes have left.
func TestSavingsAreTheCountsOfAllNodes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, _ *run.Options) { cfg.Node.Zone = "zone-of-" + cfg.Node.Name })
	const objects, size, rounds = 6, 300_000, 4
	for k := range objects {
		o := c.put(fmt.Sprintf("dir%d/%d", k%2, k), size, s3test.Meta{})
		owner, _ := c.owner(o.Key, 0)
		for range rounds {
			for i := range c.Nodes {
				c.read(i, o)
				testkit.Until(t, "the owner has stored the object", func() bool { return c.has(owner, o, 0) })
			}
		}
	}
	requests, sent := len(c.S3.Requests()), int64(0)
	for k := range objects {
		_, of := c.S3.Bytes(bucket, fmt.Sprintf("dir%d/%d", k%2, k))
		sent += of
	}
	check := func(i int) {
		t.Helper()
		v := c.savings(i, "by=prefix")
		reads, bytes := v.Total.Requests.Objects(), v.Total.Bytes.Objects()
		if want := uint64(objects * rounds * len(c.Nodes)); reads != want || bytes != want*size {
			t.Errorf("rook-%d: %d reads of %d bytes, want %d of %d", i, reads, bytes, want, want*size)
		}
		// The second read of an object may begin before the fetch of the first one has ended, and
		// join it.
		if misses := v.Total.Requests.Origin; misses < objects || misses > 2*objects {
			t.Errorf("rook-%d: %d reads needed S3, want the first one of each of %d objects", i, misses, objects)
		}
		if s3 := v.Total.S3; int(s3.Gets+s3.Heads+s3.Lists) != requests || int64(s3.Bytes) != sent {
			t.Errorf("rook-%d: %+v, S3 received %d requests and sent %d bytes", i, s3, requests, sent)
		}
		if len(v.Rows) != 2 || len(v.Missing) != 0 || v.Total.ZoneBytes == 0 {
			t.Errorf("rook-%d: %d prefixes, missing %v, %d bytes between zones", i, len(v.Rows), v.Missing, v.Total.ZoneBytes)
		}
	}
	testkit.Until(t, "the last read is counted", func() bool { // a node counts an answer after it has sent it
		v := c.savings(0, "")
		return v.Total.Requests.Objects() >= uint64(objects*rounds*len(c.Nodes))
	})
	for i := range c.Nodes {
		check(i)
	}
	var forecast admin.WhatIf
	c.getAdmin(2, "/admin/savings/what-if", &forecast)
	if len(forecast.Nodes) != 3 || len(forecast.Capacities) != 6 || forecast.Capacities[2].S3Gets != c.savings(0, "").Total.S3.Gets {
		t.Errorf("prediction %+v", forecast)
	}
	c.CloseAll()
	c.startAll()
	check(0)
	c.leave(2)
	check(0) // rook-0 has a copy of its ledger
	if v := c.savings(1, ""); !slices.Equal(v.Nodes, []string{"rook-0", "rook-1"}) {
		t.Errorf("nodes %v after one has left", v.Nodes)
	}
	c.leave(0)
	check(1) // has the copies of both
	c.start(2, "127.0.0.1:0")
	c.AwaitReady()
	check(1)
}

func TestAListCountsUnderOneFolder(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) { cfg.Node.Zone = "zone-of-" + cfg.Node.Name })
	want := map[string]uint64{}
	for prefix, folder := range map[string]string{"a/": "a/", "b/c/": "b/", "d/e": "d/"} {
		c.put(prefix+"k", 1, s3test.Meta{})
		for i, version := range []string{"", "list-type=2&"} {
			c.expectStatus(http.StatusOK, i, http.MethodGet, "", version+"prefix="+prefix, nil)
			want[folder]++
		}
	}
	var v admin.Savings
	testkit.Until(t, "the lists are counted", func() bool {
		v = c.savings(0, "by=prefix")
		return v.Total.Requests.Lists == 6 && v.Total.ZoneBytes > 0
	})
	for _, row := range v.Rows {
		isMisplaced := want[row.Prefix] == 0 && row.ZoneBytes > 0
		if n := want[row.Prefix]; row.Requests.Lists != n || row.S3.Lists != n || isMisplaced {
			t.Errorf("%q: got %+v, want %d lists of clients and at S3", row.Prefix, row, n)
		}
	}
}

func TestSavingsOfFarDates(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, fastGossip)
	c.read(0, c.put("dir/k", 100, s3test.Meta{}))
	testkit.Until(t, "the read is counted", func() bool { return c.savings(1, "").Total.Requests.Origin == 1 })
	for query, want := range map[string]uint64{
		"from=2020-01-01&to=9999-12-31":                1,
		"from=0000-01-01&to=9999-12-31&by=day":         1,
		"from=0000-01-01T00:00:00%2B23:00&by=prefix":   1,
		"from=2020-01-01&to=9999-12-31T23:59:59-23:00": 1,
		"to=9999-12-31":         0,
		"to=9999-12-31&by=hour": 0,
		"from=9999-12-31T23:00:00-12:00&to=9999-12-31T23:30:00-12:00": 0,
		"to=0000-01-01": 0,
	} {
		if v := c.savings(1, query); v.Total.Requests.Objects() != want || len(v.Nodes) != 2 {
			t.Errorf("%s: %d reads from the nodes %v, want %d", query, v.Total.Requests.Objects(), v.Nodes, want)
		}
	}
}

func TestSavingsWarnOfUnknownZones(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, row := range []struct {
		zones   []string
		without int
	}{{[]string{""}, 0}, {[]string{"a", "a"}, 0}, {[]string{"a", ""}, 1}, {[]string{"", ""}, 2}} {
		c := newCluster(t, len(row.zones), func(cfg *config.Config, o *run.Options) {
			fastGossip(cfg, o)
			cfg.Node.Zone = row.zones[cfg.Node.Name[len("rook-")]-'0']
		})
		var forecast admin.WhatIf
		c.getAdmin(0, "/admin/savings/what-if", &forecast)
		warnings, without := c.savings(0, "").Warnings, c.metrics(0)["rookery_cluster_members_without_zone"]
		if len(warnings) != min(row.without, 1) || !slices.Equal(forecast.Warnings, warnings) || without != float64(row.without) {
			t.Errorf("zones %q: %q, %q, and %g nodes without a zone", row.zones, warnings, forecast.Warnings, without)
		}
		c.CloseAll()
	}
}
