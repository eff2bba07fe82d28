package harm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// This file has the peaks: worlds whose clients arrive however full the store is, and have few retries or little
// patience. Each kind of peak has its own check.

const (
	// overload is the demand of the readers and uploaders, as a multiple of the store's capacity.
	overload = 1.3
	// uploadHarm is by how much the share of failed uploads may exceed the straight one.
	uploadHarm = 0.15
	// refusedSmallReads is the share of the small reads that may fail beside downloads.
	refusedSmallReads = 0.05

	// rushEnd is when the clients that give up become fewer than the store can serve.
	rushEnd = 20 * time.Second
)

// peak is a kind of world.
type peak struct {
	name string
	// of returns a world without a name, a seed and nodes. size is 1 or 2, and multiplies the store's capacity.
	of    func(r *rand.Rand, size int) *world
	check func(*comparison)
}

var (
	uploadsPeak         = peak{"uploads", readsBesideUploads, (*comparison).checkUploads}
	straightUploadsPeak = peak{"straight-uploads", readsBesideStraightUploads, (*comparison).checkUploads}
	noWaitingPeak       = peak{"no-waiting", readsThatDoNotWait, (*comparison).checkUnharmedUploads}
	leaversPeak         = peak{"leavers", rushOfLeavers, (*comparison).checkRecovery}
	downloadsPeak       = peak{"long-retry-after", downloadsAtACountingStore, (*comparison).checkDownloads}
	impatientPeak       = peak{"impatient", impatientReaders, (*comparison).checkAllAreServed}

	peaks = []peak{uploadsPeak, straightUploadsPeak, noWaitingPeak, leaversPeak, downloadsPeak, impatientPeak}
)

// TestPeaks runs the generated peaks. A round has a seed for each kind. The rounds alternate between three nodes and
// one, and every two rounds between the sizes.
func TestPeaks(t *testing.T) {
	first, last := uint64(1), *seedsFlag/10
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	if last == 0 {
		t.Skip("make test-harm runs this test")
	}
	for seed := first; seed <= last; seed++ {
		round, p := int(seed-1)/len(peaks), peaks[int(seed-1)%len(peaks)]
		t.Run(fmt.Sprint(p.name, "/seed=", seed), func(t *testing.T) {
			p.judge(t, seed, 3-2*(round%2), 1+round/2%2, fmt.Sprintf("make test-harm SEED=%d TESTARGS='-run Peaks'", seed))
		})
	}
}

func (p peak) judge(t *testing.T, seed uint64, nodes, size int, command string) {
	t.Helper()
	t.Parallel()
	w := p.of(rand.New(rand.NewPCG(seed, 0)), size)
	w.name, w.random, w.nodes = t.Name(), seed, nodes
	judge(t, w, command, p.check)
}

// judgeFixed runs the small world of a peak with three nodes.
func (p peak) judgeFixed(t *testing.T) {
	t.Helper()
	p.judge(t, 0, 3, 1, "go test ./internal/e2e/harm -run "+t.Name())
}

func TestWaitingReadsLeaveRoomForUploads(t *testing.T)         { straightUploadsPeak.judgeFixed(t) }
func TestOneRefusedAttemptEndsTheHarmToUploads(t *testing.T)   { noWaitingPeak.judgeFixed(t) }
func TestReadsOfDepartedClientsDoNotProlongAPeak(t *testing.T) { leaversPeak.judgeFixed(t) }
func TestALongRetryAfterCutsNoDownload(t *testing.T)           { downloadsPeak.judgeFixed(t) }
func TestClientsThatAlwaysGiveUpGetTheirObjects(t *testing.T)  { impatientPeak.judgeFixed(t) }

// arriving returns the times of clients that arrive independently of each other, at a mean rate a second.
func arriving(r *rand.Rand, rate float64, within span) []time.Duration {
	times := make([]time.Duration, int(rate*within.length().Seconds()))
	for i := range times {
		times[i] = within.from + time.Duration(r.Int64N(int64(within.length())))
	}
	slices.Sort(times)
	return times
}

// newReaders returns clients without retries, each of which reads an object that nobody has read before.
func newReaders(arrivals []time.Duration) team {
	t := crowd(0, 1)
	t.arrivals, t.attempts = arrivals, 1
	return t
}

// readsBesideUploads overloads a store that refuses. One call in thirteen is an upload, with the five attempts of
// boto3's legacy mode. The reads begin first, and last until the uploads have had their retries.
func readsBesideUploads(r *rand.Rand, size int) *world {
	const uploadCount = 600 // the share that fails then has a standard deviation of little more than one point
	const lead, longestRetries = 5 * time.Second, 15 * time.Second
	store := character{distance: 2 * time.Millisecond, takes: time.Second, atOnce: 10 * size}
	rate := overload * float64(store.atOnce) / store.takes.Seconds()
	uploading := span{lead, lead + uploadCount*time.Second/time.Duration(size)}
	writers := uploaders(0, 1)
	writers.arrivals, writers.attempts = arriving(r, rate/13, uploading), 5
	lasts := uploading.to + longestRetries
	return &world{store: store, teams: []team{writers, newReaders(arriving(r, rate*12/13, span{0, lasts}))}, lasts: lasts}
}

// readsBesideStraightUploads has uploads whose refusals no node sees.
func readsBesideStraightUploads(r *rand.Rand, size int) *world {
	w := readsBesideUploads(r, size)
	w.teams[0].goesStraight = true
	return w
}

func readsThatDoNotWait(r *rand.Rand, size int) *world {
	w := readsBesideUploads(r, size)
	w.s3Settings = []string{"retry: {max_refused_attempts: 1}"}
	return w
}

