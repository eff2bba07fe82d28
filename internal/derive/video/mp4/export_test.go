package mp4

import "time"

// CutTime returns the time of a cut from which the distance to the next one is measured.
func (t *Track) CutTime(n int) time.Duration {
	if n == 0 {
		return t.firstKey
	}
	return t.Cuts[n].Start
}

// Duration returns the sum of the samples' durations.
func (t *Track) Duration() time.Duration { return t.Time(t.length) }
