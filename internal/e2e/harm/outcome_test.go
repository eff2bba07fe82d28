package harm

import (
	"net/http"
	"time"
)

const (
	// settling is the time that the nodes get to adapt: after the start, and after a store whose capacity has changed
	// has answered the earlier requests.
	settling = 5 * time.Second
	// slotWait is how long the manual lets a request wait for a slot before it gets 503.
	slotWait = 10 * time.Second
	// allTeams stands for the number of a team.
	allTeams = -1
)

// outcome has the records of one run.
type outcome struct {
	way       way
	store     *character
	isInWaves bool
	calls     []call
	requests  []request
	ended     time.Duration // when the last call did
}

// tally counts the calls of a team. The attempts that fail after a documented wait are counted only in waited.
type tally struct {
	calls, failedCalls       int
	attempts, failedAttempts int
	early                    int // the failed attempts that began before the nodes could know the store
	waited                   int
}

func (o *outcome) tally(team int) (t tally) {
	for i := range o.calls {
		if c := &o.calls[i]; team == allTeams || c.team == team {
			t.add(c, o.hasWaited)
		}
	}
	return t
}

// hasWaited reports whether a node has given up an attempt as the manual says: after the wait for a slot, or after
// s3.timeout because the store's capacity collapsed under it.
func (o *outcome) hasWaited(f failure) bool {
	wasSurprised := o.store.collapse.to > 0 && f.began < o.store.noticeable(o.store.collapse.from)
	return o.way != straight && f.took >= slotWait && (f.status == http.StatusServiceUnavailable || wasSurprised)
}

// noticeable returns when a node can first notice a change of the store's capacity. Until then no response is overdue.
func (c *character) noticeable(change time.Duration) time.Duration {
	return change + 2*(c.distance+c.takes)
}

func (t *tally) add(c *call, isWait func(failure) bool) {
	t.calls++
	t.attempts += len(c.failures)
	hasWaited := false
	for _, f := range c.failures {
		if hasWaited = isWait(f); hasWaited {
			t.waited++
			continue
		}
		t.failedAttempts++
		if f.began < settling {
			t.early++
		}
	}
	if c.pieces != nil {
		t.attempts++
	} else if !hasWaited {
		t.failedCalls++
	}
}

// span is a part of a run's time.
type span struct{ from, to time.Duration }

func (s span) has(at time.Duration) bool { return s.from <= at && at < s.to }

func (s span) length() time.Duration { return max(0, s.to-s.from) }

// phases returns the times between the changes of the store's capacity.
func (w *world) phases() []span {
	c := w.store.collapse
	switch {
	case c.to == 0:
		return []span{{0, w.lasts}}
	case c.to >= w.lasts:
		return []span{{0, c.from}, {c.from, w.lasts}}
	}
	return []span{{0, c.from}, {c.from, c.to}, {c.to, w.lasts}}
}

// steady returns the part of a phase in which the nodes must have adapted. In a collapse, the earlier requests include
// those that were sent before it was noticeable.
func (o *outcome) steady(phase span) span {
	drained, earlier := phase.from, phase.from
	if c := o.store.collapse; c.to > 0 && phase.from == c.from {
		earlier = o.store.noticeable(c.from)
	}
	for _, q := range o.requests {
		if q.arrived < earlier {
			drained = max(drained, min(q.answered, phase.to))
		}
	}
	return span{drained + settling, min(phase.to, o.ended)}
}

// successes counts a team's successful calls that end within a span. Each MiB of a long body counts as a call.
func (o *outcome) successes(team int, within span) (count int) {
	for i := range o.calls {
		for _, at := range o.calls[i].pieces {
			if within.has(at) && (team == allTeams || o.calls[i].team == team) {
				count++
			}
		}
	}
	return count
}

// rate returns the successes a second in the steady part of a phase, and 0 if it has none. It counts only whole
// waves.
func (o *outcome) rate(team int, phase span) float64 {
	steady := o.steady(phase)
	if o.isInWaves {
		steady.from = steady.to - steady.length().Truncate(wave)
	}
	if steady.length() == 0 {
		return 0
	}
	return float64(o.successes(team, steady)) / steady.length().Seconds()
}

// count returns the number of the store's requests with a property.
func (o *outcome) count(has func(request) bool) (count int) {
	for _, q := range o.requests {
		if has(q) {
			count++
		}
	}
	return count
}

func (o *outcome) with(f fate) int { return o.count(func(q request) bool { return q.fate == f }) }

// peak returns the most requests that the store had at once within a span.
func (o *outcome) peak(within span) (most int) {
	for _, q := range o.requests {
		if within.has(q.arrived) {
			most = max(most, q.atOnce)
		}
	}
	return most
}

// isSaturated reports whether the store has refused or queued a request within a span.
func (o *outcome) isSaturated(within span) bool {
	return o.count(func(q request) bool { return within.has(q.arrived) && (q.fate == refused || q.waited) }) > 0
}
