package congestion

import (
	"math"
	"time"
)

const (
	// Each failure adds one to a window's strain, and each success takes away toleratedShare. So the strain rises while
	// more than one request in twenty fails. It also falls by one each second.
	toleratedShare = 1.0 / 20
	// A window shrinks when its strain reaches shrinkingStrain, which rare failures hardly ever cause. A large window
	// also tolerates toleratedShare of the requests in flight, because refusals arrive sooner than successes. A cut
	// lowers the strain to strainAfterCut.
	shrinkingStrain, strainAfterCut = 3.5, 2

	// belowLevel sets the size of a window after failures, as a fraction of the number of concurrent requests at which
	// they occurred.
	belowLevel = 0.9
	// calmAfter is how long a shrunk window must go without a cut, or without a waiting request, to return to its
	// initial size.
	calmAfter = 30 * time.Second

	// smallBelow is the size below which a window counts as small. A small window sends few requests per round trip, so
	// it reacts to single failures.
	smallBelow = 16
	// A window smaller than one leaves a gap between requests. longestGap caps that gap.
	longestGap = 250 * time.Millisecond

	// Optional requests may use optionalShare of a window, or shrunkOptionalShare if the window has shrunk.
	optionalShare, shrunkOptionalShare = 0.8, 0.5
)

// event describes a request that has ended.
type event struct {
	serial           uint64 // serial number of the request
	newest           uint64 // serial number of the newest request
	took             time.Duration
	isSpare, isWrite bool
	now              time.Time
}

// window bounds the requests of a bucket or a prefix that wait for a response.
type window struct {
	initial, ceiling, size float64
	outageSize             float64 // the minimum size while all requests fail
	// firstCut is the value of cut.newest at the first cut of a series. takesSome says that a request sent after that
	// cut has succeeded.
	firstCut    uint64
	takesSome   bool
	succeededAt time.Time

	tickets  int // open tickets of a prefix, including those that no longer count in the window
	awaiting int
	writes   int // how many of the awaiting requests are writes
	// accepted estimates how many concurrent requests the store has accepted: the value of awaiting when the newest
	// request was sent, minus the failures since.
	accepted int

	strain   float64
	strainAt time.Time
	cut      cut
	growth   growth
	noise    noise
	wantedAt time.Time

	// The bodies of spare requests load the store, but do not count in the window. So all spare requests pause until
	// sparesFrom after two of them in a row have been refused.
	refusedSpares int
	sparesFrom    time.Time

	roundTrip time.Duration // moving average of the durations of successful requests
	nextAt    time.Time     // when a window smaller than one allows the next request
}

// cut describes the last time that a window has shrunk.
type cut struct {
	at     time.Time
	newest uint64 // requests up to this serial number were sent before the cut
	// level is the number of concurrent requests at which failures occurred, and before is the window's size at that
	// time. Both are 0 if only delay has caused cuts.
	level, before float64
	// isSlight says that a small window was only a little too large. level is too coarse a measure for such a window.
	isSlight   bool
	hasSuccess bool // a request has succeeded since the cut
}

func newWindow(initial, ceiling, outageSize float64) *window {
	return &window{
		initial: initial, ceiling: max(initial, ceiling), size: initial, outageSize: outageSize, growth: newGrowth(),
	}
}

// hasShrunk reports whether the last cut still applies. If the cut has expired, it reopens the window.
func (w *window) hasShrunk(now time.Time) bool {
	if !w.cut.at.IsZero() && min(now.Sub(w.cut.at), now.Sub(w.wantedAt)) >= calmAfter {
		w.reopen()
	}
	return !w.cut.at.IsZero()
}

// hasLevel reports whether failures have shown how many concurrent requests the store accepts.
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

// used returns how many requests count in the window. Writes count only after failures have shown the store's limit.
func (w *window) used(now time.Time) int {
	if w.hasLevel(now) {
		return w.awaiting
	}
	return w.reads()
}

// free returns how many more requests fit in the window. If the store queues requests and writes are not limited, each
// write in progress allows one more read. Writes would otherwise get a larger share of the store's time than they would
// without the proxy.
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

// add counts a request. If the window is smaller than one, it also schedules the next request. Timers fire late, so it
// shortens the next gap by this request's lateness, up to half of the gap.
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
	// Each request beyond the store's limit fails. So stop growing at the level of the last cut, and exceed it only in
	// small steps.
	if level := w.cut.level; w.size >= smallBelow && w.size < level && size > level {
		size, w.growth.step = level, cautiousStep
	}
	w.size = size
}

// endsOutage reports whether a success is the first after a time in which the store refused everything.
func (w *window) endsOutage(e event) bool {
	return w.hasLevel(e.now) && !w.cut.hasSuccess && !w.works(e.now.Add(-e.took))
}

// smallest returns the minimum size of the window, at which the gap between requests reaches longestGap.
func (w *window) smallest() float64 {
	if w.roundTrip == 0 {
		return 1
	}
	return min(1, float64(w.roundTrip)/float64(longestGap))
}

// failed counts a refusal or a timeout, and cuts the window if the strain is high enough. The first failure of a round
// trip sets the cut's level. Each further failure lowers the level by one, because the store has accepted one request
// fewer.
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
	// A small window that has grown since its last cut shrinks at the first failure, because it sends too few requests
	// to wait for more.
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
	if !w.takesSome { // in an outage, a tiny window would only delay the clients' errors or stale responses
		w.size = max(w.size, min(w.outageSize, w.cut.before))
	}
}

// rest pauses the growth after a cut. If this window had not grown, the growth of another node has caused the failures.
// Both nodes then cut, which leaves a small store partly idle, so a small window pauses only half as long.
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

// largestUseful returns the window's size as the basis for a cut. A prefix's window is unlimited before its first cut,
// so an assumed size replaces it.
func (w *window) largestUseful(sent float64) float64 {
	const assumed = 64
	if w.size < unlimited {
		return w.size
	}
	return max(sent, assumed)
}

// size returns the window's size after the cut. If all requests have failed, the level does not show the store's limit,
// so the window is halved.
func (c *cut) size() float64 {
	switch {
	case c.isSlight:
		return belowLevel * min(c.before, max(1, math.Floor(c.before)))
	case c.level > 1:
		return belowLevel * min(c.level, c.before)
	}
	return c.before / 2
}

// shrinkTo cuts the window because of delay. The window may grow again at once, because load may not have caused the
// delay.
func (w *window) shrinkTo(size float64, e event) {
	w.size, w.cut.at, w.cut.newest = min(w.size, size), e.now, e.newest
	w.growth.restart(e)
}
