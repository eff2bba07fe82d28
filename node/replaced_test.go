package node_test

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// watchingCluster is a cluster whose nodes order purges of replaced versions, and keep copies.
type watchingCluster struct {
	*purgedCluster
	mu     sync.Mutex
	orders int
	// applied, if set, is called when a purge is applied on the key's owner and not yet on the others.
	applied func(ctx context.Context)
}

func newWatching(t *testing.T, options ...option) *watchingCluster {
	t.Helper()
	c := new(watchingCluster)
	c.purgedCluster = newPurged(t, three, append(options, func(kit *testCluster) {
		kit.fresh.OnHead = object.ConfirmPartial
		kit.adjustNode = func(o *node.Options) { o.Purge = c.commit }
	})...)
	for _, n := range c.nodes {
		n.KeepCopies(1 << 30)
	}
	return c
}

func (c *watchingCluster) commit(ctx context.Context, o purge.Order, _ time.Duration) error {
	c.mu.Lock()
	c.orders++
	next := c.number + 1
	c.mu.Unlock()
	if c.applied != nil {
		owner, _ := c.owner(o.Scopes[0].Name)
		c.states[owner.name(c.testCluster)].Apply(next, &o)
		c.applied(ctx)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.purge(o.Scopes...)
	return nil
}

func (c *watchingCluster) expectPurges(t *testing.T, want int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.orders != want {
		t.Errorf("%d purges, want %d", c.orders, want)
	}
}

// copyEverywhere reads until all nodes answer the request alone.
func (c *watchingCluster) copyEverywhere(t *testing.T, req *object.ReadRequest, o pattern.Object) {
	t.Helper()
	c.nodes[three[0]].read(t, req, o)
	c.settle(t)
	for _, n := range c.nodes {
		c.readUntilCopied(t, n, req, o)
	}
}

func (c *watchingCluster) readThroughAll(t *testing.T, req *object.ReadRequest, o pattern.Object) {
	t.Helper()
	for _, name := range three {
		c.nodes[name].read(t, req, o)
		c.settle(t)
	}
}

func withPurpose(req *object.ReadRequest, p object.Purpose) *object.ReadRequest {
	req.Purpose, req.AcceptsPartial = p, true
	return req
}

// However a node learns of a new version, the copies of the old one end with one purge.
func TestNewVersionEndsAllCopies(t *testing.T) {
	signs := map[string]func(*watchingCluster) *object.ReadRequest{
		"missing bytes": func(*watchingCluster) *object.ReadRequest { return readOf("k", 2*mib, 2*mib+5) },
		"no-cache":      func(*watchingCluster) *object.ReadRequest { return withCacheControl(get("k"), wantsNoCache) },
		"recheck":       func(*watchingCluster) *object.ReadRequest { return withPurpose(head("k"), object.ToRecheck) },
		"no-store": func(*watchingCluster) *object.ReadRequest {
			return withCacheControl(get("k"), func(cc *object.CacheControl) { cc.NoCache, cc.NoStore = true, true })
		},
		"a HEAD": func(c *watchingCluster) *object.ReadRequest {
			c.clock.pass(time.Second)
			return withPurpose(head("k"), object.ToOpen)
		},
		"the owner has evicted it": func(c *watchingCluster) *object.ReadRequest {
			owner, _ := c.owner("k")
			info, _ := owner.store.Info(get("k").Key)
			if err := owner.store.DropInfo(get("k").Key, info.Version); err != nil {
				c.t.Fatal(err)
			}
			return readOf("k", 2*mib, 2*mib+5)
		},
	}
	for name, sign := range signs {
		runInBubble(t, name, func(t *testing.T) {
			c := newWatching(t)
			_, others := c.owner("k")
			c.copyEverywhere(t, readOf("k", 0, mib), c.put("k", "1", 3*mib, s3test.Meta{}))
			now := c.put("k", "2", 3*mib, s3test.Meta{})
			if res := others[0].read(t, sign(c), now); res.Info.ETag != s3test.ETag(now) {
				t.Fatalf("the answer has the ETag %s", res.Info.ETag)
			}
			others[1].read(t, readOf("k", 0, mib), now)
			c.readThroughAll(t, withCacheControl(get("k"), wantsNoCache), now)
			c.expectPurges(t, 1)
		})
	}
}

func TestDeletionEndsAllCopies(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		c.copyEverywhere(t, get("k"), c.put("k", "1", 1000, s3test.Meta{}))
		c.put("other", "1", 1, s3test.Meta{})
		c.s3.Delete(bucket, "k")
		c.nodes[three[0]].expectStatus(t, withCacheControl(get("k"), wantsNoCache), http.StatusNotFound)
		for _, n := range c.nodes {
			n.expectStatus(t, get("k"), http.StatusNotFound)
		}
		c.expectPurges(t, 1)
	})
}

