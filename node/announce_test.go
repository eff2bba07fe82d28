package node_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// heldAnnouncer passes each listing to the test, and returns when the test allows it.
type heldAnnouncer struct {
	got     chan *object.Listing
	proceed chan struct{}
}

func (h heldAnnouncer) Announce(ctx context.Context, l *object.Listing) {
	h.got <- l
	select {
	case <-h.proceed:
	case <-ctx.Done():
	}
}

func TestListIsAnnouncedFirst(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		held := heldAnnouncer{make(chan *object.Listing, 8), make(chan struct{})}
		c := newCluster(t, []string{"a"}, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) { o.Announcer = held }
		}, cacheLists(listLifetime))
		o, n := c.put("k1", "1", 7, s3test.Meta{}), c.nodes["a"]
		var clients sync.WaitGroup
		read := func(control *object.CacheControl) {
			clients.Go(func() {
				if _, text, err := n.readDocument(t.Context(), listOf(""), control); err != nil || !strings.Contains(text, "k1") {
					t.Errorf("%v: %s", err, text)
				}
			})
		}
		next := func() (l *object.Listing) {
			expectAtRest(t, "a list is announced", func() bool { return len(held.got) > 0 })
			return <-held.got
		}
		read(nil)
		l := next()
		if e := l.Entries[0]; l.Bucket != bucket || !l.Sent.Equal(c.clock.now()) || e.Name != "k1" || e.ETag != s3test.ETag(o) || e.Size != 7 {
			t.Errorf("%+v", l)
		}
		read(nil)
		expectAtRest(t, "both clients wait", func() bool { return n.QueryClients(listOf("")) == 2 })
		only := &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
		if _, _, err := n.readDocument(t.Context(), listOf(""), only); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("the list is cached before it is announced: %v", err)
		}
		read(&object.CacheControl{NoCache: true}) // its request does not wait for the first announcement
		next()
		close(held.proceed)
		clients.Wait()

		n.expectList(t, listOf(""), "k1", object.Hit)
		if _, _, err := n.readDocument(t.Context(), listOf("nothing"), nil); err != nil || len(held.got) != 1 {
			t.Fatalf("%d further lists were announced, want the empty one and no shared or cached one: %v", len(held.got), err)
		}
		if l := next(); len(l.Entries) > 0 || l.Page == (object.PageID{}) {
			t.Errorf("got %+v, want only the ID of the empty page", l)
		}
	})
}

// The first requester sends the query, and the others join it while S3 has not answered.
func TestListIsOwnUnlessAClientSharesIt(t *testing.T) {
	for name, k := range map[string]struct {
		areOwn []bool
		want   bool
	}{
		"a client":                {[]bool{false}, false},
		"the node":                {[]bool{true, true}, true},
		"the node joins a client": {[]bool{false, true}, false},
		"a client joins the node": {[]bool{true, false}, false},
	} {
		runInBubble(t, name, func(t *testing.T) {
			held := heldAnnouncer{make(chan *object.Listing, 8), make(chan struct{})}
			close(held.proceed)
			c := newCluster(t, []string{"a"}, func(c *testCluster) {
				c.adjustNode = func(o *node.Options) { o.Announcer = held }
			}, cacheLists(listLifetime))
			c.put("k", "1", 7, s3test.Meta{})
			n, gate := c.nodes["a"], c.s3.Hold(bucket, "", s3test.BeforeHeaders)
			var requesters sync.WaitGroup
			for i, isOwn := range k.areOwn {
				query := n.Query
				if isOwn {
					query = n.OwnQuery
				}
				requesters.Go(func() {
					if res, err := query(t.Context(), listOf(""), nil); err != nil {
						t.Error(err)
					} else {
						res.CloseBody()
					}
				})
				expectAtRest(t, "the requester waits", func() bool { return n.QueryClients(listOf("")) == i+1 })
			}
			gate.Open()
			requesters.Wait()
			n.expectList(t, listOf(""), "k", object.Hit) // a cached list is not announced again
			if got := <-held.got; got.IsOwn != k.want || len(held.got) > 0 {
				t.Errorf("got IsOwn %v and %d further lists, want %v and none", got.IsOwn, len(held.got), k.want)
			}
		})
	}
}
