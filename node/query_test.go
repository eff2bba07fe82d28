package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// listLifetime is how long the lists of these tests are cached.
const listLifetime = 5 * time.Second

// cacheLists gives the nodes memory for documents, and caches lists for a time.
func cacheLists(lifetime time.Duration) option {
	return func(c *testCluster) {
		before := c.adjustNode
		c.adjustNode = func(o *node.Options) {
			if before != nil {
				before(o)
			}
			b := o.Buckets[bucket]
			b.Lists = lifetime
			o.Buckets[bucket], o.DocumentBytes = b, 8<<20
		}
	}
}

func listOf(prefix string) object.Query {
	return object.Query{Key: object.Key{Bucket: bucket}, List: object.List{Prefix: prefix, MaxKeys: -1}}
}

// readDocument reads a whole document.
func (n *testNode) readDocument(ctx context.Context, q object.Query, control *object.CacheControl) (*object.Result, string, error) {
	res, err := n.Query(ctx, q, control)
	if err != nil {
		return nil, "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if int64(len(text)) != res.Length {
		err = errors.Join(err, fmt.Errorf("%d bytes of %d", len(text), res.Length))
	}
	return res, string(text), err
}

// expectList checks that a list contains a name, and its outcome.
func (n *testNode) expectList(t *testing.T, q object.Query, name string, outcome object.Outcome) *object.Result {
	t.Helper()
	res, text, err := n.readDocument(t.Context(), q, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(text, "<Key>"+name+"</Key>") || res.Outcome != outcome {
		t.Fatalf("%v: %s, want %s and %v", res.Outcome, text, name, outcome)
	}
	return res
}

// expectQueries checks how many documents S3 was asked for.
func (c *testCluster) expectQueries(t *testing.T, want int) {
	t.Helper()
	if got := c.s3.Queries(bucket); len(got) != want {
		t.Fatalf("S3 was asked for %d documents, want %d: %v", len(got), want, got)
	}
}

// Without a lifetime for lists, S3 is asked each time.
func TestListsAreNotCachedByDefault(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a", "b"}, cacheLists(0))
		c.put("k1", "1", 1, s3test.Meta{})
		for n, name := range []string{"a", "b", "a"} {
			c.nodes[name].expectList(t, listOf(""), "k1", object.Bypass)
			c.expectQueries(t, n+1)
		}
		if got := c.nodes["a"].DocumentBytes(); got != 0 {
			t.Errorf("%d bytes are held", got)
		}
	})
}

