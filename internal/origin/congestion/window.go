package congestion

import (
	"math"
	"time"
)

const (
	// A window's strain is a score of its recent failures. Each failure adds one, and each success subtracts
	// toleratedShare, so the strain rises while more than one request in twenty fails. The strain also falls by one
	// each second.
	toleratedShare = 1.0 / 20
	// A window shrinks when its score of recent failures (its strain) reaches shrinkingStrain. Rare failures hardly
	// ever add up to that score. A large window has a higher threshold, toleratedShare times the number of requests in
	// flight, because refusals arrive before the successes that would offset them. After the window has shrunk, the
	// score is lowered to strainAfterCut.
	shrinkingStrain, strainAfterCut = 3.5, 2

	// belowLevel sets the size of a window after failures, as a fraction of the number of requests that were in flight
	// when the failures occurred.
	belowLevel = 0.9
	// calmAfter is the quiet period after which a shrunk window returns to its initial size. A period is quiet if the
	// window has not shrunk again, or if no request has had to wait for the window.
	calmAfter = 30 * time.Second

	// smallBelow is the size below which a window counts as small. A small window sends few requests per round trip, so
	// it reacts to single failures.
	smallBelow = 16
	// A window whose size is below one paces its requests, by leaving a pause between them. longestGap caps that pause.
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

// window is a congestion window: it limits how many requests to a bucket or a prefix may await a response at once.
type window struct {
	initial, ceiling, size float64
	outageSize             float64 // the minimum size while all requests fail
	// firstCut is the serial number of the last request that was sent before failures first shrank the window.
	// takesSome says that a later request has succeeded, so the store is not completely down.
	firstCut    uint64
	takesSome   bool
	succeededAt time.Time

	// tickets is the number of a prefix's requests that have begun and not ended. It includes long writes and lists,
	// which no longer count against the window.
	tickets  int
	awaiting int
	writes   int // how many of the awaiting requests are writes
	// accepted estimates how many concurrent requests the store has accepted. It is the number of requests that awaited
	// a response when the newest request was sent, minus the number of failures since then.
	accepted int

	strain   float64
	strainAt time.Time
	cut      cut
	growth   growth
	noise    noise
	wantedAt time.Time

	// Prefetches of parallel parts (see Request.IsSpare) keep loading the store while their bodies download, but by
	// then no longer count against the window. They are therefore paused when the store refuses two of them in a row.
	// refusedSpares counts these refusals, and sparesFrom is when the pause ends.
	refusedSpares int
	sparesFrom    time.Time

	roundTrip time.Duration // moving average of the durations of successful requests
	nextAt    time.Time     // when the next request may be sent, if the window's size is below one
}

// cut describes the last time that a window has shrunk.
type cut struct {
	at     time.Time
	newest uint64 // serial number of the last request that was sent before the window shrank
	// level is the number of concurrent requests at which failures occurred. The field before is the window's size at
	// that time. Both fields are 0 if the window has shrunk only because of long response times.
	level, before float64
	// isSlight says that a small window was only a little too large. The new size is then computed from the old size
	// (the field before), because level is a whole number and too coarse for a small window.
	isSlight   bool
	hasSuccess bool // a request has succeeded since the window shrank
}

func newWindow(initial, ceiling, outageSize float64) *window {
	return &window{
		initial: initial, ceiling: max(initial, ceiling), size: initial, outageSize: outageSize, growth: newGrowth(),
	}
}

// hasShrunk reports whether the window is still reduced. If the reduction has expired (see calmAfter), hasShrunk first
// restores the window to at least its initial size.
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

// used returns how many requests count against the window. Reads always count. Writes count only after failures have
// shown how many concurrent requests the store accepts.
func (w *window) used(now time.Time) int {
	if w.hasLevel(now) {
		return w.awaiting
	}
	return w.reads()
}

// free returns how many more requests fit in the window.
//
// If the store queues requests and the window does not limit writes, each write in progress allows one more read.
// Without this allowance the window would hold back only reads, and writes would get a larger share of the store's time
// than they would without the proxy.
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

// add counts a request against the window. A window whose size is below one leaves a pause between requests, so add
// then also sets the time at which the next request may be sent. Timers fire late, so add shortens the pause by the
// time that this request is overdue, but by at most half.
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

// succeeded counts a successful request. If the request completes a round of growth, succeeded resizes the window.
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
	// Each request beyond the store's limit fails. So stop growing at the number of concurrent requests at which
	// failures last occurred, and exceed that number only in small steps.
	if level := w.cut.level; w.size >= smallBelow && w.size < level && size > level {
		size, w.growth.step = level, cautiousStep
	}
	w.size = size
}

// endsOutage reports whether a success is the first after a time in which the store refused everything.
func (w *window) endsOutage(e event) bool {
	return w.hasLevel(e.now) && !w.cut.hasSuccess && !w.works(e.now.Add(-e.took))
}

// smallest returns the minimum size of the window. A size below one means a pause between requests, and at the minimum
// size that pause is longestGap.
func (w *window) smallest() float64 {
	if w.roundTrip == 0 {
		return 1
	}
	return min(1, float64(w.roundTrip)/float64(longestGap))
}

// failed counts a refusal or a timeout, and shrinks the window if there have been enough recent failures. The first
// failure of a round trip sets cut.level, the estimate of how many concurrent requests the store accepts. Each further
// failure lowers that estimate by one, because the store has accepted one request fewer.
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
	// A small window that has grown since it last shrank reacts to the first failure. It sends so few requests that
	// waiting for more failures would take too long.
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
	if !w.takesSome {
		// No later request has succeeded, so the store may be down. Keep a minimum size, because in an outage a tiny
		// window would only delay the clients' errors or stale responses.
		w.size = max(w.size, min(w.outageSize, w.cut.before))
	}
}

// rest pauses the window's growth after failures have shrunk the window.
//
// If this window had not grown before the failures, another node has caused them by growing its own window. Both nodes
// then shrink their windows, which leaves a small store partly idle. In that case a small window therefore pauses only
// half as long.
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

// largestUseful returns the size to take as the starting point when failures shrink the window. That is normally the
// window's current size. A prefix's window is unlimited until it first shrinks, so for such a window largestUseful
// returns an assumed size.
func (w *window) largestUseful(sent float64) float64 {
	const assumed = 64
	if w.size < unlimited {
		return w.size
	}
	return max(sent, assumed)
}

// size returns the size to which the window shrinks: normally just below the number of concurrent requests that the
// store has accepted (c.level). If all requests have failed, that number says nothing about the store's limit, so the
// window is halved.
func (c *cut) size() float64 {
	switch {
	case c.isSlight:
		return belowLevel * min(c.before, max(1, math.Floor(c.before)))
	case c.level > 1:
		return belowLevel * min(c.level, c.before)
	}
	return c.before / 2
}

// shrinkTo shrinks the window because responses have become slow. The window may grow again at once, because the
// slowness may have a cause other than load.
func (w *window) shrinkTo(size float64, e event) {
	w.size, w.cut.at, w.cut.newest = min(w.size, size), e.now, e.newest
	w.growth.restart(e)
}
