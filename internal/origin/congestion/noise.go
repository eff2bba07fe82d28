package congestion

import "time"

const (
	// Failures may be noise if their ratio to successes is between rareShare and mildShare. A lower ratio causes few
	// cuts anyway, and retries could not hide a higher ratio from clients.
	rareShare, mildShare = 0.025, 0.2
	// judgedAfter is how long failures must persist despite cuts before they can count as noise.
	judgedAfter = 4 * time.Second
	// fewFailures is how many failures beyond mildShare are put down to chance. With more, failures stop counting as
	// noise.
	fewFailures = 8
	// doubtFor is how long failures cannot count as noise again after they have exceeded fewFailures. Failures that the
	// load of other nodes causes look like noise at first.
	doubtFor = 5 * time.Minute
)

// noise detects failures that do not depend on the load, such as those of one broken object or of one machine behind a
// store's load balancer. Each cut would otherwise lead to the next, until clients got nothing.
//
// If a moderate failure rate persists despite cuts, the window ignores those failures and grows again. When the window
// reaches a real limit, the failure rate rises and failures count again.
type noise struct {
	series            series
	excess            float64 // recent failures beyond mildShare, while failures count as noise
	until, doubtUntil time.Time
}

// series has the statistics for the time since a cut.
type series struct {
	began               time.Time
	size                float64 // the largest window whose requests have succeeded
	failures, successes float64
}

// worksAt records that a request has succeeded with a window of the given size.
func (n *noise) worksAt(size float64) { n.series.size = max(n.series.size, size) }

func (n *noise) succeeded() {
	n.series.successes++
	n.excess = max(0, n.excess-mildShare)
}

// failedAtRest counts a failure that the last cut should have prevented, because the window has not grown since.
func (n *noise) failedAtRest() { n.series.failures++ }

// explains reports whether a failure counts as noise. sent is the number of concurrent requests.
func (n *noise) explains(sent float64, now time.Time) bool {
	if !now.Before(n.until) {
		return false
	}
	n.excess++
	if n.excess > fewFailures+mildShare*sent { // refusals arrive before the successes of their round trip
		*n = noise{doubtUntil: now.Add(doubtFor)}
		return false
	}
	n.until = now.Add(calmAfter)
	return true
}

// judge is called at each cut, and decides whether the failures are noise. If so, it returns the window's size from
// before the recent cuts. Otherwise it returns 0.
func (n *noise) judge(now time.Time) (restored float64) {
	s := n.series
	if now.Sub(s.began) < judgedAfter {
		return 0
	}
	n.series = series{began: now}
	isMild := rareShare*s.successes <= s.failures && s.failures <= mildShare*s.successes
	if s.began.IsZero() || !isMild || now.Before(n.doubtUntil) {
		return 0
	}
	*n = noise{until: now.Add(calmAfter)}
	return s.size
}
