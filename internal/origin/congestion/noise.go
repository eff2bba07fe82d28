package congestion

import "time"

const (
	// Failures may be ignored as unrelated to the load if the ratio of failures to successes is between rareShare and
	// mildShare. Below rareShare, failures seldom shrink the congestion window anyway. Above mildShare, retries could
	// not hide the failures from clients.
	rareShare, mildShare = 0.025, 0.2
	// judgedAfter is how long failures must persist after the congestion window has shrunk, before they may be ignored
	// as unrelated to the load.
	judgedAfter = 4 * time.Second
	// While a window ignores failures as unrelated to the load, it expects at most mildShare failures per success.
	// fewFailures is how many further failures it tolerates as chance before it stops ignoring failures.
	fewFailures = 8
	// doubtFor is how long a window reacts to every failure after it has ignored failures and seen their rate rise.
	// This caution is needed because failures that the load of other nodes causes look unrelated to the load at first.
	doubtFor = 5 * time.Minute
)

// noise detects failures that do not depend on the load, such as those of one broken object or of one machine behind a
// store's load balancer. Such failures would otherwise shrink the window again and again, until clients got nothing.
//
// If a moderate failure rate persists although the window has shrunk, the window ignores those failures and grows
// again. When the window reaches a real limit, the failure rate rises and failures count again.
type noise struct {
	series series
	// excess counts the recent failures beyond the tolerated mildShare per success. It is used only while the window
	// ignores failures.
	excess            float64
	until, doubtUntil time.Time
}

// series counts the failures and successes since a moment when failures shrank the window. noise.judge uses the counts
// to decide whether the failures are unrelated to the load.
type series struct {
	began               time.Time
	size                float64 // the largest window size at which a request has succeeded
	failures, successes float64
}

// worksAt records that a request has succeeded with a window of the given size.
func (n *noise) worksAt(size float64) { n.series.size = max(n.series.size, size) }

func (n *noise) succeeded() {
	n.series.successes++
	n.excess = max(0, n.excess-mildShare)
}

// failedAtRest counts a failure that has occurred although the window has shrunk and has not grown again since.
func (n *noise) failedAtRest() { n.series.failures++ }

// explains reports whether a failure should be ignored as unrelated to the load. sent is the number of concurrent
// requests.
func (n *noise) explains(sent float64, now time.Time) bool {
	if !now.Before(n.until) {
		return false
	}
	n.excess++
	// The tolerance grows with the number of concurrent requests, because refusals arrive sooner than the successes of
	// requests that were sent at the same time.
	if n.excess > fewFailures+mildShare*sent {
		*n = noise{doubtUntil: now.Add(doubtFor)}
		return false
	}
	n.until = now.Add(calmAfter)
	return true
}

// judge decides whether the recent failures are unrelated to the load. It is called whenever failures shrink the
// window. If the failures are unrelated, judge returns the size that the window had before those failures. Otherwise it
// returns 0.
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
