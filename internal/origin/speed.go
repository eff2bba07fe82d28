package origin

import (
	"errors"
	"io"
	"math"
	"sync"
	"time"
)

const (
	// averageOver is the time over which speeds are averaged while there are many values.
	averageOver = 2 * time.Second
	// maxWeight is the weight of a value that comes long after the one before it.
	maxWeight = 0.7
	// measuredBytes is how much of a body is measured at once, and leastMeasured how much a
	// shorter one needs: the first bytes arrive together with the header.
	measuredBytes = 1 << 20
	leastMeasured = 32 << 10
)

// speed estimates how long a replica takes for a body: the time until the header, and the time for
// each further byte. Both are moving averages of real reads, the first one of probes too. Safe for
// concurrent use.
type speed struct {
	mu      sync.Mutex
	header  average // seconds
	perByte average // seconds
	readAt  time.Time
}

// average is a moving average. The longer ago the last value is, the more the next one counts.
type average struct {
	value float64
	at    time.Time // of the last value; zero: there was none
}

func (a *average) add(value float64, now time.Time) {
	weight := 1.0
	if !a.at.IsZero() {
		weight = min(maxWeight, 1-math.Exp(-float64(now.Sub(a.at))/float64(averageOver)))
	}
	a.value += weight * (value - a.value)
	a.at = now
}

// answered counts the time until a header.
func (s *speed) answered(took time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.header.add(took.Seconds(), now)
}

// received counts bytes of a body, and the time that its reader waited for them.
func (s *speed) received(bytes int64, waited time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readAt = now
	if bytes >= leastMeasured {
		s.perByte.add(waited.Seconds()/float64(bytes), now)
	}
}

// forget drops all values.
func (s *speed) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.header, s.perByte = average{}, average{}
}

// expected returns the seconds until the header, and until the end of a body of some bytes. Both are
// infinite if nothing is known.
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

// timed measures how long the reader of a body waits for S3.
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
	case err != nil && !errors.Is(err, io.EOF): // the breaker counts failures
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
