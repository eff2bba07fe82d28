package congestion

import (
	"math"
	"time"
)

const (
	// Each failure adds one to a window's strain, and each success takes away toleratedShare. So the strain rises while
	// more than one request in twenty fails. It also falls by one each second.
	toleratedShare = 1.0 / 20
	// A window shrinks from a strain of shrinkingStrain, which rare failures hardly ever reach. A large one also
	// tolerates its share of a round trip's requests, because refusals arrive before the successes.
	shrinkingStrain, strainAfterCut = 3.5, 2

	// belowLevel is the share of a level that has failed to which the window falls.
	belowLevel = 0.9
	// calmAfter is the time without a cut or a waiting request after which a window returns to its initial size.
	calmAfter = 30 * time.Second

	// A window below smallBelow sends few requests in a round trip, so it reacts to single failures.
	smallBelow = 16
	// A window below one spaces its requests, by at most longestGap.
	longestGap = 250 * time.Millisecond

	// Optional requests get these shares of a window, and of one that has shrunk.
	optionalShare, shrunkOptionalShare = 0.8, 0.5
)

// event is the end of a request.
type event struct {
	serial           uint64 // of the request
	newest           uint64 // the serial of the newest request
	took             time.Duration
	isSpare, isWrite bool
	now              time.Time
}

// window bounds the requests of a bucket or a prefix that wait for a response.
type window struct {
	initial, ceiling, size float64
	outageSize             float64 // the least size while all requests fail
	// firstCut is cut.newest of the first in a series of cuts, and takesSome says that a later request has succeeded.
	firstCut    uint64
	takesSome   bool
	succeededAt time.Time

	tickets  int // of a prefix: also those that no longer count
	awaiting int
	writes   int // among awaiting
	// accepted is awaiting as of the newest request, less the failures since.
	accepted int

	strain   float64
	strainAt time.Time
	cut      cut
	growth   growth
	noise    noise
	wantedAt time.Time

	// The bodies of spare requests fill a store without counting here. So two refusals of them in a row stop them all.
	refusedSpares int
	sparesFrom    time.Time

	roundTrip time.Duration // a moving average of the successes
	nextAt    time.Time     // for the next request of a window below one
}

// cut is the last time that a window has shrunk.
type cut struct {
	at     time.Time
	newest uint64 // the requests up to this serial were sent before
	// level is the number of requests at once that has failed, and before the window's size then; 0 if the delay was
	// the cause.
	level, before float64
	// isSlight says that a small window was only a little too large. The number of requests at once says little there.
	isSlight   bool
	hasSuccess bool // a request has succeeded since
}

func newWindow(initial, ceiling, outageSize float64) *window {
	return &window{
		initial: initial, ceiling: max(initial, ceiling), size: initial, outageSize: outageSize, growth: newGrowth(),
	}
}

// hasShrunk reports whether the last cut still applies, and ends it otherwise.
func (w *window) hasShrunk(now time.Time) bool {
	if !w.cut.at.IsZero() && min(now.Sub(w.cut.at), now.Sub(w.wantedAt)) >= calmAfter {
		w.reopen()
	}
	return !w.cut.at.IsZero()
}

// hasLevel reports whether failures have shown how many requests the store takes.
func (w *window) hasLevel(now time.Time) bool { return w.hasShrunk(now) && w.cut.level > 0 }

func (w *window) reopen() {
	w.size, w.cut, w.growth = max(w.size, w.initial), cut{}, newGrowth()
}

func (w *window) forget() {
	if w.strain, w.sparesFrom = 0, (time.Time{}); w.cut.level > 0 {
		w.reopen()
	}
}

// places returns how many requests may wait for a response at once.
func (w *window) places() int { return max(1, int(w.size)) }

func (w *window) reads() int { return w.awaiting - w.writes }

// used returns how many places are taken. Writes count only against a known level.
func (w *window) used(now time.Time) int {
	if w.hasLevel(now) {
		return w.awaiting
	}
	return w.reads()
}

// free returns how many more requests fit. At a store that queues, each write that has passed freely makes room for a
// read. The writes would otherwise get a larger share of its time than they have straight.
func (w *window) free(now time.Time) int {
	if w.hasLevel(now) || !w.growth.hasMetQueue {
		return w.places() - w.used(now)
	}
	return min(w.places()+w.writes, int(w.ceiling)) - w.used(now)
}

func (w *window) isStrained(now time.Time) bool { return w.strain > now.Sub(w.strainAt).Seconds() }

// allows implements Controller.Allows.
func (w *window) allows(r Request, now time.Time) (ok bool, retryIn time.Duration) {
	switch {
	case r.Class == Write && !w.hasLevel(now):
		return true, 0
	case r.IsOptional && !w.hasRoomForOptional(now), r.IsSpare && now.Before(w.sparesFrom):
		return false, 0
	case r.Class == Write && r.ReadsWait && float64(2*w.writes) >= w.size:
		return false, 0
	}
	if ok = w.free(now) > 0; ok && w.size < 1 && now.Before(w.nextAt) {
		ok, retryIn = false, w.nextAt.Sub(now)
	}
	if !ok && !r.IsOptional {
		w.want(now)
	}
	return ok, retryIn
}

// want records that a client's request waits for the window.
func (w *window) want(now time.Time) { w.growth.isWanted, w.wantedAt = true, now }

func (w *window) hasRoomForOptional(now time.Time) bool {
	share := optionalShare
	if w.hasShrunk(now) {
		share = shrunkOptionalShare
	}
	return !w.isStrained(now) && float64(w.used(now)) < share*w.size
}

func (w *window) isSmall(now time.Time) bool { return w.hasLevel(now) && w.size < smallBelow }

