package harm

import (
	"math"
	"slices"
	"time"
)

// This file has the exceptions to the checks. All concern optional work, and docs/reference/limits.md lists them. They
// apply to single requests that the store's records show to be affected, in any world.

const (
	// optionalDelay is how much longer a read may take if optional work has filled the store.
	optionalDelay = 500 * time.Millisecond
	// displacedRate is the least share of its rate that a team keeps behind the optional work of other nodes.
	displacedRate = 0.5
	// longestRetryPause is the longest pause before one of a node's usual retries.
	longestRetryPause = 200 * time.Millisecond
)

// optionalRequests returns the reads that no client had asked for yet, and the further parts of whole objects.
func (o *outcome) optionalRequests() (optional []request) {
	first := map[string]*call{}
	for _, one := range o.uncachedCalls() {
		first[one.object.Key] = one
	}
	for _, q := range o.requests {
		one := first[q.key]
		isGuess := one == nil || q.arrived < one.began
		if isGuess || q.isFurtherRange && one.length > partsAbove {
			optional = append(optional, q)
		}
	}
	return optional
}

// displacement is how the optional requests at a full store have delayed a call.
type displacement struct {
	byAny bool
	// byOthers is the time until the optional requests of other nodes had ended. Those nodes could not see the delay.
	byOthers time.Duration
}

// displacements returns an element for each of the nodes' calls.
func (c *comparison) displacements(calls []*call) []displacement {
	all := make([]displacement, len(calls))
	if !c.hasOptionalWork {
		return all
	}
	byKey, optional := c.nodes.requestsByKey(), c.nodes.optionalRequests()
	for i, one := range calls {
		for _, q := range byKey[one.object.Key] {
			if q.wasQueued || q.fate == refused {
				all[i].add(q, optional)
			}
		}
	}
	return all
}

func (d *displacement) add(q *request, optional []request) {
	for _, other := range optional {
		if !(span{other.arrived, other.finished}).has(q.arrived) {
			continue
		}
		if d.byAny = true; other.sender != q.sender {
			d.byOthers = max(d.byOthers, other.finished-q.arrived)
		}
	}
}

// withoutOptionalDelay returns copies of the nodes' calls, whose first waits are shorter by what the exceptions allow.
func (c *comparison) withoutOptionalDelay(calls []*call) (copies []*call) {
	for i, d := range c.displacements(calls) {
		shorter := *calls[i]
		if waits := shorter.waits; len(waits) > 0 && d.byAny {
			shorter.waits = slices.Concat([]time.Duration{max(0, waits[0]-optionalDelay-d.byOthers)}, waits[1:])
		}
		copies = append(copies, &shorter)
	}
	return copies
}

// isDisplacedByOthers reports whether the optional work of other nodes has delayed a team at a store that queues.
func (c *comparison) isDisplacedByOthers(team int) bool {
	isByOthers := func(d displacement) bool { return d.byOthers > 0 }
	return c.store.workers > 0 && slices.ContainsFunc(c.displacements(c.nodes.callsOf(team, math.MaxInt)), isByOthers)
}

// joinsRefusedGuess reports whether a read that began at a time shares a prefetch that pauses before its retry.
func (c *comparison) joinsRefusedGuess(requests []*request, began time.Duration) bool {
	next := slices.IndexFunc(requests, func(q *request) bool { return q.arrived >= began })
	if !c.hasOptionalWork || next < 1 {
		return false
	}
	guess := requests[next-1]
	isInPause := requests[next].arrived <= guess.arrived+c.store.distance+longestRetryPause
	return guess.isRead() && guess.fate != served && isInPause
}
