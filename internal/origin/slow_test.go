package origin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/testkit/memnet"
	"rookery/internal/testkit/s3test"
)

const shortTimeout, longTimeout = 20 * time.Second, 10 * time.Minute

// openSlow returns an origin whose S3 is silent for a time before each response, except to a HEAD.
func openSlow(t *testing.T, takes time.Duration, p Protection, change func(*Options)) *testOrigin {
	network := memnet.New()
	ln := network.Listen("127.0.0.1:0")
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.Method == http.MethodHead || pause.For(r.Context(), takes) == nil {
			_, _ = io.WriteString(w, "<ListBucketResult><Name>b</Name></ListBucketResult>")
		}
	})}}
	server.Start()
	t.Cleanup(server.Close)
	return openProtected(t, 1, p, func(o *Options) {
		o.Endpoint, o.Dial, o.Timeout, o.LongTimeout = server.URL, network.Dial, shortTimeout, longTimeout
		if change != nil {
			change(o)
		}
	})
}

func (c *testOrigin) list(ctx context.Context, prefix string, a object.Attempt) error {
	_, err := c.Query(ctx, object.Query{Operation: object.ListObjectsV2, List: object.List{Prefix: prefix}}, a)
	return err
}

func TestOnlyLongRequestsOutlastTheTimeout(t *testing.T) {
	source := &object.Key{Bucket: "b", Name: "from"}
	for name, test := range map[string]struct {
		w      object.Write
		isLong bool
	}{
		"copy":        {object.Write{Key: object.Key{Name: "k"}, Method: "PUT", Source: source}, true},
		"copied part": {object.Write{Key: object.Key{Name: "k"}, Method: "PUT", Query: "partNumber=1&uploadId=u", Source: source}, true},
		"completion":  {object.Write{Key: object.Key{Name: "k"}, Method: "POST", Query: "uploadId=u", Length: 4}, true},
		"deletions":   {object.Write{Method: "POST", Query: "delete=", Length: 4}, true},
		"versions":    {object.Write{Method: "GET", Query: "versions="}, true},
		"parts":       {object.Write{Key: object.Key{Name: "k"}, Method: "GET", Query: "uploadId=u"}, true},
		"upload":      {object.Write{Key: object.Key{Name: "k"}, Method: "PUT", Length: 4}, false},
		"deletion":    {object.Write{Key: object.Key{Name: "k"}, Method: "DELETE"}, false},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := openSlow(t, 9*time.Minute, Protection{MaxRequests: 4}, nil)
			test.w.Body = strings.NewReader("<a/>"[:test.w.Length])
			if _, err := c.Write(t.Context(), &test.w); (err == nil) != test.isLong {
				t.Errorf("got %v, want a success: %t", err, test.isLong)
			}
		})
	}
}

func TestSlowListsHoldHalfOfTheSlotsAndNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openSlow(t, 9*time.Minute, Protection{MaxRequests: 8}, nil)
		var reserved, succeeded atomic.Int32
		a := object.Attempt{ReserveRoom: func() error { reserved.Add(1); return nil }}
		var lists sync.WaitGroup
		for i := range 10 {
			lists.Go(func() {
				if c.list(t.Context(), fmt.Sprint(i), a) == nil {
					succeeded.Add(1)
				}
			})
		}
		time.Sleep(time.Second)
		if _, err := c.Head(t.Context(), c.key, object.Attempt{}); err != nil || reserved.Load() != 0 {
			t.Errorf("a HEAD gets %v, and %d lists have memory; want no error and none", err, reserved.Load())
		}
		lists.Wait()
		if succeeded.Load() != 4 || reserved.Load() != 4 {
			t.Errorf("%d lists have succeeded, and %d had memory; want 4", succeeded.Load(), reserved.Load())
		}
	})
}

