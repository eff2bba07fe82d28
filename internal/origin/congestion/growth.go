package congestion

import (
	"slices"
	"time"
)

const (
	// A step is the fraction by which a congestion window grows in one round. After failures the step starts at
	// cautiousStep, and it doubles with each round, up to fullStep.
	cautiousStep, fullStep = 1.0 / 32, 1.0
	// shortestRound is the minimum duration of a round of growth. With a nearby store, a round would otherwise be so
	// short that a brief fluctuation of the response time could decide whether the window grows.
	shortestRound = 20 * time.Millisecond
	// judgedGrowth is the smallest factor by which a window must grow to have a measurable effect on the delay.
	judgedGrowth = 1.25
	// smallestJudged is the smallest window size at which the effect of growth on the delay is evaluated. A smaller
	// window gets too few responses in one round.
	smallestJudged = 8
	// mostAddedDelay roughly caps the delay that a doubling of the window may add when the delay is already long. A
	// limit relative to the current delay would not be enough. When several nodes share a store, each node adds only a
	// small fraction to the store's queue, so all of them would keep doubling their windows.
	mostAddedDelay = 100 * time.Millisecond
	// A window stops growing for a while after it has had to shrink. The pause is shortestRest at first. It quadruples,
	// up to longestRest, each time that the window grows and has to shrink again.
	shortestRest, longestRest = 125 * time.Millisecond, 2 * time.Second
	// restOfWrites is how long a large window stops growing after its growth has made a write fail. The pause is long,
	// because the node cannot retry a write that S3 has refused.
	restOfWrites = 8 * time.Second
)

// growth enlarges a congestion window in rounds. A round ends when a full window's worth of requests have been sent in
// the round and have succeeded.
type growth struct {
	isWanted bool // a request had to wait for room in the window during this round
	step     float64
	hasGrown bool // the window has grown since the last pause
	restFor  time.Duration
	// hasMetQueue says that a growth step has lengthened the store's queue without raising its throughput.
	hasMetQueue bool

	from   time.Time // when the round begins; in the future during a pause
	newest uint64    // serial number of the last request before the round
	times  []time.Duration

	// The fields before and delayBefore hold the window size and the delay of an earlier round, against which later
	// rounds are compared. The field before is 0 while the window is not growing.
	before      float64
	delayBefore time.Duration
	shortest    time.Duration // the delay of the fastest round
}

func newGrowth() growth { return growth{step: fullStep, restFor: shortestRest} }

// observe counts a success, and returns the window's new size.
func (g *growth) observe(e event, size, ceiling float64) float64 {
	isIdle := g.before == 0 && (!g.isWanted || size >= ceiling)
	if isIdle || e.serial <= g.newest || e.now.Before(g.from) {
		return size
	}
	g.times = append(g.times, e.took)
	if len(g.times) < int(size) || e.now.Sub(g.from) < shortestRound {
		return size
	}
	// Take the round's delay from the second half of its responses, because the store's queue is still building up
	// during the first half. Use the minimum, because a queue delays even the fastest request, whereas slow objects,
	// hanging requests and new connections delay only some requests.
	delay, isWanted := slices.Min(g.times[len(g.times)/2:]), g.isWanted
	if g.shortest == 0 || delay < g.shortest {
		g.shortest = delay
	}
	if g.onlyQueues(size, delay) {
		// The growth has only lengthened the store's queue. Shrink the window to the number of requests that the store
		// processes at once, by Little's law. That number may be larger than the window was before it grew.
		size = max(g.before, size*float64(g.shortest)/float64(delay))
		g.rest(e, fullStep)
		g.hasMetQueue = true
		return size
	}
	g.beginRound(e)
	if !isWanted || size >= ceiling {
		g.before = 0
		return size
	}
	if g.before == 0 || size >= judgedGrowth*g.before {
		g.before, g.delayBefore = size, delay
	}
	size = min(ceiling, size*(1+g.step))
	g.step, g.hasGrown = min(2*g.step, fullStep), true
	return size
}

// onlyQueues reports whether the window's growth has mostly lengthened the store's queue, and has hardly raised the
// throughput. It assumes so if the delay has grown, in relative terms, by more than half as much as the window.
func (g *growth) onlyQueues(size float64, delay time.Duration) bool {
	if g.before < smallestJudged || size < judgedGrowth*g.before {
		return false
	}
	tolerated := float64(min(g.delayBefore/2, mostAddedDelay+g.delayBefore/16)) * (size/g.before - 1)
	return delay > g.delayBefore+time.Duration(tolerated)+slack
}

func (g *growth) beginRound(e event) {
	g.isWanted, g.from, g.newest, g.times = false, e.now, e.newest, g.times[:0]
}

// rest pauses the growth after the window has turned out to be too large. step is the fraction by which the window
// first grows after the pause.
func (g *growth) rest(e event, step float64) {
	if g.hasGrown {
		g.restFor = min(4*g.restFor, longestRest)
	}
	g.beginRound(e)
	g.from, g.step, g.hasGrown, g.before = e.now.Add(g.restFor), step, false, 0
}

// restart resumes growth at once, at the full rate, which doubles the window in each round.
func (g *growth) restart(e event) {
	g.beginRound(e)
	g.step, g.before = fullStep, 0
}
