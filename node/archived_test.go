package node_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

var errArchived = &object.OriginError{Status: 403, Code: "InvalidObjectState"}

// archive is an S3 that refuses every GET until restored is set.
type archive struct {
	node.Origin
	restored atomic.Bool
	gets     atomic.Int64
}

func (a *archive) Get(ctx context.Context, f object.Fetch, attempt object.Attempt) (*object.Fetched, error) {
	a.gets.Add(1)
	if !a.restored.Load() {
		return nil, errArchived
	}
	return a.Origin.Get(ctx, f, attempt)
}

func (n *testNode) expectArchived(t *testing.T, req *object.ReadRequest) {
	t.Helper()
	_, err := n.Open(t.Context(), req)
	if refused, ok := errors.AsType[*object.OriginError](err); !ok || refused.Status != 403 || refused.Code != errArchived.Code {
		t.Errorf("a GET of %+v: %v, want %v", req.Range, err, errArchived)
	}
}

func (n *testNode) expectHead(t *testing.T, key string, size int64) {
	t.Helper()
	if res, err := n.Open(t.Context(), head(key)); err != nil || res.Info.Size != size {
		t.Errorf("a HEAD: %+v, %v", res, err)
	}
}

func TestHeadOfAnArchivedObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		archives := map[string]*archive{}
		c := newCluster(t, []string{"a", "b"}, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				b := o.Buckets[bucket]
				archives[o.Name] = &archive{Origin: b.Origin}
				b.Origin = archives[o.Name]
				o.Buckets[bucket] = b
			}
		})
		for key, size := range map[string]int64{"small": 100, "other": 2 * mib} {
			for name, n := range c.nodes {
				o := c.put(key+name, "1", size, s3test.Meta{})
				owner, _ := c.owner(o.Key)
				s3 := archives[owner.name(c)]
				s3.restored.Store(false)
				s3.gets.Store(0)
				n.expectArchived(t, get(o.Key))
				n.expectArchived(t, get(o.Key))
				if gets := s3.gets.Load(); gets != 1 {
					t.Errorf("S3 got %d GETs, want the refusal to be cached", gets)
				}
				n.expectHead(t, o.Key, size)
				n.expectHead(t, o.Key, size)
				c.expectRequests(o.Key, 1, 0)
				n.expectArchived(t, get(o.Key))
				n.expectArchived(t, getRange(o.Key, 10, 20))
				n.expectHead(t, o.Key, size)
				s3.restored.Store(true)
				n.read(t, get(o.Key), o)
			}
		}
	})
}

func TestHeadThatJoinsTheGetOfAnArchivedObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := testObject("k", "1", 100)
		arrived, release := make(chan struct{}), make(chan struct{})
		n := newSingleNode(t, &fakeOrigin{
			head: func(context.Context, object.Key) (*object.Info, error) { return infoOf(o, `"x"`), nil },
			get: func(context.Context, object.Fetch) (*object.Fetched, error) {
				close(arrived)
				<-release
				return nil, errArchived
			},
		}, func(o *node.Options) {
			b := o.Buckets[bucket]
			b.Freshness.Forbidden = b.Freshness.Default
			o.Buckets[bucket] = b
		})
		var readers sync.WaitGroup
		readers.Go(func() { n.expectArchived(t, get(o.Key)) })
		<-arrived
		readers.Go(func() { n.expectHead(t, o.Key, o.Size) })
		expectAtRest(t, "the HEAD has joined", func() bool { return n.InfoFetchReaders(get(o.Key).Key) == 2 })
		close(release)
		readers.Wait()
	})
}
