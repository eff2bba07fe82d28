package origin

import (
	"context"
	"strconv"

	"rookery/internal/lib/wakeup"
	"rookery/internal/origin/s3client"
)

// This file changes the state of a breaker.

// fail counts a failure while the breaker is closed. The caller holds mu.
func (b *breaker) fail(name string, v healthSignal) {
	b.failed[name], b.hasHung = struct{}{}, b.hasHung || v == hung
	if v == hung && len(b.failed) > 1 || len(b.failed) >= b.policy.FailureThreshold {
		b.become(open)
	}
	b.requestProbe()
}

// requestProbe wakes the goroutine that probes the origin.
func (b *breaker) requestProbe() { wakeup.Send(b.doubt) }

// trial counts the result of a trial request or a probe while the breaker is half open. The caller holds mu.
func (b *breaker) trial(v healthSignal) {
	switch v {
	case bad, hung:
		b.run = 0
		if !b.staysHalfOpen {
			b.become(open)
		}
	case good:
		if b.run++; b.run >= b.policy.SuccessThreshold {
			b.become(closed)
		}
	}
}

// become changes the state. The caller holds mu.
func (b *breaker) become(s state) {
	now, before := b.now(), b.state
	b.state, b.run, b.trials, b.retrying, b.well = s, 0, 0, false, 0
	b.term++
	switch s {
	case closed:
		b.closedAt, b.staysHalfOpen = now, false
		clear(b.failed)
		b.opens, b.end = context.WithCancel(context.Background())
	case open:
		b.end()
		b.until = now.Add(b.policy.Timeout)
		b.count.opened.Inc()
		if before == closed && now.Sub(b.closedAt) < relapseWithin {
			b.relapses = min(b.relapses+1, maxRelapses)
		} else if before == closed {
			b.relapses = 0
		}
	}
}

// proven counts a trial request of the half-open breaker as successful, and is called once enough of the body has
// arrived. Waiting for the end of the body would let a slow reader block other trials for hours. proven returns false
// if the request was not a trial.
func (b *breaker) proven(p pass) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.term != b.term || b.state != halfOpen {
		return false
	}
	if p.again {
		b.retrying = false
	} else {
		b.trials--
	}
	b.trial(good)
	return true
}

// probed counts the result of a probe. The parameter another is true if some other replica can serve the readers.
//
// While the breaker is closed, a failed probe counts like the failure of one more key. If another replica is available,
// and a request or probe has already failed, the failed probe opens the breaker at once.
//
// While the breaker is open or half open, a probe counts as a trial request, even before the breaker's timeout is over.
// If another replica is available, an open breaker first requires a series of successful probes. The length of the
// series doubles for each time in a row that the breaker has reopened soon after closing.
func (b *breaker) probed(v healthSignal, another bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.staysHalfOpen, b.hasHung = v == good && !another && b.state != closed, b.hasHung && v != good
	if b.state == closed {
		if v >= bad {
			b.probes++
			if another && len(b.failed) > 0 {
				v = hung
			}
			b.fail(s3client.ProbeKey+strconv.Itoa(b.probes), v)
		}
		return
	}
	if b.state == open {
		if v != good {
			b.well = 0
		} else if b.well++; !another || b.well >= 1<<b.relapses {
			b.become(halfOpen)
		}
	}
	if b.state == halfOpen {
		b.trial(v)
	}
}