// The purge covers the new version too, so the GET for its bytes follows the purge.
func TestNewBytesAreKeptAfterThePurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, last := range []string{"2", "3"} {
			c := newWatching(t, withoutStaleIfError)
			owner, _ := c.owner("k")
			c.readThroughAll(t, get("k"), c.put("k", "1", 2*mib, s3test.Meta{}))
			c.put("k", "2", 2*mib, s3test.Meta{})
			c.applied = func(context.Context) { c.put("k", last, 2*mib, s3test.Meta{}) }
			c.s3.Forget()
			owner.read(t, withCacheControl(get("k"), wantsNoCache), c.object("k", last, 2*mib))
			c.settle(t)
			c.expectPurges(t, 1)
			c.readThroughAll(t, get("k"), c.object("k", last, 2*mib))
			c.expectRequests("k", 1, 1)
		}
	})
}

// No reader gets the new version while other nodes may serve the old one, unless the purge takes too long.
func TestAnswersWaitForThePurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		owner, _ := c.owner("k")
		owner.read(t, get("k"), c.put("k", "1", 1000, s3test.Meta{}))
		now := c.put("k", "2", 1000, s3test.Meta{Header: http.Header{versionHeader: {"2"}}})
		second := make(chan *backgroundRead, 1)
		c.applied = func(ctx context.Context) {
			second <- owner.background(get("k"), now)
			<-ctx.Done()
		}
		began := time.Now()
		first := owner.background(withCacheControl(get("k"), wantsNoCache), now)
		for _, reader := range []*backgroundRead{<-second, first} {
			if reader.end(t, "a reader of the new version"); time.Since(began) < 250*time.Millisecond {
				t.Error("a reader did not wait")
			}
		}
	})
}

func TestWhatCausesNoPurge(t *testing.T) {
	weak := s3test.Meta{ETag: `W/"a"`}
	for name, change := range map[string]func(*watchingCluster) pattern.Object{
		"the same version": func(c *watchingCluster) pattern.Object { return c.put("k", "1", 1000, s3test.Meta{}) },
		"a weak ETag":      func(c *watchingCluster) pattern.Object { return c.put("k", "2", 1000, weak) },
		"purged already": func(c *watchingCluster) pattern.Object {
			c.purge(objectScope("k"))
			return c.put("k", "2", 1000, s3test.Meta{})
		},
		"another replica": func(c *watchingCluster) pattern.Object {
			o := c.object("k", "2", 1000)
			c.replica.Put(o, s3test.Meta{LastModified: s3test.LastModified.Add(time.Hour)})
			c.s3.Everything(&s3test.Stub{Status: http.StatusServiceUnavailable})
			return o
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newWatching(t, withSecondS3)
			c.copyEverywhere(t, get("k"), c.put("k", "1", 1000, s3test.Meta{}))
			c.readThroughAll(t, withCacheControl(get("k"), wantsNoCache), change(c))
			c.expectPurges(t, 0)
		})
	}
}

// Rechecks of a key reach S3 once a second, through whichever node. Other requests to S3 do not count.
func TestRechecksAreLimited(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		o := c.put("k", "1", 1000, s3test.Meta{})
		c.nodes[three[0]].read(t, get("k"), o)
		for heads := 1; heads <= 2; heads++ {
			c.readThroughAll(t, withPurpose(head("k"), object.ToRecheck), o)
			c.clock.pass(time.Second - 1)
			c.readThroughAll(t, withPurpose(head("k"), object.ToRecheck), o)
			c.expectRequests("k", heads, 1)
			c.clock.pass(1)
		}
	})
}