// add counts a request. A window below one lets it make up for half a gap, because timers fire late.
func (w *window) add(r Request, now time.Time) {
	if w.awaiting++; r.Class == Write {
		w.writes++
	}
	w.accepted = w.awaiting
	if w.size < 1 {
		gap := min(longestGap, time.Duration(float64(w.roundTrip)/w.size))
		w.nextAt = now.Add(gap - min(max(0, now.Sub(w.nextAt)), gap/2))
	}
}

func (w *window) remove(r Request) {
	if w.awaiting--; r.Class == Write {
		w.writes--
	}
}

func (w *window) addStrain(delta float64, now time.Time) {
	left := max(0, w.strain-now.Sub(w.strainAt).Seconds())
	w.strain, w.strainAt = max(0, left+delta), now
}

// succeeded counts a success, which may end a round of growth.
func (w *window) succeeded(e event) {
	if w.endsOutage(e) {
		w.growth = newGrowth()
	}
	w.addStrain(-toleratedShare, e.now)
	w.noise.succeeded()
	if e.serial > w.cut.newest {
		w.noise.worksAt(w.size)
	}
	w.cut.hasSuccess, w.succeededAt = true, e.now
	w.takesSome = w.takesSome || e.serial > w.firstCut
	if e.isSpare {
		w.refusedSpares = 0
	}
	if took := min(e.took, longestCount); w.roundTrip == 0 {
		w.roundTrip = took
	} else {
		w.roundTrip += (took - w.roundTrip) / 8
	}
	size := w.growth.observe(e, max(w.size, w.smallest()), w.ceiling)
	if size < w.size {
		w.cut.at, w.cut.newest = e.now, e.newest
	}
	// Each request beyond a limit fails, so the window stops at the level, and passes it in small steps again.
	if level := w.cut.level; w.size >= smallBelow && w.size < level && size > level {
		size, w.growth.step = level, cautiousStep
	}
	w.size = size
}

// endsOutage reports whether a success is the first after a time in which the store refused everything.
func (w *window) endsOutage(e event) bool {
	return w.hasLevel(e.now) && !w.cut.hasSuccess && !w.works(e.now.Add(-e.took))
}

// smallest returns the size at which the gap between requests is the longest.
func (w *window) smallest() float64 {
	if w.roundTrip == 0 {
		return 1
	}
	return min(1, float64(w.roundTrip)/float64(longestGap))
}

// failed counts a refusal or a timeout. Under strain, the first failure of a round trip gives the level, and each
// further one shows that the store has accepted one request fewer.
func (w *window) failed(e event) {
	sent := float64(max(1, w.accepted))
	w.accepted--
	if w.noise.explains(sent, e.now) {
		return
	}
	if !w.growth.hasGrown && e.serial > w.cut.newest {
		w.noise.failedAtRest()
	}
	w.addStrain(1, e.now)
	if e.isSpare {
		if w.refusedSpares++; w.refusedSpares >= 2 {
			w.sparesFrom = e.now.Add(calmAfter)
		}
	}
	// A small window sends too few requests to wait for more failures when it has outgrown its level.
	hasOutgrown := w.growth.hasGrown && w.isSmall(e.now)
	switch isRepeat := w.hasLevel(e.now) && e.serial <= w.cut.newest; {
	case isRepeat:
		w.cut.level = max(1, w.cut.level-1)
	case w.strain < max(shrinkingStrain, toleratedShare*sent) && !hasOutgrown:
		return
	default:
		if !w.hasLevel(e.now) {
			w.firstCut, w.takesSome = e.newest, false
		}
		w.cut = cut{
			at: e.now, newest: e.newest, level: sent, before: min(w.size, w.largestUseful(sent)),
			isSlight: w.isSmall(e.now) && w.cut.hasSuccess,
		}
		w.rest(e)
		if restored := w.noise.judge(e.now); restored > 0 {
			w.size, w.strain, w.cut.newest = restored, 0, 0
			w.growth.restart(e)
			return
		}
	}
	w.strain, w.size = min(w.strain, strainAfterCut), max(w.smallest(), w.cut.size())
	if !w.takesSome { // clients would only wait longer for their errors, or for stale objects
		w.size = max(w.size, min(w.outageSize, w.cut.before))
	}
}

// rest pauses the growth after a cut. If the window has not grown, another node's growth has caused the failures. Both
// nodes then cut, which leaves a small store partly idle, so a small window rests only half as long.
func (w *window) rest(e event) {
	wasProbe, isSmall := w.growth.hasGrown, w.size < smallBelow
	w.growth.rest(e, cautiousStep)
	switch {
	case !wasProbe && isSmall && w.size >= 1:
		w.growth.from = e.now.Add(w.growth.restFor / 2)
	case wasProbe && !isSmall && e.isWrite:
		w.growth.from = e.now.Add(restOfWrites)
	}
}

// works reports whether a request has succeeded lately.
func (w *window) works(now time.Time) bool { return now.Sub(w.succeededAt) < recentSuccess }

// largestUseful returns a bound for the window of a prefix, which is unlimited before its first cut.
func (w *window) largestUseful(sent float64) float64 {
	const assumed = 64
	if w.size < unlimited {
		return w.size
	}
	return max(sent, assumed)
}

// size returns the window's size after failures. If all requests have failed, the level shows no limit.
func (c *cut) size() float64 {
	switch {
	case c.isSlight:
		return belowLevel * min(c.before, max(1, math.Floor(c.before)))
	case c.level > 1:
		return belowLevel * min(c.level, c.before)
	}
	return c.before / 2
}

// shrinkTo cuts the window because of the delay. It may grow again at once, because the delay may have another cause.
func (w *window) shrinkTo(size float64, e event) {
	w.size, w.cut.at, w.cut.newest = min(w.size, size), e.now, e.newest
	w.growth.restart(e)
}
