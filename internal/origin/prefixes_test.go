package origin

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// S3 counts requests per prefix, so reads below other prefixes do not wait.
func TestAThrottledPrefixSlowsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{MaxRequests: 8}, nil)
		gate := o.s3[0].Hold("b", "a/held", s3test.BeforeHeaders)
		read := func(key string, done chan<- error) { go func() { done <- o.readOther(testkit.Context(t), key) }() }
		for range 3 {
			for range 8 {
				o.s3[0].Script("b", "a/slow", s3test.Stub{Status: 503, Code: "SlowDown"})
				failed(t, o.readOther(testkit.Context(t), "a/slow"))
			}
			o.clock.pass(time.Second)
		}
		held, waits := make(chan error), make(chan error)
		read("a/held", held)
		<-gate.Reached()
		read("a/waits", waits) // the prefix has one slot
		slots := o.replicas[0].slots
		testkit.Until(t, "a request waits", func() bool { _, _, waiting := slots.load(); return waiting > 0 })
		for _, key := range []string{"b/1", "ab/1", "a", "a/b/1"} {
			if err := o.readOther(testkit.Context(t), key); err != nil {
				t.Errorf("%s: %v", key, err)
			}
		}
		if n := o.s3[0].Count("", "b", "a/waits"); n != 0 {
			t.Errorf("the throttled prefix was asked for %d more at once", n)
		}
		gate.Open()
		if err := errors.Join(<-held, <-waits); err != nil {
			t.Error(err)
		}
		if open, _, _ := slots.load(); open != 8 || !o.HasRoom() {
			t.Errorf("%d of 8 slots are left to the bucket, and it has room: %t", open, o.HasRoom())
		}
		o.clock.pass(30 * time.Second)
		o.expectAtOnce("a/", 8)
	})
}

// The 503s of an S3 that has failed altogether do not slow its requests down when it has recovered.
func TestSlowdownsEndWithAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{MaxRequests: 8, probeEvery: time.Millisecond}, nil)
		o.s3[0].Everything(&s3test.Stub{Status: 503, Code: "SlowDown"})
		first := o.replicas[0]
		deadline := testkit.Context(t)
		for n := 0; first.breaker.current() == closed; n++ { // a read and a probe are enough
			if deadline.Err() != nil {
				t.Fatal("the breaker stays closed")
			}
			o.mustRead()
		}
		o.s3[0].Everything(nil)
		testkit.Until(t, "the breaker closes", func() bool { return first.breaker.current() == closed })
		o.expectAtOnce("", 8)
	})
}

// expectAtOnce checks that the first replica admits so many requests for a prefix without a wait.
func (c *testOrigin) expectAtOnce(prefix string, want int) {
	c.t.Helper()
	for i := range want {
		s, w, err := c.replicas[0].slots.join(need{object.KindFirst, prefix, congestion.Get})
		if w != nil || err != nil {
			c.t.Fatalf("%q gets %d requests at once, want %d", prefix, i, want)
		}
		defer s.leave()
	}
}
