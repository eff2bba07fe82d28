package origin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// routed returns a router over replicas without an S3, and its clock.
func routed(by Routing, n int) (*router, *clock) {
	clock := &clock{at: time.Unix(1e9, 0)}
	var replicas []*replica
	for range n {
		m := protect(nil, Protection{Routing: by}, clock.now, testLabels())
		m.weight = 1
		replicas = append(replicas, m)
	}
	return newRouter(by, replicas, clock.now), clock
}

// next returns the replica that gets the next read.
func (r *router) next() (replica int, explores bool) {
	order := make([]int, len(r.replicas))
	for i := range order {
		order[i] = i
	}
	explores = r.order(order, true)
	return order[0], explores
}

// serve reads bodies of 1 MiB for some time, ten a second, from whichever replica is chosen. It returns
// how many each replica sent.
func (r *router) serve(clock *clock, seconds int, takes ...time.Duration) (reads []int) {
	reads = make([]int, len(takes))
	for range 10 * seconds {
		i, _ := r.next()
		reads[i]++
		for n, m := range r.replicas {
			if m.unmeasured.Swap(false) { // as a probe does
				m.speed.answered(takes[n]/2, clock.now())
			}
		}
		r.replicas[i].speed.answered(takes[i]/2, clock.now())
		r.replicas[i].speed.received(1<<20, takes[i]/2, clock.now())
		r.count(1 << 20)
		clock.pass(100 * time.Millisecond)
	}
	return reads
}

// The fastest replica sends the bodies. When it becomes ten times slower, another one replaces it
// within 5 s, and it returns within 30 s after it has recovered.
func TestTheFastestReplicaSendsBytes(t *testing.T) {
	r, clock := routed(ByLatency, 3)
	const far, near, middle = 480 * time.Millisecond, 20 * time.Millisecond, 120 * time.Millisecond
	r.serve(clock, 10, far, near, middle)
	if reads := r.serve(clock, 60, far, near, middle); reads[1] < 570 {
		t.Errorf("reads: %v", reads)
	}
	r.serve(clock, 5, far, 10*near, middle)
	if i, _ := r.next(); i != 2 {
		t.Errorf("after 5 s replica %d is used", i)
	}
	if reads := r.serve(clock, 60, far, 10*near, middle); reads[2] < 570 {
		t.Errorf("reads while one is slow: %v", reads)
	}
	r.serve(clock, 30, far, near, middle)
	if reads := r.serve(clock, 60, far, near, middle); reads[1] < 570 {
		t.Errorf("reads after it has recovered: %v", reads)
	}
}

// One slow body ranks the fastest replica last. It must be measured again, even if reads are so rare that the other
// replicas are always due for a measurement too.
func TestTheFastestReplicaReturnsAfterOneSlowBody(t *testing.T) {
	takes := []time.Duration{20 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond}
	for _, gap := range []time.Duration{time.Second, time.Minute} {
		r, clock := routed(ByLatency, len(takes))
		r.serve(clock, 30, takes...)
		r.count(1 << 20)
		clock.pass(gap)
		r.replicas[0].speed.received(1<<20, 2*time.Second, clock.now())
		elsewhere := 0
		for range 1000 {
			clock.pass(gap)
			i, _ := r.next()
			r.replicas[i].speed.received(1<<20, takes[i]/2, clock.now())
			if r.current != 0 {
				elsewhere++
			}
		}
		// Three measurements correct the average, and two replicas share one read in twenty.
		if elsewhere == 0 || elsewhere > 120 {
			t.Errorf("with a read every %v: another replica was preferred for %d reads, want 1 to 120", gap, elsewhere)
		}
	}
}

// The GETs of one replica fail, so they never measure it.
func TestAFailingReplicaTakesOnlyItsShareOfTheMeasuringReads(t *testing.T) {
	takes := []time.Duration{20 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond}
	for _, failing := range []int{1, 2} {
		r, clock := routed(ByLatency, len(takes))
		r.serve(clock, 30, takes...)
		var reads [3]int
		for range 1000 {
			clock.pass(time.Second)
			i, _ := r.next()
			if reads[i]++; i != failing {
				r.replicas[i].speed.received(1<<20, takes[i], clock.now())
			}
		}
		if want := [3]int{950, 25, 25}; reads != want {
			t.Errorf("while replica %d fails, the replicas got %v reads, want %v", failing, reads, want)
		}
	}
}

