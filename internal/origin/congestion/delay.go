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
	// So many late responses in a row are a sign of strain, and so many slow ones one of an overload.
	lateInARow, slowInARow = 8, 5
	// A slow store sends few responses. So fewestLate are a sign of strain too, if the last of them is slow, and they
	// have taken sparseFor to arrive.
	fewestLate, sparseFor = 3, 500 * time.Millisecond
	// That sign lasts drainFactor times as long as the last response, so that the queue can drain.
	drainFactor, longestDrain = 4, 10 * time.Second
	// risingFor is how long a sign of strain lasts without further responses.
	risingFor = time.Second
	// firstBatch is the number of times in the first median. Later ones may already include the node's own queue.
	firstBatch = 3
	// gentleSize is the number of requests at once whose delay shrinks no window. A store may be slow whatever the
	// load, and the clients of a smaller window would then wait for nothing.
	gentleSize = 50
	// An overload leaves a window of gentleSize, or of what the store finishes in longestQueue if that is less.
	longestQueue = 2 * time.Second
)

// medians computes the median of each batch of times.
type medians struct {
	batch  [15]time.Duration
	count  int
	hasOne bool
}

// add counts a time, and returns the median of its batch if that is complete, or else 0.
func (m *medians) add(took time.Duration) time.Duration {
	m.batch[m.count] = took
	m.count++
	if isFirst := !m.hasOne && m.count == firstBatch; !isFirst && m.count < len(m.batch) {
		return 0
	}
	times := m.batch[:m.count]
	slices.Sort(times)
	m.count, m.hasOne = 0, true
	return times[len(times)/2]
}

// usualTime is the lowest median of the times to a response. It rises only by requests that were sent at a light load,
// because sending less would not have shortened their time.
type usualTime struct {
	lowest     time.Duration // 0 until the first median
	all, light medians
}

func (u *usualTime) add(took time.Duration, isLight bool) {
	if median := u.all.add(took); median > 0 && (u.lowest == 0 || median < u.lowest) {
		u.lowest = median
	}
	if isLight {
		u.lowest = max(u.lowest, u.light.add(took))
	}
}

// isExceeded reports whether a time is longer than the usual one multiplied by a factor.
func (u *usualTime) isExceeded(took time.Duration, factor float64) bool {
	return u.lowest > 0 && took > time.Duration(factor*float64(u.lowest))+slack
}

// streak is a series of responses that have all taken too long, and none far less than the one before.
type streak struct {
	count       int
	first, last time.Time
	took        time.Duration // of the last
}

func (s *streak) add(isTooLong bool, e event) {
	if hasOvertaken := 4*e.took < s.took; !isTooLong || hasOvertaken {
		*s = streak{}
		return
	}
	if s.count++; s.count == 1 {
		s.first = e.now
	}
	s.last, s.took = e.now, e.took
}

// showsQueue reports whether the streak has so many responses, and has lasted half the time of one. A queue at the
// store delays every request, as CoDel assumes. Slow objects among fast ones, single requests that hang, and a pause
// that delays all at once give shorter streaks.
func (s *streak) showsQueue(responses int) bool {
	return s.count >= responses && s.last.Sub(s.first) >= max(s.took/2, shortestRound)
}

// lateness detects the short queue at the store for which optional work pauses.
type lateness struct {
	usual [Get + 1]usualTime
	late  streak
	until time.Time // the end of the pause after a sparse streak
}

// beginLike takes the usual time of other requests until l has its own. The first optional requests come in a burst,
// and would take their own queue for the usual.
func (l *lateness) beginLike(other *lateness, class Class) {
	if l.usual[class].lowest == 0 {
		l.usual[class].lowest = other.usual[class].lowest
	}
}

// observe counts a success of a request that was sent beside so many optional ones.
func (l *lateness) observe(class Class, optional int, e event) {
	usual := &l.usual[class]
	usual.add(e.took, optional == 0)
	l.late.add(usual.isExceeded(e.took, lateFactor), e)
	isSparse := l.late.showsQueue(fewestLate) && l.late.last.Sub(l.late.first) >= sparseFor
	if isSparse && usual.isExceeded(e.took, slowFactor) {
		l.until = e.now.Add(min(drainFactor*e.took, longestDrain))
	}
}

func (l *lateness) wasLate() bool { return l.late.count > 0 }

func (l *lateness) isRising(now time.Time) bool {
	return now.Before(l.until) || l.late.showsQueue(lateInARow) && now.Sub(l.late.last) < risingFor
}

// overload detects the long queue at the store for which the window shrinks.
type overload struct {
	usual    [Get + 1]usualTime
	slow     streak
	cutAfter uint64 // the serial of the last request before the last cut
}

// observe counts a success of a request that was sent beside so many others. If the store is overloaded, it
// returns the new size of the window.
func (o *overload) observe(class Class, others int, e event) (size float64, isOverloaded bool) {
	if o.precedesCut(e.serial) {
		return 0, false
	}
	usual, isGentle := &o.usual[class], others < gentleSize
	usual.add(e.took, isGentle)
	o.slow.add(!isGentle && usual.isExceeded(e.took, slowFactor), e)
	if !o.slow.showsQueue(slowInARow) {
		return 0, false
	}
	perSecond := float64(o.slow.count) / e.now.Sub(o.slow.first).Seconds()
	o.slow, o.cutAfter = streak{}, e.newest
	// By Little's law, the store works on this many without a queue. Fewer would leave it partly idle.
	working := min(perSecond*usual.lowest.Seconds(), float64(others)/slowFactor)
	return max(working, min(max(smallestJudged, perSecond*longestQueue.Seconds()), gentleSize)), true
}

// precedesCut reports whether a request was sent before the last cut, and so has waited in the queue that caused it.
func (o *overload) precedesCut(serial uint64) bool { return serial <= o.cutAfter }
