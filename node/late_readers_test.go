package node_test

import (
	"context"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node"
)

// A client writes an object and then reads it while an earlier request to S3 is in progress. It
// gets the new object, unless the earlier answer may be cached.
func TestReadAfterWriteIgnoresEarlierRequest(t *testing.T) {
	old := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 1000}
	now := pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: 2000}
	for _, c := range []struct {
		name   string
		before *pattern.Object // nil: there was none
		second *object.ReadRequest
		leaves bool // the first reader
	}{
		{"an info", &old, head("k"), false},
		{"a body whose reader has left", &old, get("k"), true},
		{"an absence", nil, get("k"), false},
	} {
		runInBubble(t, c.name, func(t *testing.T) {
			var current atomic.Pointer[pattern.Object]
			current.Store(c.before)
			asked, may := make(chan struct{}, 10), make(chan struct{})
			answer := func() (pattern.Object, *object.Info, error) {
				o := current.Load()
				if o == nil {
					return old, nil, &object.OriginError{Status: 404, Code: "NoSuchKey"}
				}
				return *o, infoOf(*o, `"`+o.Version+`"`, noStore), nil
			}
			n := newSingleNode(t, &fakeOrigin{
				head: func(context.Context, object.Key) (*object.Info, error) {
					_, info, err := answer()
					return info, err
				},
				get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
					o, info, err := answer()
					asked <- struct{}{}
					<-may
					if err != nil {
						return nil, err
					}
					return fetched(o, info, f), nil
				},
			})
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			var readers sync.WaitGroup
			readers.Go(func() {
				if res, err := n.Open(ctx, get("k")); err == nil {
					res.Body.Close()
				}
			})
			<-asked
			current.Store(&now)
			waiting := 2
			if c.leaves {
				leave()
				readers.Wait()
				waiting = 1
			}
			readers.Go(func() { n.read(t, c.second, now) })
			expectAtRest(t, "the second reader waits", func() bool { return n.AllInfoFetchReaders(get("k").Key) == waiting })
			close(may)
			readers.Wait()
		})
	}
}

// slowCloser is a body whose Close waits.
type slowCloser struct {
	io.Reader
	closing, may chan struct{}
}

func (b *slowCloser) Close() error {
	close(b.closing)
	<-b.may
	return nil
}

// An object without a strong ETag has one GET. A reader that arrives while the GET of a client
// that has left is being closed gets another one.
func TestLeavingClientDoesNotCutOthers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 4 * mib}
		first := &slowCloser{closing: make(chan struct{}), may: make(chan struct{})}
		left := make(chan struct{}) // S3 waits for it in the middle of the second chunk
		var gets atomic.Int64
		n := newSingleNode(t, &fakeOrigin{get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
			res := fetched(o, infoOf(o, `W/"x"`), f)
			if gets.Add(1) == 1 {
				first.Reader, res.Body = &pausedBody{ReadCloser: res.Body, left: mib + mib/2, may: left}, first
			}
			return res, nil
		}})
		res, err := n.Open(t.Context(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		expectAtRest(t, "the fetch has no readers", func() bool { return n.ChunkFetchReaders() == 0 })
		close(left)
		<-first.closing
		var second sync.WaitGroup
		defer second.Wait()
		defer close(first.may)
		second.Go(func() { n.read(t, get("k"), o) })
		expectAtRest(t, "the second reader has a GET of its own", func() bool { return gets.Load() == 2 })
	})
}

// pausedBody stops after some bytes until it may continue.
type pausedBody struct {
	io.ReadCloser
	left int
	may  chan struct{}
}

func (b *pausedBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		<-b.may
		return b.ReadCloser.Read(p)
	}
	n, err := b.ReadCloser.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

// pausedPeers delay requests for stored bytes, and stop in the middle of the bodies.
type pausedPeers struct {
	node.Peers
	on         atomic.Bool
	came       chan struct{}
	gate, rest chan struct{}
}

func (p *pausedPeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	if req := requestOf(op); !p.on.Load() || req == nil || req.Pin == nil || !req.OnlyIfHave {
		return p.Peers.Do(ctx, name, op)
	}
	p.came <- struct{}{}
	<-p.gate
	res, err := p.Peers.Do(ctx, name, op)
	if err == nil {
		res.Body = &pausedBody{res.Body, mib / 2, p.rest}
	}
	return res, err
}

// A reader from before a purge fetches purged bytes from a former owner. A reader from after the purge that
// has joined the same chunk fetch does not get them.
func TestPurgeDuringHandoff(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		peers := &pausedPeers{came: make(chan struct{}, 10), gate: make(chan struct{}), rest: make(chan struct{})}
		c := newPurged(t, four, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				if o.Name == four[3] {
					peers.Peers, o.Peers = o.Peers, peers
				}
			}
		})
		c.members(four[:3]...)
		old := c.put(movedKey(t, "k"), "1", 4*mib, sameETag)
		former, _ := c.owner(old.Key)
		former.read(t, get(old.Key), old)
		c.settle(t)
		c.members(four...)
		n := c.nodes[four[3]]
		n.read(t, getRange(old.Key, 0, mib-1), old)
		c.settle(t)
		before, err := n.Open(t.Context(), getRange(old.Key, 0, math.MaxInt64)) // the first chunk is available
		if err != nil {
			t.Fatal(err)
		}
		defer before.Body.Close()
		now := c.put(old.Key, "2", 4*mib, sameETag)
		c.purge(tagScope("red"))
		peers.on.Store(true)
		var reader sync.WaitGroup
		defer reader.Wait()
		defer close(peers.rest)
		reader.Go(func() { _, _ = old.CheckReader(before.Body, 0, old.Size) }) // the body began before the purge and may have either version
		<-peers.came
		joined := n.ChunkFetchReaders()
		reader.Go(func() { n.read(t, getRange(old.Key, mib, 2*mib-1), now) })
		expectAtRest(t, "the second reader has joined", func() bool { return n.ChunkFetchReaders() > joined })
		peers.on.Store(false)
		close(peers.gate)
		expectAtRest(t, "S3 is asked for the second reader", func() bool { return c.s3.Count("GET", bucket, old.Key) > 1 })
	})
}