// Replicas that are about as fast do not replace each other.
func TestSimilarReplicasKeepTheirOrder(t *testing.T) {
	r, clock := routed(ByLatency, 2)
	r.serve(clock, 10, 100*time.Millisecond, 100*time.Millisecond)
	chosen := r.current
	for n := range 20 {
		other := time.Duration(85+30*(n%2)) * time.Millisecond
		if reads := r.serve(clock, 10, 100*time.Millisecond, other); reads[chosen] < 95 {
			t.Fatalf("100 ms and %v: %v", other, reads)
		}
	}
}

// In every sequence of reads at most one in twenty goes to another replica than the fastest, and one.
func TestExplorationIsLimited(t *testing.T) {
	r, clock := routed(ByLatency, 5)
	for _, m := range r.replicas {
		m.speed.answered(time.Second, clock.now())
	}
	explored := 0
	for n := 1; n <= 1000; n++ {
		if _, explores := r.next(); explores {
			explored++
		}
		if explored > 1+n/20 {
			t.Fatalf("%d of %d reads explore", explored, n)
		}
		clock.pass(time.Second) // so that there is always something to measure
	}
	if explored < 40 {
		t.Errorf("only %d reads explore", explored)
	}
}

func TestWeights(t *testing.T) {
	r, _ := routed(ByWeight, 3)
	r.replicas[1].weight, r.replicas[2].weight = 2, 5
	for range 10 {
		var reads [3]int
		for range 8 {
			i, _ := r.next()
			reads[i]++
		}
		if reads != [3]int{1, 2, 5} {
			t.Errorf("8 reads: %v", reads)
		}
	}
}

// A replica in the node's zone sends the bytes under every routing.
func TestTheNearReplicaSendsBytes(t *testing.T) {
	for _, by := range []Routing{ByPriority, ByLatency, ByWeight} {
		r, clock := routed(by, 3)
		r.replicas[2].near = true
		r = newRouter(by, r.replicas, clock.now)
		for i, m := range r.replicas {
			m.speed.answered(time.Duration(i)*time.Second, clock.now())
		}
		for range 100 {
			if i, _ := r.next(); i != 2 {
				t.Fatalf("%v: replica %d", by, i)
			}
			clock.pass(time.Second)
		}
	}
}

// nearSecond returns an origin whose second replica is near and whose third is not.
func nearSecond(t *testing.T) *testOrigin {
	return openProtected(t, 3, Protection{}, func(o *Options) { o.Near = o.Replica == "b" })
}

// The first replica says which version is current, and the near one sends its bytes. If the near one
// has another version or none, the first one sends them. It is not asked first again for a while.
func TestNearBytesAreOfTheCurrentVersion(t *testing.T) {
	for name, old := range map[string]func(c *testOrigin){
		"an older version":       func(c *testOrigin) { c.hold(1, "0") },
		"none":                   func(c *testOrigin) { c.s3[1].Delete("b", "k") },
		"an ETag of its own":     func(c *testOrigin) { c.s3[1].Everything(&s3test.Stub{Header: http.Header{"Etag": {`"own"`}}}) },
		"no answer at all today": func(c *testOrigin) { c.s3[1].Everything(&s3test.Stub{Status: 500}) },
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := nearSecond(t)
			if info := o.mustRead(); info.Replica {
				t.Error("the info is not from the first replica")
			}
			o.expectRequests(1, 1, 0)
			if n := o.s3[0].Count("GET", "b", "k"); n != 0 {
				t.Error("the first replica sent the bytes")
			}
			old(o)
			for range maxLags {
				if info := o.mustRead(); info.Replica { // mustRead checks the bytes
					t.Error("the info is not from the first replica")
				}
			}
			o.expectRequests(1+2*maxLags, 1+maxLags, 0)
		})
	}
}

// A replica that differs from the first one is not asked for a minute.
func TestALaggingReplicaIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := nearSecond(t)
		o.hold(1, "0")
		for range maxLags + 5 {
			o.mustRead()
		}
		o.expectRequests(2*maxLags+5, maxLags, 0)
		o.clock.pass(time.Minute)
		o.hold(1, o.object.Version)
		o.mustRead()
		o.expectRequests(2*maxLags+6, maxLags+1, 0)
		o.shows(fmt.Sprintf(`rookery_origin_lacking_total{bucket="route",replica="b"} %d`, maxLags))
	})
}