func TestListsThatTimeOutLeaveTheBreakerClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openSlow(t, time.Hour, Protection{Breaker: Breaker{FailureThreshold: 2}}, nil)
		for i := range 4 {
			began := time.Now()
			err := c.list(t.Context(), fmt.Sprint(i), object.Attempt{})
			if took := time.Since(began).Round(time.Second); !errors.Is(err, object.ErrSlowList) || took != longTimeout {
				t.Errorf("list %d: got %v after %v, want a timeout after %v", i, err, took, longTimeout)
			}
		}
	})
}

func TestAListThatDoesNotReachS3FailsSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openSlow(t, 0, Protection{}, func(o *Options) {
			o.Dial = func(context.Context, string, string) (net.Conn, error) {
				time.Sleep(3 * time.Second)
				return nil, syscall.ETIMEDOUT
			}
		})
		began := time.Now()
		if err := c.list(t.Context(), "", object.Attempt{}); err == nil || time.Since(began) != shortTimeout {
			t.Errorf("got %v after %v, want an error after %v", err, time.Since(began), shortTimeout)
		}
		time.Sleep(time.Minute) // the last attempt to connect ends
	})
}

// S3 finishes one request a second, in their order, and may stop doing so.
func TestReadsOutlastTheTimeoutInAQueueThatMoves(t *testing.T) {
	for name, c := range map[string]struct {
		long                time.Duration
		finishes, wantReads int
	}{
		"the queue moves":    {longTimeout, 50, 50},
		"the queue stops":    {longTimeout, 25, 25},
		"the timeout is set": {shortTimeout, 50, 19},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{MaxRequests: 50}, func(o *Options) {
				o.Timeout, o.LongTimeout, o.Now = shortTimeout, c.long, time.Now
			})
			var arrived, reads atomic.Int64
			o.s3[0].Choose(func(s3test.Request) s3test.Stub {
				takes := 100 * time.Second
				if place := arrived.Add(1); place <= int64(c.finishes) {
					takes = time.Duration(place)*time.Second + time.Second/2
				}
				time.Sleep(takes)
				return s3test.Stub{}
			})
			var all sync.WaitGroup
			began := time.Now()
			for range 50 {
				all.Go(func() {
					if _, err := o.Head(t.Context(), o.key, object.Attempt{}); err == nil {
						reads.Add(1)
					}
				})
			}
			all.Wait()
			if took := time.Since(began); reads.Load() != int64(c.wantReads) || took > time.Duration(c.wantReads+10)*time.Second {
				t.Errorf("%d reads succeeded, and all ended after %v; want %d, and the others soon after", reads.Load(), took, c.wantReads)
			}
			time.Sleep(2 * time.Minute) // S3 finishes the others
		})
	}
}

// One request hangs. S3 finishes another one each second, so the hung request seems to wait in a queue.
func TestAHungReadBesideAMovingQueueWaitsThreeTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{}, func(o *Options) {
			o.Timeout, o.LongTimeout, o.Now = shortTimeout, longTimeout, time.Now
		})
		gate := o.s3[0].Hold("b", "k", s3test.BeforeHeaders)
		defer gate.Open()
		var arrived atomic.Int64
		o.s3[0].Choose(func(r s3test.Request) s3test.Stub {
			if r.Key == "queued" {
				time.Sleep(time.Duration(arrived.Add(1))*time.Second + time.Second/2)
			}
			return s3test.Stub{}
		})
		var queued sync.WaitGroup
		for range 80 {
			queued.Go(func() { _, _ = o.Head(t.Context(), object.Key{Name: "queued"}, object.Attempt{}) })
		}
		began := time.Now()
		if _, err := o.Head(t.Context(), o.key, object.Attempt{}); err == nil || time.Since(began) != 3*shortTimeout {
			t.Errorf("got %v after %v, want a timeout after %v", err, time.Since(began), 3*shortTimeout)
		}
		queued.Wait()
		time.Sleep(time.Minute) // S3 finishes the others
	})
}
