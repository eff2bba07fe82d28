package congestion

import "time"

const (
	// Failures may be noise if there are between so many for each success. Fewer cause few cuts, and retries would not
	// hide more from clients.
	rareShare, mildShare = 0.025, 0.2
	// judgedAfter is how long cuts get to end the failures.
	judgedAfter = 4 * time.Second
	// fewFailures beyond a mild share are chance. More of them end the noise.
	fewFailures = 8
	// doubtFor is how long failures do not count as noise after that. Those that other nodes cause look like noise at
	// first.
	doubtFor = 5 * time.Minute
)

// noise detects failures that do not depend on the load, such as those of one broken object or of one machine behind a
// store's balancer. Each cut would otherwise lead to the next one, until clients got nothing.
//
// If cuts do not end a mild share of failures, the window ignores those and grows again. A real limit then shows itself
// by a greater share.
type noise struct {
	series            series
	excess            float64 // the recent failures beyond a mild share, while there is noise
	until, doubtUntil time.Time
}

// series describes the time since a cut.
type series struct {
	began               time.Time
	size                float64 // the largest window whose requests have succeeded
	failures, successes float64
}

// worksAt records the size of a window that has sent a successful request.
func (n *noise) worksAt(size float64) { n.series.size = max(n.series.size, size) }

func (n *noise) succeeded() {
	n.series.successes++
	n.excess = max(0, n.excess-mildShare)
}

// failedAtRest counts a failure that the last cut should have prevented, because the window has not grown since.
func (n *noise) failedAtRest() { n.series.failures++ }

// explains reports whether a failure among so many requests at once is noise.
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

// judge counts a cut. If it finds noise, it returns the window's size before the latest cuts, and otherwise 0.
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