// A read of a known version goes from replica to replica until one has it. Only the first one decides
// that it is gone.
func TestPinnedReadsFindTheirVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := nearSecond(t)
		now := o.hold(0, "2")
		for i := range o.s3[1:] {
			o.hold(i+1, "1")
		}
		pinned := object.Fetch{Key: o.key, To: 10, IfMatch: s3test.ETag(now)}
		read := func() error {
			got, err := o.Get(testkit.Context(t), pinned, object.Attempt{})
			if err != nil {
				return err
			}
			defer got.Body.Close()
			_, err = now.CheckReader(got.Body, 0, 10)
			return err
		}
		if err := read(); err != nil {
			t.Error(err)
		}
		o.expectRequests(1, 1, 0)
		o.s3[1].Delete("b", "k")
		if err := read(); err != nil {
			t.Error(err)
		}
		o.expectRequests(2, 2, 0)
		o.hold(0, "3")
		if err := read(); !errors.Is(err, object.ErrGone) {
			t.Errorf("a version that was replaced: %v", err)
		}
		o.expectRequests(3, 3, 0)
		for _, s := range o.s3 {
			for _, r := range s.Requests() {
				if r.Header.Get("If-Match") != s3test.ETag(now) {
					t.Errorf("without If-Match: %v", r)
				}
			}
		}
	})
}

// When two reads show that a replica hangs, the others do not wait for it any longer.
func TestReadsLeaveAHungReplicaTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, func(o *Options) { o.Timeout = time.Hour })
		gate := o.s3[0].Hold("b", "k", s3test.BeforeHeaders)
		done := make(chan *object.Info)
		go func() { done <- o.mustRead() }()
		<-gate.Reached()
		start := time.Now()
		hang(t, o.replicas[0].breaker)
		if info := <-done; !info.Replica {
			t.Error("the first replica answered")
		}
		if took := time.Since(start); took >= s3client.FailoverAfter {
			t.Errorf("the read waited for %v", took)
		}
		if end := o.replicas[0].breaker.Opening(); end != context.Background() {
			t.Error("requests through an open breaker end at once")
		}
		gate.Open()
	})
}

// A body that stops at the near replica continues at the first one, with If-Match.
func TestAStalledNearBodyIsResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{}, func(o *Options) { o.Near, o.Timeout = o.Replica != "", time.Hour })
		o.s3[1].Script("b", "k", s3test.Stub{End: &s3test.End{After: 1000, How: s3test.Stall}})
		o.resumesAfterAStall()
		o.expectRequests(2, 1)
	})
}

// Other replicas answer for metadata only while the first one is down, and are marked.
func TestOnlyTheFirstReplicaAnswersForMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := nearSecond(t)
		o.s3[0].Delete("b", "k")
		absent := func(err error) bool { r := asOriginError(err); return r != nil && r.Status == 404 && !r.Replica }
		if _, err := o.read(testkit.Context(t), object.Attempt{}); !absent(err) {
			t.Errorf("got %v, want the first replica's 404", err)
		}
		if _, err := o.Head(testkit.Context(t), o.key, object.Attempt{}); !absent(err) {
			t.Errorf("HEAD: got %v, want the first replica's 404", err)
		}
		o.s3[0].Everything(&s3test.Stub{Drop: true})
		if info := o.mustRead(); !info.Replica {
			t.Error("the second replica's answer is not marked")
		}
		info, err := o.Head(testkit.Context(t), o.key, object.Attempt{})
		if err != nil || !info.Replica {
			t.Errorf("HEAD: %+v, %v", info, err)
		}
		if n := o.s3[2].Count("", "b", "k"); n != 0 {
			t.Errorf("the third replica got %d requests", n)
		}
	})
}

// Objects that S3 has without a strong ETag come from the first replica.
func TestWeakETagsComeFromTheFirstReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := nearSecond(t)
		for _, s := range o.s3 {
			s.Everything(&s3test.Stub{Header: http.Header{"Etag": {`W/"1"`}}})
		}
		o.mustRead()
		if n := o.s3[0].Count("GET", "b", "k"); n != 1 {
			t.Errorf("the first replica got %d GETs", n)
		}
		if !slices.ContainsFunc(o.s3[0].Requests(), func(r s3test.Request) bool { return r.Method == "HEAD" }) {
			t.Error("the test does not reach the comparison")
		}
	})
}
