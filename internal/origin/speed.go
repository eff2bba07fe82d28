package origin

import (
	"errors"
	"io"
	"math"
	"sync"
	"time"
)

const (
	// averageOver is the time constant of the moving averages, as long as samples are frequent.
	averageOver = 2 * time.Second
	// maxWeight caps the weight of a new sample, however long ago the previous sample was.
	maxWeight = 0.7
	// One sample of a replica's speed covers measuredBytes bytes of a body. A sample with fewer than leastMeasured
	// bytes is ignored, because the first bytes arrive together with the header, and so seem to take no time.
	measuredBytes = 1 << 20
	leastMeasured = 32 << 10
)

// speed records how fast one replica is. It keeps moving averages of the time until the header and of the time for each
// byte, and a score of late headers. Real reads update all of these, and probes update only those for the header. Safe
// for concurrent use.
type speed struct {
	mu      sync.Mutex
	header  average // seconds until the response header arrives
	perByte average // seconds for each byte of a body
	readAt  time.Time
	score   int       // see delayedScore
	lateAt  time.Time // when a header last took LongDelay or more
}

// average is a moving average over time. The older the previous sample is, the more weight a new sample gets.
type average struct {
	value float64
	at    time.Time // time of the last sample; zero if there is none
}

func (a *average) add(value float64, now time.Time) {
	weight := 1.0
	if !a.at.IsZero() {
		weight = min(maxWeight, 1-math.Exp(-float64(now.Sub(a.at))/float64(averageOver)))
	}
	a.value += weight * (value - a.value)
	a.at = now
}

// answered records how long the replica has taken to send a response header.
func (s *speed) answered(took time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.header.add(took.Seconds(), now)
}

// countDelay updates the score with the time that a response header has taken.
func (s *speed) countDelay(took time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if took < LongDelay {
		s.score = max(s.score-1, 0)
		return
	}
	s.score, s.lateAt = min(s.score+1, maxDelayScore), now
}

// isDelayed reports whether most recent headers have taken longer than LongDelay.
func (s *speed) isDelayed(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.score >= delayedScore && now.Sub(s.lateAt) < delayedFor
}

// received records that a reader has got the given number of body bytes, and how long it waited for them.
func (s *speed) received(bytes int64, waited time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readAt = now
	if bytes >= leastMeasured {
		s.perByte.add(waited.Seconds()/float64(bytes), now)
	}
}

// forget discards both moving averages.
func (s *speed) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.header, s.perByte = average{}, average{}
}

// expected estimates how many seconds the replica takes to send the response header, and to finish a body of the given
// length. Both estimates are infinite if there are no samples.
func (s *speed) expected(bytes float64) (header, body float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.header.at.IsZero() {
		return math.Inf(1), math.Inf(1)
	}
	return s.header.value, s.header.value + bytes*s.perByte.value
}

// measuredAt returns when the last header and the last bytes of a body arrived.
func (s *speed) measuredAt() (header, body time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.header.at, s.readAt
}

// timed wraps a response body, and measures how long its reader waits for S3.
type timed struct {
	io.ReadCloser
	m      *replica
	bytes  int64
	waited time.Duration
}

func (t *timed) Read(p []byte) (int, error) {
	start := t.m.now()
	n, err := t.ReadCloser.Read(p)
	t.waited += t.m.now().Sub(start)
	t.bytes += int64(n)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		// Discard the sample of a failed transfer. Counting failures is the breaker's job.
		t.bytes, t.waited = 0, 0
	case t.bytes >= measuredBytes:
		t.report()
	}
	return n, err
}

func (t *timed) Close() error {
	t.report()
	return t.ReadCloser.Close()
}

func (t *timed) report() {
	if t.bytes > 0 {
		t.m.speed.received(t.bytes, t.waited, t.m.now())
	}
	t.bytes, t.waited = 0, 0
}