// A purge drops the cached lists whose prefix it may cover.
func TestPurgeDropsCachedLists(t *testing.T) {
	scope := func(s purge.Scope) func(*purgedCluster) { return func(c *purgedCluster) { c.purge(s) } }
	other := purge.Scope{Kind: purge.Bucket, Bucket: "other"}
	cases := []struct {
		name string
		what func(*purgedCluster)
		dies bool
	}{
		{"nothing", func(*purgedCluster) {}, false},
		{"another bucket", scope(other), false},
		{"an object", scope(objectScope("k1")), true},
		{"an object that is not listed", scope(objectScope("k2")), true},
		{"an object with another prefix", scope(objectScope("zzz")), false},
		{"a prefix", scope(purge.Scope{Kind: purge.Prefix, Bucket: bucket, Name: "kk"}), true},
		{"another prefix", scope(purge.Scope{Kind: purge.Prefix, Bucket: bucket, Name: "zzz"}), false},
		{"a tag", scope(tagScope("t")), true},
		{"the bucket", scope(purge.Scope{Kind: purge.Bucket, Bucket: bucket}), true},
		{"everything", scope(everything), true},
		{"everything, softly", func(c *purgedCluster) { c.soft(everything) }, true},
		{"the bucket, softly", func(c *purgedCluster) { c.soft(purge.Scope{Kind: purge.Bucket, Bucket: bucket}) }, true},
		{"a soft purge", func(c *purgedCluster) { c.soft(objectScope("k1")) }, true},
		{"a trim mark", func(c *purgedCluster) { c.number++; c.states["a"].MergeMarks(c.number, bucket, c.number) }, true},
		{"another's trim mark", func(c *purgedCluster) { c.number++; c.states["a"].MergeMarks(c.number, "other", c.number) }, false},
		{"another council", func(c *purgedCluster) {
			c.states["a"].Join([16]byte{2})
			c.states["a"].Grant([16]byte{2}, time.Now(), time.Hour)
		}, true},
		{"no lease", func(c *purgedCluster) { c.revokeLeases("a") }, true},
		{"a pending write", func(c *purgedCluster) { c.states["a"].AddPending(writeOf("k2")) }, true},
		{"a pending write with another prefix", func(c *purgedCluster) { c.states["a"].AddPending(writeOf("zzz")) }, false},
		{"a write that is no longer pending", func(c *purgedCluster) { c.states["a"].AddPending(writeOf("k2"))() }, false},
		{"its age", func(c *purgedCluster) { c.clock.pass(listLifetime) }, true},
		{"almost its age", func(c *purgedCluster) { c.clock.pass(listLifetime - 1) }, false},
	}
	for _, k := range cases {
		runInBubble(t, k.name, func(t *testing.T) {
			c := newPurged(t, []string{"a"}, cacheLists(listLifetime))
			c.put("k1", "1", 1, s3test.Meta{})
			if res := c.nodes["a"].expectList(t, listOf("k"), "k1", object.Miss); !res.Stored || res.TTL != listLifetime {
				t.Errorf("the first: %+v", res)
			}
			if res := c.nodes["a"].expectList(t, listOf("k"), "k1", object.Hit); res.Source != object.SourceHot {
				t.Errorf("the second: %+v", res)
			}
			c.expectQueries(t, 1)
			c.s3.Delete(bucket, "k1")
			c.put("k2", "1", 1, s3test.Meta{})
			k.what(c)
			if k.dies {
				c.nodes["a"].expectList(t, listOf("k"), "k2", object.Miss)
				c.expectQueries(t, 2)
			} else {
				c.nodes["a"].expectList(t, listOf("k"), "k1", object.Hit)
				c.expectQueries(t, 1)
			}
		})
	}
}

// A list is not cached if a purge arrives while S3 answers. Lists with different parameters are
// cached separately.
func TestPurgeDuringList(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, []string{"a"}, cacheLists(listLifetime))
		c.put("k1", "1", 1, s3test.Meta{})
		gate := c.s3.Hold(bucket, "", s3test.BeforeHeaders)
		var wait sync.WaitGroup
		wait.Go(func() { c.nodes["a"].expectList(t, listOf(""), "k1", object.Miss) })
		<-gate.Reached()
		c.purge(objectScope("k1"))
		gate.Open()
		wait.Wait()
		c.nodes["a"].expectList(t, listOf(""), "k1", object.Miss)
		c.expectQueries(t, 2)
		c.nodes["a"].expectList(t, listOf("k"), "k1", object.Miss) // another prefix is another list
		c.expectQueries(t, 3)
		c.nodes["a"].expectList(t, listOf(""), "k1", object.Hit)
		c.expectQueries(t, 3)
	})
}

// Three clients ask for a list while an earlier request for it is in progress. They share its
// answer only if it may be cached.
func TestParallelLists(t *testing.T) {
	noCache := &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	cases := []struct {
		name      string
		lifetime  time.Duration
		control   *object.CacheControl
		meanwhile func(*purgedCluster)
		lists     int
	}{
		{"lists are not cached", 0, nil, nil, 2},
		{"cached", listLifetime, nil, nil, 1},
		{"cached, without a lease", listLifetime, nil, func(c *purgedCluster) { c.revokeLeases("a") }, 2},
		{"cached, purged since", listLifetime, nil, func(c *purgedCluster) { c.purge(objectScope("k2")) }, 2},
		{"cached, another prefix purged", listLifetime, nil, func(c *purgedCluster) { c.purge(objectScope("zzz")) }, 1},
		{
			"cached, another bucket purged", listLifetime, nil,
			func(c *purgedCluster) { c.purge(purge.Scope{Kind: purge.Bucket, Bucket: "other"}) }, 1,
		},
		{"cached, sent long ago", listLifetime, nil, func(c *purgedCluster) { c.clock.pass(listLifetime) }, 2},
		{"cached, no-cache", listLifetime, noCache, nil, 2},
	}
	for _, k := range cases {
		runInBubble(t, k.name, func(t *testing.T) {
			c := newPurged(t, []string{"a"}, cacheLists(k.lifetime))
			c.put("k1", "1", 1, s3test.Meta{})
			n, gate := c.nodes["a"], c.s3.Hold(bucket, "", s3test.BeforeHeaders)
			var wait sync.WaitGroup
			read := func() {
				if _, text, err := n.readDocument(t.Context(), listOf("k"), k.control); err != nil ||
					!strings.Contains(text, "<Key>k1</Key>") {
					t.Errorf("%v: %s", err, text)
				}
			}
			wait.Go(read)
			<-gate.Reached()
			if k.meanwhile != nil {
				k.meanwhile(c)
			}
			for range 3 {
				wait.Go(read)
			}
			expectAtRest(t, "three more wait", func() bool { return n.QueryClients(listOf("k")) == 5-k.lists })
			c.expectQueries(t, 1)
			gate.Open()
			wait.Wait()
			c.expectQueries(t, k.lists)
		})
	}
}

