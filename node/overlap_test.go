package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// confirmed makes a request strongly consistent, as for a name without a TTL.
func confirmed(req *object.ReadRequest) *object.ReadRequest {
	return withCacheControl(req, func(cc *object.CacheControl) { cc.NoCache, cc.IsStrong = true, true })
}

// confirmingNode is a node that needs S3 for each read that has passed through its function request.
type confirmingNode struct {
	*testNode
	s3      *timedS3
	request func(*object.ReadRequest) *object.ReadRequest
}

// withConfirmations runs a test for each reason to confirm every read. The node has measured S3's usual time.
func withConfirmations(t *testing.T, name string, test func(*testing.T, confirmingNode)) {
	for reason, c := range map[string]struct {
		freshness object.Freshness
		request   func(*object.ReadRequest) *object.ReadRequest
	}{
		"no chosen lifetime":   {object.Freshness{Default: time.Hour, NotFound: time.Hour}, confirmed},
		"strict and lakehouse": {object.Freshness{IsPreset: true, IgnoreLifetimes: true, OnHead: object.ConfirmAlways}, partial},
	} {
		runInBubble(t, name+", "+reason, func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.Freshness = c.freshness }))
			for range 16 {
				n.read(t, c.request(head("other")), s3.put("other", "1", 1))
			}
			test(t, confirmingNode{n, s3, c.request})
		})
	}
}

// cache stores an object of 2 MiB at S3, and caches its first bytes.
func (n confirmingNode) cache(t *testing.T, bytes int64) pattern.Object {
	t.Helper()
	o := n.s3.put("k", "1", 2*mib)
	if bytes > 0 {
		n.read(t, n.request(readOf("k", 0, bytes)), o)
	}
	elapse(time.Second)
	n.s3.serve(connection{})
	return o
}

// readEach starts a read of a range in each millisecond, and returns the longest time that one of them took.
func (n confirmingNode) readEach(t *testing.T, o pattern.Object, readers int64) (longest time.Duration) {
	t.Helper()
	var waits []func() time.Duration
	for i := range readers {
		waits = append(waits, n.startRead(t, n.request(readOf(o.Key, 1000*i, 1000*i+10)), o))
		elapse(time.Millisecond)
	}
	for _, wait := range waits {
		longest = max(longest, wait())
	}
	return longest
}

func TestParallelRangesWaitForOneRoundTrip(t *testing.T) {
	// The first reader sends a HEAD at once, and the second soon after. Further HEADs are a quarter of a round trip apart.
	for readers, heads := range map[int64]int{1: 1, 2: 2, 8: 3, 16: 4} {
		withConfirmations(t, fmt.Sprint(readers, " ranges"), func(t *testing.T, n confirmingNode) {
			if got, want := n.readEach(t, n.cache(t, 2*mib), readers), roundTrip+roundTrip/4; got > want {
				t.Errorf("the slowest range took %v, want at most %v", got, want)
			}
			n.s3.expectRequests(t, heads, 0)
		})
	}
}

func TestAtMostFourConfirmationsOfAKeyOverlap(t *testing.T) {
	for _, delay := range []time.Duration{roundTrip, 5 * roundTrip} {
		withConfirmations(t, fmt.Sprint("S3 takes ", delay), func(t *testing.T, n confirmingNode) {
			o := n.cache(t, 2*mib)
			n.s3.serve(connection{delay: delay})
			n.readEach(t, o, 400)
			all, most := n.s3.requests(), 0
			for last, first := 0, 0; last < len(all); last++ {
				for all[last].at.Sub(all[first].at) >= delay {
					first++
				}
				most = max(most, last-first+1)
			}
			if most != 4 || n.s3.sent() != 0 {
				t.Errorf("%d requests overlapped, and S3 sent %d bytes; want 4 and 0", most, n.s3.sent())
			}
		})
	}
}

