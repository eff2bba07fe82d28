package secretfiles

import (
	"cmp"
	"slices"
	"time"

	"rookery/internal/config"
)

const (
	// settleTime is how long changed files must stay the same before they are used, because they may
	// be written in several steps.
	settleTime = 250 * time.Millisecond
	// retryChecks is the number of checks after which refused files are tried again, because something else may
	// have been the reason.
	retryChecks = 30
)

// settling finds changes that are complete.
type settling struct {
	// deletedAfter is how long a file must be missing to count as deleted, because tools may delete it to replace it.
	deletedAfter time.Duration
	missingSince map[string]time.Time

	seen, tried config.SecretFiles
	checks      int   // since tried
	unfinished  error // of a changed file that the last check has left out, because it is being written
}

// next compares the files with the contents that are known. It reports whether to use the new ones, or
// to check again soon.
func (s *settling) next(known config.SecretFiles) (now config.SecretFiles, ready, soon bool) {
	now, s.unfinished = known.ReadWhole()
	soon = s.bridgeGaps(known, now)
	s.checks++
	switch {
	case now.Equal(known):
		s.seen, s.tried, s.checks = nil, nil, 0
	case !now.Equal(s.seen):
		s.seen, soon = now, true
	case !now.Equal(s.tried) || s.checks >= retryChecks:
		s.tried, s.checks, ready = now, 0, true
	}
	return now, ready, soon
}

// bridgeGaps puts the known content into now for files that have only just vanished, and reports whether it has.
func (s *settling) bridgeGaps(known, now config.SecretFiles) (hasGap bool) {
	missingSince, deleted := map[string]time.Time{}, known.Missing()
	for _, path := range now.Missing() {
		if slices.Contains(deleted, path) {
			continue
		}
		missingSince[path] = cmp.Or(s.missingSince[path], time.Now())
		if time.Since(missingSince[path]) < s.deletedAfter {
			now[path], hasGap = known[path], true
		}
	}
	s.missingSince = missingSince
	return hasGap
}

// retry makes the next check report the same change again.
func (s *settling) retry() { s.checks = retryChecks }
