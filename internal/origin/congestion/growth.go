package congestion

import (
	"slices"
	"time"
)

const (
	// A step is the share by which a window grows in one round. It doubles with each round, up to fullStep.
	cautiousStep, fullStep = 1.0 / 32, 1.0
	// shortestRound keeps a near store from deciding on a moment's noise.
	shortestRound = 20 * time.Millisecond
	// judgedGrowth is the factor from which a growth has a measurable effect on the delay.
	judgedGrowth = 1.25
	// smallestJudged is the size from which a round has enough responses to show that effect.
	smallestJudged = 8
	// mostAddedDelay is about what a doubling may add to a long delay. A node that shares the store's queue with others
	// lengthens it by only a small share, and they would all go on doubling.
	mostAddedDelay = 100 * time.Millisecond
	// The rest after a cut quadruples whenever growth has failed again.
	shortestRest, longestRest = 125 * time.Millisecond, 2 * time.Second
	// The node cannot repeat a write that S3 has refused, so a large window probes with writes less often.
	restOfWrites = 8 * time.Second
)

// growth enlarges a window in rounds. A round has as many responses as the window has places, all to requests that were
// sent in it.
type growth struct {
	isWanted bool // a request has waited in this round
	step     float64
	hasGrown bool // since the last rest
	restFor  time.Duration
	// hasMetQueue says that a step has only lengthened the store's queue.
	hasMetQueue bool

	from   time.Time // the beginning of the round, which may be after a rest
	newest uint64    // the serial of the last request before the round
	times  []time.Duration

	// before and delayBefore describe the last round that was judged; 0 unless the window is growing.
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
	// The first half of a round has not met all of its queue yet. A queue delays even the fastest request, unlike
	// slow objects, requests that hang and new connections.
	delay, isWanted := slices.Min(g.times[len(g.times)/2:]), g.isWanted
	if g.shortest == 0 || delay < g.shortest {
		g.shortest = delay
	}
	if g.onlyQueues(size, delay) {
		// By Little's law, the store works on this many at once. That may be more than before the step.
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

// onlyQueues reports whether the delay has grown by more than half as much as the window. The additional requests then
// mostly wait at the store, whose answers per second have hardly risen.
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

// rest pauses the growth after a failure, and sets its next step.
func (g *growth) rest(e event, step float64) {
	if g.hasGrown {
		g.restFor = min(4*g.restFor, longestRest)
	}
	g.beginRound(e)
	g.from, g.step, g.hasGrown, g.before = e.now.Add(g.restFor), step, false, 0
}

// restart begins anew with full steps, without a pause.
func (g *growth) restart(e event) {
	g.beginRound(e)
	g.step, g.before = fullStep, 0
}
