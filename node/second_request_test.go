package node_test

import (
	"cmp"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/retry"
	"rookery/node"
)

// allowedTime is how long a header of a timedS3 may take before it is overdue.
const allowedTime = 8 * roundTrip

// learnUsualTimes has each node fetch enough objects to know how long headers and bodies usually take.
func learnUsualTimes(t *testing.T, c *testCluster, s3 *timedS3) {
	t.Helper()
	for i := range 40 {
		key := fmt.Sprint("usual-", i)
		c.nodes[c.names[0]].read(t, get(key), s3.put(key, "1", 100_000))
	}
	synctest.Wait()
}

func TestClientsSecondRequestHedgesTheFetch(t *testing.T) {
	const again = 200 * time.Millisecond
	for name, bad := range map[string]connection{"header": {delay: 2 * time.Second}, "body": {hangsAt: 5000}} {
		for what, c := range map[string]struct {
			size       int64
			req        *object.ReadRequest
			isInfoKept bool
		}{
			"small object":          {size: 16 << 10, req: get("k")},
			"a whole chunk":         {size: mib, req: get("k")},
			"cold range":            {size: 20 * mib, req: readOf("k", 3*mib+5, 3*mib+100_000)},
			"an unaligned MiB":      {size: 20 * mib, req: readOf("k", 3*mib+5000, 4*mib+5000)},
			"range of a known file": {size: 20 * mib, req: readOf("k", 3*mib+5, 3*mib+100_000), isInfoKept: true},
		} {
			for _, through := range [][2]string{{"a", "a"}, {"b", "b"}, {"a", "b"}, {"b", "a"}} {
				runInBubble(t, fmt.Sprint(name, ", ", what, ", ", through), func(t *testing.T) {
					cluster, s3 := startTimed(t, []string{"a", "b"})
					learnUsualTimes(t, cluster, s3)
					o := s3.put("k", "1", c.size)
					if c.isInfoKept {
						cluster.nodes["a"].read(t, head("k"), o)
					}
					s3.serve(connection{}, bad)
					own, second := *c.req, *c.req
					first := cluster.nodes[through[0]].startRead(t, &own, o)
					elapse(again)
					cluster.nodes[through[1]].startRead(t, &second, o)()
					if took := first(); took > 3*again/2 {
						t.Errorf("the read took %v, want at most %v", took, 3*again/2)
					}
					s3.expectRequests(t, 0, 2)
				})
			}
		}
	}
}

func TestOtherArrivalsHedgeNothingEarly(t *testing.T) {
	const slow = 4 * allowedTime
	type arrival struct {
		after time.Duration
		req   *object.ReadRequest
	}
	late, part := allowedTime, readOf("k", 0, 100_000)
	for name, c := range map[string]struct {
		version  string
		size     int64
		bad      connection
		attempts int
		first    *object.ReadRequest
		others   []arrival
		gets     int
	}{
		"nobody":            {bad: connection{delay: slow}},
		"nobody, slow body": {bad: connection{rate: 120_000}},
		"a crowd":           {bad: connection{delay: slow}, others: []arrival{{0, get("k")}, {allowedTime/2 - 1, get("k")}}},
		"a crowd, slow body": {
			bad: connection{delay: 5 * roundTrip, rate: 120_000}, others: []arrival{{4 * roundTrip / 5, get("k")}},
		},
		"a fetch in time":       {bad: connection{delay: allowedTime - 1}, others: []arrival{{allowedTime - 2, get("k")}}},
		"one attempt":           {bad: connection{delay: slow}, attempts: 1, others: []arrival{{late, get("k")}}},
		"a body of a weak ETag": {version: "weak", bad: connection{rate: 120_000}, others: []arrival{{late, get("k")}}},
		"a large body":          {size: 2 * mib, bad: connection{rate: 3 * mib}, others: []arrival{{late, get("k")}}},
		"another range of the same blocks": {
			size: 20 * mib, bad: connection{delay: slow}, first: part, others: []arrival{{late, readOf("k", 7, 100_001)}},
		},
		"another part": {
			size: 20 * mib, bad: connection{delay: slow}, first: part, others: []arrival{{late, readOf("k", 8*mib, 9*mib)}}, gets: 2,
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			cluster, s3 := startTimed(t, []string{"a"}, withBucket(func(b *node.Bucket) { b.Retry.MaxAttempts = c.attempts }))
			learnUsualTimes(t, cluster, s3)
			n, o := cluster.nodes["a"], s3.put("k", cmp.Or(c.version, "1"), cmp.Or(c.size, 100_000))
			s3.serve(connection{}, c.bad)
			readers := []func() time.Duration{n.startRead(t, cmp.Or(c.first, get("k")), o)}
			for _, a := range c.others {
				elapse(a.after)
				readers = append(readers, n.startRead(t, a.req, o))
			}
			for _, wait := range readers {
				wait()
			}
			s3.expectRequests(t, 0, cmp.Or(c.gets, 1))
		})
	}
}

// S3 becomes slow for all requests, and the client repeats each of them.
func TestSecondRequestsAreOnlyTrialsWhileAllIsSlow(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster, s3 := startTimed(t, []string{"a"})
		learnUsualTimes(t, cluster, s3)
		elapse(time.Second)
		s3.serve(connection{delay: 600 * time.Millisecond})
		const reads = 10
		for i := range reads {
			key := fmt.Sprint(i)
			o := s3.put(key, "1", 1000)
			first := cluster.nodes["a"].startRead(t, get(key), o)
			elapse(200 * time.Millisecond)
			cluster.nodes["a"].startRead(t, get(key), o)()
			first()
		}
		s3.expectRequests(t, 0, reads+2)
	})
}

// creditAfter returns a credit for s3.hedge that allows a second request after a number of refusals.
func creditAfter(refusals int) *retry.Credit {
	return &retry.Credit{
		Policy: retry.HedgePolicy{Quantile: 0.95, MaxExtra: 1}, HasSlot: func() bool { refusals--; return refusals < 0 },
		Won: new(metrics.Counter), Lost: new(metrics.Counter), Withheld: new(metrics.Counter),
	}
}

// A body may pause for as long as the bucket's headers have taken, which is 40 ms here.
func TestHedgeCoversASmallBodyThatPauses(t *testing.T) {
	for name, c := range map[string]struct {
		size     int64
		refusals int
		bad      connection
		want     time.Duration
		gets     int
	}{
		"a pause":           {size: mib, bad: connection{hangsAt: 5000}, want: 100 * time.Millisecond, gets: 2},
		"credit comes late": {size: 9000, refusals: 3, bad: connection{hangsAt: 5000}, want: 220 * time.Millisecond, gets: 2},
		"no pause":          {size: mib, want: roundTrip, gets: 1},
		"a large body":      {size: 2 * mib, bad: connection{rate: 5 * mib}, want: 430 * time.Millisecond, gets: 1},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t, withoutRetries)
			s3.serve(connection{delay: 40 * time.Millisecond})
			for i := range 20 {
				n.read(t, head(fmt.Sprint(i)), s3.put(fmt.Sprint(i), "1", 1))
			}
			c.bad.credit = creditAfter(c.refusals)
			o := s3.put("k", "1", c.size)
			s3.serve(connection{}, c.bad)
			took := n.startRead(t, get("k"), o)()
			synctest.Wait()
			isReplaced := c.bad.credit.Won.Get() == 1
			if took.Round(time.Millisecond) != c.want || isReplaced != (c.gets == 2) {
				t.Errorf("the read took %v (replaced: %t), want %v", took, isReplaced, c.want)
			}
			s3.expectRequests(t, 0, c.gets)
		})
	}
}
