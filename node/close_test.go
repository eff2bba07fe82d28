package node_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// S3 answers at the moment when the node closes.
func TestCloseWhileS3Answers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 2 * mib}
		asked := make(chan struct{}, 10)
		n := newSingleNode(t, &fakeOrigin{get: func(ctx context.Context, f object.Fetch) (*object.Fetched, error) {
			asked <- struct{}{}
			<-ctx.Done()
			return fetched(o, infoOf(o, `"x"`), f), nil
		}})
		done := make(chan error)
		go func() {
			_, err := n.Open(context.Background(), get("k"))
			done <- err
		}()
		<-asked
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		if err := <-done; err == nil {
			t.Error("the closed node answered")
		}
	})
}

// An owner that closes during a read has not returned S3's answer, so its successor is asked.
func TestClosingOwnerIsPassedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 2*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		owner, others := c.owner("k")
		done := make(chan error)
		go func() {
			a, err := others[0].Open(context.Background(), get("k"))
			if err == nil {
				err = check(a, o)
			}
			done <- err
		}()
		<-gate.Reached()
		owner.Close()
		gate.Open()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// Reads that arrive while a node closes are refused or served. They leave no goroutine behind,
// which the race detector and goleak check.
func TestReadsDuringClose(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 100_000}
		for range 50 {
			n := newSingleNode(t, &fakeOrigin{
				head: func(context.Context, object.Key) (*object.Info, error) { return infoOf(o, `"x"`), nil },
				get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
					return fetched(o, infoOf(o, `"x"`), f), nil
				},
			})
			var readers sync.WaitGroup
			for range 4 {
				readers.Go(func() {
					a, err := n.Open(context.Background(), get("k"))
					if err == nil {
						err = check(a, o)
					}
					if err != nil && !errors.Is(err, object.ErrUnreachable) {
						t.Error(err)
					}
				})
			}
			n.Close()
			readers.Wait()
		}
	})
}

// A body that ends before its length is an error, whether S3 cuts it or another node ends it with
// io.EOF.
func TestShortBodyIsAnError(t *testing.T) {
	runInBubble(t, "S3", func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		c.put("k", "1", 3*mib, s3test.Meta{NoETag: true})
		c.s3.Script(bucket, "k", s3test.Stub{End: &s3test.End{After: 2*mib + 300_000, How: s3test.Cut}})
		a, err := c.nodes["alone"].Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		expectReadError(t, a)
	})
	runInBubble(t, "peer", func(t *testing.T) {
		o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 1000}
		n := newSingleNode(t, nil, func(options *node.Options) {
			options.Ring.Store(ringOf([]string{"other"}))
			options.Peers = shortPeer{infoOf(o, `"x"`)}
		})
		a, err := n.Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		expectReadError(t, a)
	})
}

// shortPeer announces a longer body than it returns.
type shortPeer struct{ info *object.Info }

func (p shortPeer) Do(context.Context, string, peerop.Operation) (*object.Result, error) {
	return &object.Result{Info: *p.info, Length: p.info.Size, Body: io.NopCloser(strings.NewReader("short"))}, nil
}

// expectReadError reads a body like a careful client, for whom only io.EOF is a good end.
func expectReadError(t *testing.T, res *object.Result) {
	t.Helper()
	defer res.Body.Close()
	n, err := io.Copy(io.Discard, res.Body) // io.Copy returns nil for io.EOF
	if err == nil {
		t.Errorf("a body of %d bytes ended after %d without an error", res.Length, n)
	}
}
