package congestion

import (
	"slices"
	"time"
)

const (
	// slack is an allowance for jitter. A response time must exceed its threshold by more than slack to count as an
	// increase.
	slack = 10 * time.Millisecond
	// A response is late if it takes lateFactor times as long as usual, and slow if it takes slowFactor times as long.
	lateFactor, slowFactor = 1.25, 2
	// lateInARow is how many late responses in a row indicate a short queue at the store; optional requests then pause.
	// slowInARow is how many slow responses in a row indicate overload; the congestion window then shrinks.
	lateInARow, slowInARow = 8, 5
	// A slow store would take a long time to send lateInARow responses, so fewer late responses can also pause optional
	// requests. There must be at least fewestLate in a row, spread over at least the time sparseFor, and the last one
	// must take slowFactor times as long as usual.
	fewestLate, sparseFor = 3, 500 * time.Millisecond
	// When a slow store has sent late responses for at least sparseFor, optional work pauses so that the store's queue
	// can drain. The pause is drainFactor times the duration of the last response, and at most longestDrain.
	drainFactor, longestDrain = 4, 10 * time.Second
	// risingFor is how long optional requests stay paused after a series of lateInARow late responses, if no further
	// response arrives.
	risingFor = time.Second
	// firstBatch is the number of response times from which the first median is taken. It is small, because later
	// responses may already be delayed by a queue that the node itself has caused.
	firstBatch = 3
	// While fewer than gentleSize requests run concurrently, slow responses never shrink the congestion window. A store
	// may be slow at any load, and a smaller window would then make clients wait for no benefit.
	gentleSize = 50
	// After an overload, the congestion window shrinks to the number of requests that the store completes within the
	// time longestQueue, or to gentleSize if that is less.
	longestQueue = 2 * time.Second
)

// medians collects response times in batches, and computes the median of each batch.
type medians struct {
	batch  [15]time.Duration
	count  int
	hasOne bool
}

// add adds a sample to the batch. It returns the median if the batch is now complete, and 0 otherwise.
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

// usualTime is the baseline response time: the lowest median so far. Only requests that were sent under light load can
// raise the baseline, because their response times do not include any queueing that the node has caused.
type usualTime struct {
	lowest     time.Duration // the baseline; 0 until the first median is known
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

// isExceeded reports whether took is longer than factor times the usual time.
func (u *usualTime) isExceeded(took time.Duration, factor float64) bool {
	return u.lowest > 0 && took > time.Duration(factor*float64(u.lowest))+slack
}

// streak is a series of consecutive responses that have all taken too long. A response that is much faster than the
// previous one ends the series.
type streak struct {
	count       int
	first, last time.Time
	took        time.Duration // duration of the last response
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

// showsQueue reports whether the series of late responses indicates a queue at the store. The series must have at least
// the given number of responses, and have lasted at least half of a response time. As in the CoDel algorithm, the idea
// is that a queue delays every request. Other causes give shorter series: slow objects among fast ones, single requests
// that hang, or a pause that delays all requests at once.
func (s *streak) showsQueue(responses int) bool {
	return s.count >= responses && s.last.Sub(s.first) >= max(s.took/2, shortestRound)
}

// lateness detects from the response times that the store has a short queue. Optional requests, for which no client
// waits, pause while that queue lasts.
type lateness struct {
	usual [Get + 1]usualTime
	late  streak
	until time.Time // optional work pauses until this time, so that the store's queue can drain
}

// beginLike copies the baseline response time for a class from the tracker other, unless l already has a baseline. The
// first optional requests come in a burst and queue behind each other, so their own response times would give too high
// a baseline.
func (l *lateness) beginLike(other *lateness, class Class) {
	if l.usual[class].lowest == 0 {
		l.usual[class].lowest = other.usual[class].lowest
	}
}

// observe records a successful request. The parameter optional is the number of optional requests that were in progress
// when this request was sent.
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

// overload detects from the response times that the store has a long queue. The controller then shrinks the window.
type overload struct {
	usual    [Get + 1]usualTime
	slow     streak
	cutAfter uint64 // serial number of the last request sent before an overload last shrank the window
}

// observe records a successful request. The parameter others is the number of reads that were in progress when this
// request was sent. If the store is overloaded, observe returns the new size of the congestion window.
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
	// working is the number of requests that the store can process at once without queueing, by Little's law. A smaller
	// window would leave the store partly idle.
	working := min(perSecond*usual.lowest.Seconds(), float64(others)/slowFactor)
	return max(working, min(max(smallestJudged, perSecond*longestQueue.Seconds()), gentleSize)), true
}

// precedesCut reports whether a request was sent before an overload last shrank the window. Such a request has waited
// in the long queue to which the controller has already reacted.
func (o *overload) precedesCut(serial uint64) bool { return serial <= o.cutAfter }