func (c *comparison) checkUploads() { c.checkFailedUploads(uploadHarm) }

// checkUnharmedUploads allows for the ordinary retries of reads, which cost about one point, and for noise.
func (c *comparison) checkUnharmedUploads() { c.checkFailedUploads(0.03) }

// checkFailedUploads allows the share of uploads that fail all attempts to exceed the straight one by a margin.
func (c *comparison) checkFailedUploads(margin float64) {
	const writers, readers = 0, 1
	got, other := c.nodes.tally(writers), c.straight.tally(writers)
	if share(got.failedCalls, got.calls) > share(other.failedCalls, other.calls)+margin {
		c.harm("uploads", "%d of %d uploads fail all attempts, want at most %.0f points more than the straight %d",
			got.failedCalls, got.calls, 100*margin, other.failedCalls)
	}
	c.checkFailures(readers)
}

// rushOfLeavers has clients that give up after 5 s. They ask a store that queues for 2.5 times its capacity, and then
// for 0.7 times.
func rushOfLeavers(r *rand.Rand, size int) *world {
	const lasts = rushEnd + 45*time.Second
	store := character{distance: 2 * time.Millisecond, takes: 200 * time.Millisecond, workers: 2 * size, dropsAbandoned: true}
	capacity := float64(store.workers) / store.takes.Seconds()
	leavers := newReaders(slices.Concat(arriving(r, 2.5*capacity, span{0, rushEnd}), arriving(r, 0.7*capacity, span{rushEnd, lasts})))
	leavers.givesUpAfter = 5 * time.Second
	return &world{store: store, teams: []team{leavers}, lasts: lasts}
}

func (c *comparison) checkRecovery() {
	after := span{rushEnd, c.lasts}
	got, other := tallyOf(c.nodes.callsWithin(0, after)), tallyOf(c.straight.callsWithin(0, after))
	served, servedStraight := got.calls-got.failedCalls, other.calls-other.failedCalls
	c.note("after the peak, %d of %d reads are served, and %d straight", served, got.calls, servedStraight)
	if float64(served) < leastRate*float64(servedStraight) {
		c.harm("recovery", "%d reads are served after the peak, want %.1f times the straight %d", served, leastRate, servedStraight)
	}
}

// downloadsAtACountingStore has a store like MinIO, which has room for the clients, but not for parallel parts. The
// downloads fill three quarters of it, and a small read arrives every 200 ms.
func downloadsAtACountingStore(_ *rand.Rand, size int) *world {
	const objectBytes, bandwidth = 96 * mib, 4 * mib
	const lasts = objectBytes / bandwidth * time.Second
	store := character{
		distance: 2 * time.Millisecond, takes: 20 * time.Millisecond, bandwidth: bandwidth,
		atOnce: 4 * size, scope: scope{gets429: true}, retryAfter: time.Minute,
	}
	downloads := team{name: "downloads", arrivals: make([]time.Duration, 3*size), attempts: 1}
	downloads.work = func(n int, at time.Duration) operation { return get(objectOf(large(n, at).object.Key, objectBytes)) }
	small := newReaders(nil)
	for at := 200 * time.Millisecond; at < lasts; at += 200 * time.Millisecond {
		small.arrivals = append(small.arrivals, at)
	}
	return &world{store: store, teams: []team{downloads, small}, lasts: lasts}
}

func (c *comparison) checkDownloads() {
	const downloads, small = 0, 1
	if other := c.straight.tally(allTeams); other.failedCalls > 0 {
		c.harm("control", "%d calls fail straight, want none", other.failedCalls)
	}
	var running span
	for _, one := range c.nodes.callsOf(downloads, math.MaxInt) {
		running.to = max(running.to, one.ended)
		for _, f := range one.failures {
			c.harm("downloads", "%s fails after %v with the status %d (0 if it is cut), want all of it", one.object.Key, f.took, f.status)
		}
	}
	got := tallyOf(c.nodes.callsWithin(small, running))
	c.note("in the %v of the downloads, %d of %d small reads fail", running.to.Round(time.Millisecond), got.failedCalls, got.calls)
	if share(got.failedCalls, got.calls) > refusedSmallReads {
		c.harm("small reads", "%d of %d fail beside the downloads, want at most %.0f %%", got.failedCalls, got.calls, 100*refusedSmallReads)
	}
}

// impatientReaders has 100 clients that always give up before the store responds. Their attempts suffice for a node
// that lets five requests go on at a time.
func impatientReaders(_ *rand.Rand, size int) *world {
	impatient := newReaders(make([]time.Duration, 100))
	impatient.attempts, impatient.retriesAtOnce, impatient.givesUpAfter = 80, true, time.Second/time.Duration(size)
	store := character{distance: 2 * time.Millisecond, takes: 2 * impatient.givesUpAfter}
	lasts := time.Duration(impatient.attempts) * impatient.givesUpAfter
	return &world{store: store, teams: []team{impatient}, lasts: lasts, needsLifetime: true}
}

func (c *comparison) checkAllAreServed() {
	if other := c.straight.tally(allTeams); other.failedCalls < other.calls {
		c.harm("control", "only %d of %d calls fail straight, want all", other.failedCalls, other.calls)
	}
	c.note("the last call ends after %v", c.nodes.ended.Round(time.Millisecond))
	if got := c.nodes.tally(allTeams); got.failedCalls > 0 {
		c.harm("failures", "%d of %d clients never get their object, want none", got.failedCalls, got.calls)
	}
}
