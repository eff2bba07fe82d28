package inprocess

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestEachChunkIsFetchedOnce counts the requests to S3. No chunk is fetched twice.
func TestEachChunkIsFetchedOnce(t *testing.T) {
	testkit.Slow(t)
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].S3.Protection.Retry.MaxAttempts = 1 // or a GET that the test holds for a second is replaced
	})
	t.Run("many clients of one cold object", func(t *testing.T) { manyClients(c.in(t)) })
	t.Run("one byte of a large cold object", func(t *testing.T) { oneByte(c.in(t)) })
	t.Run("bytes come through the owner", func(t *testing.T) { throughTheOwner(c.in(t)) })
	t.Run("a reader in the middle joins", func(t *testing.T) { joinInTheMiddle(c.in(t)) })
	t.Run("the first client disconnects", func(t *testing.T) { firstClientLeaves(c.in(t)) })
}

func manyClients(c *testCluster) {
	o := c.put("cold", coldBytes, s3test.Meta{})
	gate := c.S3.Hold(bucket, "cold", 100)
	var all []*http.Response
	for i := range 64 { // S3 has sent 100 bytes, and all clients wait for more
		r := c.mustBegin(c.T.Context(), i%3, o)
		defer r.Body.Close()
		all = append(all, r)
	}
	gate.Open()
	var clients sync.WaitGroup
	reading := make(chan struct{}, 8) // more readers at once would delay the gossip
	for _, r := range all {
		clients.Go(func() {
			reading <- struct{}{}
			defer func() { <-reading }()
			if _, err := o.CheckReader(r.Body, 0, o.Size); err != nil {
				c.T.Error(err)
			}
		})
	}
	clients.Wait()
	c.fetchedOnce(o)
	c.requests("cold", 0, 1)
}

func oneByte(c *testCluster) {
	o := c.put("large", 256*mib, s3test.Meta{})
	const at = 200*mib + 12345
	owner, others := c.owner("large", at)
	for _, i := range append(others, owner) {
		if _, err := c.fetch(i, o, at, at+1); err != nil {
			c.T.Fatal(err)
		}
	}
	for chunk, times := range c.S3.Fetches(bucket, "large") {
		if chunk == 200 && times != 1 || chunk != 200 && times != 0 {
			c.T.Errorf("chunk %d was fetched %d times", chunk, times)
		}
	}
	c.requests("large", 0, 1)
	if announced, _ := c.S3.Bytes(bucket, "large"); announced != 64<<10 {
		c.T.Errorf("one byte has cost %d, want one block", announced)
	}
}

// throughTheOwner checks that other nodes read from the owner: the first time it fetches from
// S3, later it uses its memory or disk.
func throughTheOwner(c *testCluster) {
	o := c.put("small", 5000, s3test.Meta{})
	owner, others := c.owner("small", 0)
	for _, want := range []struct {
		node          int
		cache, status string
	}{
		{others[0], "MISS", "rookery; fwd=miss; stored"},
		{others[1], "HIT", "detail=peer"},
		{owner, "HIT", "detail=hot"},
		{others[0], "HIT", "detail=peer"},
	} {
		h := c.read(want.node, o).Header
		if h.Get("X-Cache") != want.cache || !strings.HasSuffix(h.Get("Cache-Status"), want.status) {
			c.T.Errorf("rook-%d: X-Cache %s, Cache-Status %s; want %s, %s",
				want.node, h.Get("X-Cache"), h.Get("Cache-Status"), want.cache, want.status)
		}
		testkit.Until(c.T, "the owner has it in memory", func() bool {
			var held admin.Info
			status := c.operators(owner, "/admin/cache/info?key=b:small", &held).Status
			return status == http.StatusOK && held.Hot
		})
	}
	c.requests("small", 0, 1)
}

func joinInTheMiddle(c *testCluster) {
	o := c.put("middle", 4*mib, s3test.Meta{})
	gate := c.S3.Hold(bucket, "middle", 2*mib+100)
	owner, others := c.owner("middle", 0)
	first := c.mustBegin(c.T.Context(), others[0], o)
	defer first.Body.Close()
	<-gate.Reached()
	// While S3 holds back the rest, the first reader receives what S3 has sent so far. Later
	// readers wait for the parts that are still missing.
	if _, err := o.CheckReader(io.LimitReader(first.Body, 2*mib+100), 0, 2*mib+100); err != nil {
		c.T.Error(err)
	}
	late := []*http.Response{c.mustBegin(c.T.Context(), others[1], o), c.mustBegin(c.T.Context(), owner, o)}
	gate.Open()
	if _, err := o.CheckReader(first.Body, 2*mib+100, o.Size); err != nil {
		c.T.Error(err)
	}
	for _, r := range late {
		defer r.Body.Close()
		if _, err := o.CheckReader(r.Body, 0, o.Size); err != nil {
			c.T.Error(err)
		}
	}
	c.fetchedOnce(o)
	c.requests("middle", 0, 1)
}

func firstClientLeaves(c *testCluster) {
	o := c.put("left", 8*mib, s3test.Meta{})
	gate := c.S3.Hold(bucket, "left", 2*mib+100)
	_, others := c.owner("left", 0)
	ctx, leave := context.WithCancel(c.T.Context())
	first := c.mustBegin(ctx, others[0], o)
	<-gate.Reached()
	second := c.mustBegin(c.T.Context(), others[1], o)
	defer second.Body.Close()
	leave() // closes the connection in the middle of the answer
	first.Body.Close()
	testkit.Until(c.T, "the node detects the disconnect", func() bool {
		return len(c.logged(others[0], "request", map[string]any{"key": "left", "error": "client"})) > 0
	})
	gate.Open()
	if _, err := o.CheckReader(second.Body, 0, o.Size); err != nil {
		c.T.Error(err)
	}
	c.fetchedOnce(o)
	c.requests("left", 0, 1)
}

func TestCacheSurvivesARestart(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	// Without this setting, a range would revalidate the partly cached object.
	c := newCluster(t, 3, func(cfg *config.Config, _ *run.Options) { cfg.Buckets[0].Freshness.OnHead = object.ConfirmNever })
	all := []pattern.Object{
		c.put("empty", 0, s3test.Meta{}), c.put("small", 1000, s3test.Meta{}), c.put("weak", 300_000, s3test.Meta{ETag: `W/"1"`}),
		c.put("middle", 5*mib+3, s3test.Meta{}), c.put("two extents", 70*mib, s3test.Meta{}),
	}
	readAll := func(through int) {
		t.Helper()
		for i, o := range all {
			from, to := max(0, o.Size-7*mib), o.Size // for the large object, a range in both extents
			if _, err := c.fetch((through+i)%3, o, from, to); err != nil {
				t.Error(err)
			}
		}
	}
	readAll(0)
	c.CloseAll()
	c.startAll()
	c.S3.Forget()
	readAll(1)
	readAll(2)
	for _, r := range c.S3.Requests() {
		t.Errorf("fetched again: %s", r)
	}
}
