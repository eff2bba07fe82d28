package origin

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// hold gives every S3 its own object under the key.
func (c *testOrigin) hold(i int, version string) pattern.Object {
	o := c.object
	o.Version = version
	c.s3[i].Put(o, s3test.Meta{})
	return o
}

// For each failure of the first replica, one read shows which replica is used.
func TestFailover(t *testing.T) {
	for name, c := range map[string]struct {
		first    s3test.Stub
		requests [2]int
		replica  bool // the answer comes from the second
		status   int  // of an error
	}{
		"well":      {s3test.Stub{}, [2]int{1, 0}, false, 0},
		"500":       {s3test.Stub{Status: 500}, [2]int{1, 1}, true, 0},
		"slow down": {s3test.Stub{Status: 503, Code: "SlowDown"}, [2]int{1, 1}, true, 0},
		"no answer": {s3test.Stub{Drop: true}, [2]int{1, 1}, true, 0},
		"absent":    {s3test.Stub{Status: 404, Code: "NoSuchKey"}, [2]int{1, 0}, false, 404},
		"forbidden": {s3test.Stub{Status: 403, Code: "AccessDenied"}, [2]int{1, 0}, false, 403},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 2, Protection{}, nil)
			o.s3[0].Script("b", "k", c.first)
			info, err := o.read(testkit.Context(t), object.Attempt{})
			switch refused := asOriginError(err); {
			case c.status != 0 && (refused == nil || refused.Status != c.status || refused.Replica):
				t.Errorf("got %v, want %d", err, c.status)
			case c.status == 0 && (err != nil || info.Replica != c.replica):
				t.Errorf("got %v, %v, want an info with Replica: %t", info, err, c.replica)
			}
			o.expectRequests(c.requests[0], c.requests[1])
			o.s3[0].Script("b", "k", c.first)
			head, err := o.Head(testkit.Context(t), o.key, object.Attempt{})
			if c.status == 0 && (err != nil || head.Replica != c.replica) {
				t.Errorf("HEAD: got %v, %v", head, err)
			}
			o.expectRequests(2*c.requests[0], 2*c.requests[1])
		})
	}
}

func TestAllReplicasFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 3, Protection{Breaker: Breaker{FailureThreshold: 2}}, nil)
		for i, s := range o.s3 {
			s.Everything(&s3test.Stub{Status: 502 + i})
		}
		for _, key := range []string{"a/1", "b/2"} {
			err := o.readOther(testkit.Context(t), key, object.Attempt{})
			if refused := asOriginError(err); refused == nil || refused.Status != 502 || refused.Replica {
				t.Errorf("got %v, want the error of the first", err)
			}
		}
		_, err := o.read(testkit.Context(t), object.Attempt{})
		unsent(t, err, "ServiceUnavailable", 2) // by then the probes may have found one of them healthy
		o.expectRequests(0, 0, 0)
		if o.Healthy() {
			t.Error("no replica answers, but the origin counts as healthy")
		}
		o.shows(`rookery_origin_failovers_total{bucket="route",replica="primary"} 3`,
			`rookery_origin_failovers_total{bucket="route",replica="c"} 0`,
			`rookery_origin_healthy{bucket="route",replica="primary"} 0`,
			`rookery_origin_healthy{bucket="route",replica="b"} 0`,
			`rookery_origin_healthy{bucket="route",replica="c"} 0`)
	})
}

// The first replica hangs and then recovers. Answers come from the second long before the first
// one's timeout, and from the first again once a probe succeeds.
func TestFailoverFromAHangAndBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, func(o *Options) { o.Timeout = time.Hour })
		gate := o.s3[0].Hold("b", "k", s3test.BeforeHeaders)
		o.s3[0].Everything(&s3test.Stub{Method: "HEAD", Status: 500}) // the probes fail
		if !o.mustRead().Replica {
			t.Error("the first replica answered")
		}
		for range 10 {
			o.mustRead()
		}
		o.expectRequests(1, 11)
		gate.Open()
		probed := func(all []s3test.Request) bool { return len(all) > 1 && all[len(all)-1].Status == 500 }
		if err := o.s3[0].Await(testkit.Context(t), probed); err != nil {
			t.Fatal(err)
		}
		o.s3[0].Everything(nil)
		reads := 11
		for o.mustRead().Replica {
			reads++
			time.Sleep(probeEvery / 10)
		}
		o.expectRequests(2, reads)
		o.shows(`rookery_origin_healthy{bucket="route",replica="primary"} 1`)
	})
}

// A stalled body is given up early enough to be resumed at another replica, with If-Match.
func TestAStalledBodyIsResumedAtAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, func(o *Options) { o.Timeout = time.Hour })
		o.s3[0].Script("b", "k", s3test.Stub{End: &s3test.End{After: 1000, How: s3test.Stall}})
		o.resumesAfterAStall()
		o.expectRequests(1, 1)
	})
}

// Answers of replicas other than the first may be outdated, and are marked.
func TestAReplicaThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, nil)
		now := o.hold(0, "2")
		old := o.hold(1, "1")
		o.s3[0].Everything(&s3test.Stub{Drop: true})
		pinned := object.Fetch{Key: o.key, To: 10, IfMatch: s3test.ETag(now)}
		if _, err := o.Get(testkit.Context(t), pinned, object.Attempt{}); !errors.Is(err, object.ErrGone) {
			t.Errorf("a pinned read of another version gave %v", err)
		}
		o.object = old
		if info := o.mustRead(); !info.Replica {
			t.Error("the old version is not marked")
		}
		var same *object.NotModified
		if _, err := o.Get(testkit.Context(t),
			object.Fetch{Key: o.key, IfNoneMatch: s3test.ETag(old)}, object.Attempt{}); !errors.As(err, &same) || !same.Replica {
			t.Errorf("the 304 of the old version is not marked: %v", err)
		}
		o.s3[1].Put(pattern.Object{Bucket: "b", Key: "other"}, s3test.Meta{})
		o.s3[1].Delete("b", "k")
		_, err := o.Get(testkit.Context(t), pinned, object.Attempt{})
		if refused := asOriginError(err); refused == nil || refused.Status != 503 || refused.Unsent {
			t.Errorf("a replica without a known version gave %v, want a 503", err)
		}
		_, err = o.Head(testkit.Context(t), o.key, object.Attempt{})
		if refused := asOriginError(err); refused == nil || refused.Status != 404 || !refused.Replica {
			t.Errorf("got %v, want a marked 404", err)
		}
	})
}

func TestOpenNamesTheInvalidReplica(t *testing.T) {
	_, err := Open(t.Context(), Protection{}, Options{Bucket: "b", Anonymous: true}, Options{Replica: "far", Bucket: "", Anonymous: true})
	if err == nil || err.Error() != "far: origin: no bucket" {
		t.Error(err)
	}
}

// resumesAfterAStall reads a body that stops after 1000 bytes, and then the rest, with If-Match.
func (c *testOrigin) resumesAfterAStall() {
	c.t.Helper()
	if _, err := c.read(testkit.Context(c.t), object.Attempt{}); err == nil {
		c.t.Fatal("it did not stall")
	}
	rest, err := c.Get(testkit.Context(c.t),
		object.Fetch{Key: c.key, From: 1000, To: c.object.Size, IfMatch: s3test.ETag(c.object)}, object.Attempt{})
	if err != nil {
		c.t.Fatal(err)
	}
	defer rest.Body.Close()
	if _, err := c.object.CheckReader(rest.Body, 1000, c.object.Size); err != nil {
		c.t.Error(err)
	}
}