// When all clients have left, the request to S3 ends. The next client starts a new one.
func TestListEndsWithItsClients(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a"}, cacheLists(listLifetime))
		c.put("k1", "1", 1, s3test.Meta{})
		gate := c.s3.Hold(bucket, "", s3test.BeforeHeaders)
		ctx, leave := context.WithCancel(t.Context())
		left := make(chan error)
		go func() {
			_, _, err := c.nodes["a"].readDocument(ctx, listOf(""), nil)
			left <- err
		}()
		<-gate.Reached()
		leave()
		if err := <-left; !errors.Is(err, context.Canceled) {
			t.Errorf("the client that left got %v", err)
		}
		synctest.Wait()
		if all := c.s3.Requests(); len(all) != 1 || !all[0].Done {
			t.Error("the request to S3 has not ended")
		}
		gate.Open()
		c.nodes["a"].expectList(t, listOf(""), "k1", object.Miss)
		c.expectQueries(t, 2)
	})
}

// Clients that wait for the next request get the error of the current one.
func TestListErrorIsShared(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a"}, cacheLists(0), func(c *testCluster) { c.retry.MaxAttempts = 1 })
		c.put("k1", "1", 1, s3test.Meta{})
		gate := c.s3.Hold(bucket, "", s3test.BeforeHeaders)
		c.s3.Script(bucket, "", s3test.Stub{Status: 500, Code: "InternalError"})
		n := c.nodes["a"]
		var wait sync.WaitGroup
		read := func() {
			var refused *object.OriginError
			if _, _, err := n.readDocument(t.Context(), listOf(""), nil); !errors.As(err, &refused) || refused.Status != 500 {
				t.Errorf("got %v", err)
			}
		}
		wait.Go(read)
		<-gate.Reached()
		wait.Go(read)
		expectAtRest(t, "the second reader waits", func() bool { return n.IsQueryQueued(listOf("")) })
		gate.Open()
		wait.Wait()
		c.expectQueries(t, 1)
		n.expectList(t, listOf(""), "k1", object.Bypass)
	})
}

// Requests for lists are retried like those for objects.
func TestListsAreRetried(t *testing.T) {
	failed := s3test.Stub{Status: 500, Code: "InternalError"}
	cut := s3test.Stub{End: &s3test.End{After: 100, How: s3test.Cut}}
	for _, k := range []struct {
		name   string
		stubs  []s3test.Stub
		status int
		asked  int
	}{
		{"two 500", []s3test.Stub{failed, failed}, 0, 3},
		{"three 500", []s3test.Stub{failed, failed, failed}, 500, 3},
		{"cut short", []s3test.Stub{cut}, 0, 2},
		{"forbidden", []s3test.Stub{{Status: 403, Code: "AccessDenied"}}, 403, 1},
		{"no XML", []s3test.Stub{{Text: "<ListBucketResult><Name>b</Name>"}}, -1, 1},
	} {
		runInBubble(t, k.name, func(t *testing.T) {
			c := newCluster(t, []string{"a"}, cacheLists(listLifetime))
			c.put("k1", "1", 1, s3test.Meta{})
			c.s3.Script(bucket, "", k.stubs...)
			_, _, err := c.nodes["a"].readDocument(t.Context(), listOf(""), nil)
			var refused *object.OriginError
			switch {
			case k.status == 0 && err == nil:
			case k.status < 0 && errors.Is(err, object.ErrBroken):
			case k.status > 0 && errors.As(err, &refused) && refused.Status == k.status:
			default:
				t.Errorf("got %v, want %d", err, k.status)
			}
			c.expectQueries(t, k.asked)
			if held := c.nodes["a"].DocumentBytes(); (held != 0) != (k.status == 0) {
				t.Errorf("%d bytes are held", held)
			}
		})
	}
}

