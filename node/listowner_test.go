package node_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
)

// listOwners connects the nodes of a cluster, in which "owner" owns all lists.
type listOwners struct {
	*purgedCluster
	asked atomic.Int32
	err   error
}

func (o *listOwners) OpenList(ctx context.Context, name string, q object.Query, onlyIfCached bool) (*object.Result, error) {
	o.asked.Add(1)
	if o.err != nil {
		return nil, o.err
	}
	if name != "owner" { // a second hop, which would lead back to the owner and never end
		return nil, object.ErrUnreachable
	}
	return o.nodes[name].OpenOwnList(ctx, q, onlyIfCached)
}

// newListOwners returns a cluster with the object k1. In the owner's own ring, ownersView owns everything.
func newListOwners(t *testing.T, ownersView string) *listOwners {
	t.Helper()
	owners := new(listOwners)
	owners.purgedCluster = newPurged(t, []string{"a", "b", "owner"}, func(c *testCluster) {
		c.adjustNode = func(o *node.Options) {
			o.ListOwners, o.Ring = owners, new(ring.Ring)
			o.Ring.Store(ringOf([]string{"owner"}))
			if o.Name == "owner" {
				o.Ring.Store(ringOf([]string{ownersView}))
			}
		}
	}, cacheLists(listLifetime))
	owners.put("k1", "1", 1, s3test.Meta{})
	return owners
}

func TestOwnerFetchesAListOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newListOwners(t, "owner")
		if res := c.nodes["a"].expectList(t, listOf("k"), "k1", object.Miss); res.Source != object.SourcePeer ||
			res.OwnerSource != object.SourceOrigin {
			t.Errorf("the first: %+v", res)
		}
		c.clock.pass(time.Second)
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				if res, _, err := c.nodes["b"].readDocument(t.Context(), listOf("k"), nil); err != nil ||
					res.Outcome != object.Hit || res.TTL != listLifetime-time.Second {
					t.Errorf("%+v, %v", res, err)
				}
			})
		}
		clients.Wait()
		for _, n := range c.nodes {
			if res := n.expectList(t, listOf("k"), "k1", object.Hit); res.Source != object.SourceHot {
				t.Errorf("no copy: %+v", res)
			}
		}
		c.expectQueries(t, 1)
		c.clock.pass(listLifetime - time.Second) // the copies expire with the owner's list
		c.nodes["b"].expectList(t, listOf("k"), "k1", object.Miss)
		c.expectQueries(t, 2)
	})
}

// The owner has a list with k1, which S3 no longer has.
func TestOwnersListIsChecked(t *testing.T) {
	purgeHere := func(name string) func(*listOwners) {
		return func(c *listOwners) { c.order(false, []purge.Scope{objectScope(name)}, "a") }
	}
	maxAge := func(age time.Duration) *object.CacheControl {
		return &object.CacheControl{MaxAge: age, MaxStale: object.NoLimit}
	}
	for name, k := range map[string]struct {
		before  func(*listOwners)
		control *object.CacheControl
		isUsed  bool
	}{
		"a purge that the owner lacks": {before: purgeHere("k1")},
		"a purge of another prefix":    {before: purgeHere("z"), isUsed: true},
		"another council": {before: func(c *listOwners) {
			c.joinCouncil([16]byte{9}, "owner")
			c.nodes["owner"].expectList(c.t, listOf("k"), "k1", object.Miss)
		}},
		"no lease":             {before: func(c *listOwners) { c.revokeLeases("a") }},
		"a pending write":      {before: func(c *listOwners) { c.states["a"].AddPending(writeOf("k1")) }},
		"a silent owner":       {before: func(c *listOwners) { c.err = object.ErrUnreachable }},
		"a busy owner":         {before: func(c *listOwners) { c.err = object.ErrBusy }},
		"no-cache":             {control: &object.CacheControl{NoCache: true}},
		"a lower max-age":      {control: maxAge(time.Second - 1)},
		"a sufficient max-age": {control: maxAge(time.Second), isUsed: true},
		"only-if-cached":       {control: &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit}, isUsed: true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newListOwners(t, "owner")
			c.nodes["owner"].expectList(t, listOf("k"), "k1", object.Miss)
			if k.before != nil {
				k.before(c)
			}
			c.clock.pass(time.Second)
			c.put("k2", "1", 1, s3test.Meta{})
			c.s3.Delete(bucket, "k1")
			res, text, err := c.nodes["a"].readDocument(t.Context(), listOf("k"), k.control)
			if err != nil || strings.Contains(text, "k1") != k.isUsed || (res.Source == object.SourcePeer) != k.isUsed {
				t.Errorf("%v, %+v: %s", err, res, text)
			}
		})
	}
}

func TestListsMakeOneHop(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newListOwners(t, "b")
		c.nodes["a"].expectList(t, listOf("k"), "k1", object.Miss)
		if asked := c.asked.Load(); asked != 1 {
			t.Errorf("%d hops", asked)
		}
	})
}

func TestOwnerFetchesOnlyWhatItMayCache(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newListOwners(t, "owner")
		elsewhere, tags := listOf(""), listOf("")
		elsewhere.Key.OriginID, tags.Operation = 7, object.GetObjectTagging
		for _, q := range []object.Query{elsewhere, tags} {
			if _, err := c.nodes["owner"].OpenOwnList(t.Context(), q, false); !errors.Is(err, object.ErrUnknownBucket) {
				t.Errorf("%+v: %v", q, err)
			}
		}
		onlyIfCached := &object.CacheControl{OnlyIfCached: true}
		if _, _, err := c.nodes["a"].readDocument(t.Context(), listOf(""), onlyIfCached); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("only-if-cached: %v", err)
		}
		c.expectQueries(t, 0)
		if _, _, err := c.nodes["a"].readDocument(t.Context(), listOf(""), &object.CacheControl{NoStore: true}); err != nil {
			t.Fatal(err)
		}
		for name, n := range c.nodes {
			if held := n.DocumentBytes(); held != 0 {
				t.Errorf("%s holds %d bytes after no-store", name, held)
			}
		}
	})
}
