package node_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// Each case is one read of a cold object while S3 fails: what the reader gets, and how many
// requests S3 gets.
func TestRequestsAreRetried(t *testing.T) {
	slow := func(after string) s3test.Stub {
		return s3test.Stub{Status: 503, Code: "SlowDown", Header: http.Header{"Retry-After": {after}}}
	}
	broken := s3test.Stub{Status: 500, Code: "InternalError"}
	cut := func(after int64, how s3test.How) s3test.Stub {
		return s3test.Stub{End: &s3test.End{After: after, How: how}}
	}
	once := node.Retry{MaxAttempts: 1}
	cases := map[string]struct {
		policy node.Retry
		stubs  []s3test.Stub
		want   object.OriginError // zero if the read succeeds
		gets   int
	}{
		"one 500": {node.Retry{}, []s3test.Stub{broken}, object.OriginError{}, 2},
		"two 500": {node.Retry{}, []s3test.Stub{broken, broken}, object.OriginError{}, 3},
		"four 500": {
			node.Retry{}, []s3test.Stub{broken, broken, broken, broken}, object.OriginError{Status: 500, Code: "InternalError"}, 3,
		},
		"five attempts": {
			node.Retry{MaxAttempts: 5, MaxBackoff: 1}, []s3test.Stub{broken, broken, broken, broken}, object.OriginError{}, 5,
		},
		"no retry":            {once, []s3test.Stub{broken}, object.OriginError{Status: 500, Code: "InternalError"}, 1},
		"slow down, a second": {node.Retry{}, []s3test.Stub{slow("1")}, object.OriginError{}, 2},
		"slow down for long": {
			node.Retry{}, []s3test.Stub{slow("9")}, object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: 9}, 1,
		},
		"slow down three times": {
			node.Retry{},
			[]s3test.Stub{slow("0"), slow("0"), slow("1")},
			object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: 1},
			3,
		},
		"forbidden": {
			node.Retry{}, []s3test.Stub{{Status: 403, Code: "AccessDenied"}}, object.OriginError{Status: 403, Code: "AccessDenied"}, 1,
		},
		"reset, resumed": {node.Retry{}, []s3test.Stub{cut(mib+10, s3test.Reset)}, object.OriginError{}, 2},
		"cut, cut":       {node.Retry{}, []s3test.Stub{cut(10, s3test.Cut), cut(10, s3test.Cut)}, object.OriginError{}, 3},
		"stalled":        {node.Retry{}, []s3test.Stub{cut(mib+10, s3test.Stall)}, object.OriginError{}, 2},
		"cut, no retry":  {once, []s3test.Stub{cut(10, s3test.Cut)}, object.OriginError{Status: 502}, 1},
	}
	for name, c := range cases {
		runInBubble(t, name, func(t *testing.T) {
			cl := newCluster(t, []string{"alone"}, func(tc *testCluster) {
				tc.retry, tc.timeout = c.policy, 500*time.Millisecond
			})
			o := cl.put("k", "1", 3*mib, s3test.Meta{})
			cl.s3.Script(bucket, "k", c.stubs...)
			a, err := cl.nodes["alone"].Open(context.Background(), get("k"))
			if err == nil {
				err = check(a, o)
			}
			var refused *object.OriginError
			switch errors.As(err, &refused); {
			case c.want.Status == 0 && err != nil:
				t.Errorf("got %v, want the object", err)
			case c.want.Status != 0 && (refused == nil || refused.Status != c.want.Status ||
				refused.Code != c.want.Code || refused.RetryAfter != c.want.RetryAfter):
				t.Errorf("got %v, want %v", err, &c.want)
			}
			cl.expectRequests("k", 0, c.gets)
			for _, r := range cl.s3.Requests()[1:] {
				if r.Header.Get("Range") != "" && r.Header.Get("If-Match") != s3test.ETag(o) {
					t.Errorf("resumed without If-Match: %v", r)
				}
			}
		})
	}
}

// If S3 fails for all reads, the number of retries is limited to a fifth of the requests, and ten.
func TestRetriesAreLimited(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cl := newCluster(t, []string{"alone"}, func(tc *testCluster) { tc.retry = node.Retry{MaxBackoff: 1} })
		cl.s3.Everything(&s3test.Stub{Status: 503, Code: "SlowDown"})
		for i := range 200 {
			if _, err := cl.nodes["alone"].Open(context.Background(), get(string(rune('a'+i)))); err == nil {
				t.Fatal("the read succeeded")
			}
		}
		if got := cl.s3.Count("GET", "", ""); got != 200+10+200/5 {
			t.Errorf("S3 got %d requests for 200 reads, want 250", got)
		}
	})
}

// The second reader needs a newer response than the first one's, so it waits behind that fetch without joining it.
func TestARefusedFetchKeepsWaitingForTheReadersBehindIt(t *testing.T) {
	for _, firstLeaves := range []bool{false, true} {
		runInBubble(t, fmt.Sprint("the first reader leaves: ", firstLeaves), func(t *testing.T) {
			c := newCluster(t, []string{"alone"})
			n := c.nodes["alone"]
			read := putNoCache(t, c, n, 1000)
			c.s3.Script(bucket, "k", slices.Repeat([]s3test.Stub{{Status: 503, Code: "SlowDown"}}, 4)...)
			gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			var readers sync.WaitGroup
			readers.Go(func() {
				if res, err := n.Open(ctx, get("k")); err == nil {
					res.CloseBody()
				}
			})
			synctest.Wait()
			readers.Go(func() {
				if res := read(); res.Outcome != object.Revalidated {
					t.Errorf("got the outcome %v, want a revalidation", res.Outcome)
				}
			})
			synctest.Wait()
			if firstLeaves {
				leave()
				synctest.Wait()
			}
			gate.Open()
			readers.Wait()
		})
	}
}