// Attributes and tags of objects are not cached.
func TestAttributesAndTagsAreNotCached(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a"}, cacheLists(listLifetime))
		c.put("k1", "1", 7, s3test.Meta{Tags: [][2]string{{"colour", "blue"}}})
		key := object.Key{Bucket: bucket, Name: "k1"}
		for q, want := range map[object.Query]string{
			{Operation: object.GetObjectTagging, Key: key}:                                                        "<Value>blue</Value>",
			{Operation: object.GetObjectAttributes, Key: key, Attributes: object.Attributes{Names: "ObjectSize"}}: "<ObjectSize>7</ObjectSize>",
		} {
			c.s3.Forget()
			for range 2 {
				res, text, err := c.nodes["a"].readDocument(t.Context(), q, nil)
				if err != nil || res.Outcome != object.Bypass || !strings.Contains(text, want) {
					t.Errorf("%v: %v %s", q.Operation, err, text)
				}
			}
			c.expectQueries(t, 2)
		}
	})
}

// A list from the second replica is cached for at most 30 s.
func TestReplicaListExpiresEarly(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a"}, cacheLists(5*time.Minute), withSecondS3, func(c *testCluster) {
			c.retry.MaxAttempts = 1
			c.protection = origin.Protection{Breaker: origin.Breaker{FailureThreshold: 1}}
		})
		for _, s3 := range []*s3test.Server{c.s3, c.replica} {
			o := c.put("k1", "1", 1, s3test.Meta{})
			s3.Put(o, s3test.Meta{})
		}
		c.s3.Everything(&s3test.Stub{Status: 503})
		c.nodes["a"].expectList(t, listOf(""), "k1", object.Miss)
		c.clock.pass(object.ReplicaLifetime - 1)
		c.nodes["a"].expectList(t, listOf(""), "k1", object.Hit)
		c.clock.pass(1)
		c.nodes["a"].expectList(t, listOf(""), "k1", object.Miss)
		if n := c.replica.Count(http.MethodGet, bucket, ""); n != 2 {
			t.Errorf("the replica was asked %d times", n)
		}
	})
}

// Clients' cache directives apply to cached lists.
func TestCacheDirectivesForLists(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"a"}, cacheLists(listLifetime))
		c.put("k1", "1", 1, s3test.Meta{})
		control := func(change func(*object.CacheControl)) *object.CacheControl {
			w := &object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit}
			change(w)
			return w
		}
		only := control(func(cc *object.CacheControl) { cc.OnlyIfCached = true })
		if _, _, err := c.nodes["a"].readDocument(t.Context(), listOf(""), only); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("only-if-cached without a cached list: %v", err)
		}
		for _, k := range []struct {
			control *object.CacheControl
			outcome object.Outcome
		}{
			{control(func(cc *object.CacheControl) { cc.NoStore = true }), object.Miss},
			{nil, object.Miss},
			{only, object.Hit},
			{control(func(cc *object.CacheControl) { cc.NoCache = true }), object.Miss},
			{control(func(cc *object.CacheControl) { cc.MinFresh = listLifetime + 1 }), object.Miss},
			{control(func(cc *object.CacheControl) { cc.MaxStale = time.Hour }), object.Hit},
		} {
			if res, _, err := c.nodes["a"].readDocument(t.Context(), listOf(""), k.control); err != nil || res.Outcome != k.outcome {
				t.Errorf("%+v: %v, %v", k.control, res, err)
			}
		}
		c.expectQueries(t, 4)
	})
}