func TestAConfirmationOfTheStoredVersionDoesNotWaitForASlowerOne(t *testing.T) {
	withConfirmations(t, "slow first", func(t *testing.T, n confirmingNode) {
		o := n.cache(t, 2*mib)
		n.s3.serve(connection{delay: 10 * roundTrip})
		slow := n.startRead(t, n.request(readOf("k", 0, 10)), o)
		elapse(time.Millisecond)
		n.s3.serve(connection{})
		for range 6 {
			if got, want := n.startRead(t, n.request(readOf("k", 0, 10)), o)(), roundTrip+roundTrip/10; got > want {
				t.Errorf("a later read took %v, want at most %v", got, want)
			}
		}
		slow()
	})
}

var notFound = connection{err: &object.OriginError{Status: http.StatusNotFound, Code: "NoSuchKey"}}

// Earlier readers have up to four requests in progress when the object changes, and S3 has prepared their responses.
func TestAConfirmedReadUsesNoRequestFromBeforeItsArrival(t *testing.T) {
	reads := map[string]func() *object.ReadRequest{
		"GET":   func() *object.ReadRequest { return get("k") },
		"HEAD":  func() *object.ReadRequest { return head("k") },
		"range": func() *object.ReadRequest { return readOf("k", 0, 10) },
	}
	for change, c := range map[string]struct {
		cached        int64
		before, after connection
	}{
		"a cached object is replaced":        {cached: 2 * mib},
		"a partly cached object is replaced": {cached: mib},
		"an uncached object is replaced":     {},
		"a cached object is deleted":         {cached: 2 * mib, after: notFound},
		"an uncached object is deleted":      {after: notFound},
		"an object is created":               {before: notFound},
	} {
		for kind, read := range reads {
			for _, earlier := range []int{1, 10, 28} {
				name := fmt.Sprintf("%s, %s after %d others", change, kind, earlier)
				withConfirmations(t, name, func(t *testing.T, n confirmingNode) {
					n.cache(t, c.cached)
					n.s3.serve(c.before)
					for range earlier {
						go n.openAndLeave(t, read())
						elapse(time.Millisecond)
					}
					synctest.Wait()
					newer := n.s3.put("k", "2", 2*mib+1)
					if n.s3.serve(c.after); c.after.err == nil {
						n.read(t, n.request(read()), newer)
					} else if got := n.openAndLeave(t, read()); got != http.StatusNotFound {
						t.Errorf("got %d, want 404", got)
					}
					elapse(time.Minute) // the earlier readers end
				})
			}
		}
	}
}

// openAndLeave opens a read without reading its body, and returns S3's status. It returns 0 for other errors.
func (n confirmingNode) openAndLeave(t *testing.T, req *object.ReadRequest) int {
	res, err := n.Open(t.Context(), n.request(req))
	if refusal, ok := errors.AsType[*object.OriginError](err); ok {
		return refusal.Status
	}
	if err != nil {
		return 0
	}
	res.CloseBody()
	return http.StatusOK
}

func TestAFormerOwnersCopyIsConfirmed(t *testing.T) {
	for kind, read := range map[string]func(string) *object.ReadRequest{
		"GET": get, "HEAD": head, "range": func(key string) *object.ReadRequest { return readOf(key, 5, mib+5) },
	} {
		for state, version := range map[string]string{"unchanged": "1", "replaced": "2"} {
			runInBubble(t, kind+", "+state, func(t *testing.T) {
				c, key := newCluster(t, four), movedKey(t, "k")
				c.members(four[:3]...)
				c.nodes[four[0]].read(t, get(key), c.put(key, "1", 2*mib, s3test.Meta{}))
				c.settle(t)
				c.s3.Forget()
				c.members(four...)
				o := c.put(key, version, 2*mib, s3test.Meta{})
				if res := c.nodes[four[3]].read(t, confirmed(read(key)), o); res.Info.ETag != s3test.ETag(o) {
					t.Errorf("got the ETag %s, want %s", res.Info.ETag, s3test.ETag(o))
				}
				c.settle(t)
				bytes, _ := c.s3.Bytes(bucket, key)
				if all := c.s3.Requests(); version == "1" && (len(all) != 1 || bytes != 0) {
					t.Errorf("S3 got %v, want one request without bytes", all)
				}
			})
		}
	}
}
