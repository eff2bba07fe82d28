package congestion

import (
	"slices"
	"time"
)

const (
	// slack is a difference in the delay that does not matter.
	slack = 10 * time.Millisecond
	// A response is late or slow if it takes so many times as long as usual.
	lateFactor, slowFactor = 1.25, 2
	// So many late responses in a row are a sign of strain, and so many slow ones may be an overload.
	lateInARow, slowInARow = 8, 5
	// trialRounds is how many round trips a cut gets to help, because other nodes may cut a little later.
	trialRounds = 2
	// risingFor is how long such a sign lasts without further responses.
	risingFor = time.Second
	// firstBatch is the number of times in the first median. Later ones may already include the node's own queue.
	firstBatch = 3
	// headroom keeps the store busy after a cut.
	headroom = 1.25
	// smallestForDelay is the size below which the delay shrinks no window.
	smallestForDelay = 8
)

// usualTime is the lowest median of a class's times to a response.
type usualTime struct {
	lowest time.Duration // 0 until the first median
	batch  [15]time.Duration
	count  int
}

func (u *usualTime) add(took time.Duration) {
	u.batch[u.count] = took
	u.count++
	if isFirst := u.lowest == 0 && u.count == firstBatch; !isFirst && u.count < len(u.batch) {
		return
	}
	slices.Sort(u.batch[:u.count])
	if median := u.batch[u.count/2]; u.lowest == 0 || median < u.lowest {
		u.lowest = median
	}
	u.count = 0
}

// times returns the usual time multiplied by a factor, with slack; 0 while it is unknown.
func (u *usualTime) times(factor float64) time.Duration {
	if u.lowest == 0 {
		return 0
	}
	return time.Duration(factor*float64(u.lowest)) + slack
}

// delay detects a standing queue at the store, as CoDel does: for a whole round trip, no response is fast. Single
// requests that hang, and a pause that delays all at once, show none.
type delay struct {
	usual [Get + 1]usualTime

	late, slow       int // responses in a row
	lateAt, slowFrom time.Time

	cutAfter  uint64 // the serial of the last request before the last cut
	isOnTrial bool   // no response has been fast since that cut
}

// observe counts a success while so many other reads wait for a response. If the store is overloaded, it returns the
// size at which the queue there dissolves.
func (d *delay) observe(class Class, e event, others int) (size float64, isOverloaded bool) {
	usual := &d.usual[class]
	if usual.add(e.took); usual.lowest == 0 {
		return 0, false
	}
	if d.late++; e.took <= usual.times(lateFactor) {
		d.late = 0
	}
	if d.lateAt = e.now; d.precedesCut(e.serial) {
		return 0, false
	}
	if e.took <= usual.times(slowFactor) {
		d.slow, d.isOnTrial = 0, false
		return 0, false
	}
	if d.slow++; d.slow == 1 {
		d.slowFrom = e.now
	}
	lasted := e.now.Sub(d.slowFrom)
	if d.slow < slowInARow || lasted < max(usual.lowest, shortestRound) {
		return 0, false
	}
	if d.isOnTrial || others < smallestForDelay {
		if lasted >= trialRounds*e.took { // fewer requests do not help
			*usual = usualTime{lowest: e.took}
			d.slow, d.isOnTrial = 0, false
		}
		return 0, false
	}
	// Little's law gives the number of requests that the store works on at once.
	size = max(smallestForDelay, headroom*float64(d.slow-1)*float64(usual.lowest)/float64(lasted))
	if size > float64(others) {
		return 0, false
	}
	d.slow, d.cutAfter, d.isOnTrial = 0, e.newest, true
	return size, true
}

// precedesCut reports whether a request was sent before the last cut, and so has waited in the queue that caused it.
func (d *delay) precedesCut(serial uint64) bool { return serial <= d.cutAfter }

// isRising reports whether the latest responses were late.
func (d *delay) isRising(now time.Time) bool {
	return d.late >= lateInARow && now.Sub(d.lateAt) < risingFor
}
