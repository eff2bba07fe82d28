package harm

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"rookery/internal/object"
)

// This file checks the rules of docs/guide/operations.md by counting requests at the store.

const (
	// promptly is how long a node may take to pass an attempt on.
	promptly = 10 * time.Millisecond

	// A node's retry budget is a share of its requests, plus some retries in each period.
	retryShare               = 0.2
	freeRetries, retryPeriod = 10, 10 * time.Second
	// unpaidPause is the shortest time between a node's attempts that no success pays for.
	unpaidPause = 25 * time.Millisecond
	// mostAttempts is how often a node tries one read.
	mostAttempts = 12
)

func (o *outcome) requestsByKey() map[string][]*request {
	byKey := map[string][]*request{}
	for i := range o.requests {
		q := &o.requests[i]
		byKey[q.key] = append(byKey[q.key], q)
	}
	return byKey
}

// checkFirstAttempts checks that clients' attempts reach the store at once, and that it gets each upload once.
func (c *comparison) checkFirstAttempts() {
	byKey, sent := c.nodes.requestsByKey(), 0
	var held []string
	for _, one := range c.nodes.uncachedCalls() {
		starts := []time.Duration{one.began}
		if one.method == http.MethodPut {
			sent += one.attempts()
			for _, f := range one.failures[min(1, len(one.failures)):] {
				starts = append(starts, f.began)
			}
		}
		for _, began := range starts {
			requests := byKey[one.object.Key]
			if !c.store.mayBeDown(began) && !c.store.hasReached(requests, began) && !c.joinsRefusedGuess(requests, began) {
				held = append(held, fmt.Sprintf("%s at %v, whose requests arrive at %v", one.object.Key, began, arrivals(requests)))
			}
		}
	}
	if len(held) > 0 {
		c.harm("first attempts", "%d attempts do not reach the store within %v, want none. One is for %s", len(held), promptly, held[0])
	}
	if got := c.nodes.count(func(q request) bool { return !q.isRead() }); got > sent {
		c.harm("first attempts", "the store gets %d PUTs, want at most the clients' %d", got, sent)
	}
}

// arrivals returns when the first few requests arrived.
func arrivals(requests []*request) (times []time.Duration) {
	for _, q := range requests[:min(few, len(requests))] {
		times = append(times, q.arrived.Round(time.Millisecond))
	}
	return times
}

// uncachedCalls returns all uploads, and the first read of each key. Later reads may be hits, or share a fetch.
func (o *outcome) uncachedCalls() (calls []*call) {
	firstRead := map[string]*call{}
	for i := range o.calls {
		one := &o.calls[i]
		if one.method == http.MethodPut {
			calls = append(calls, one)
		} else if first := firstRead[one.object.Key]; first == nil || one.began < first.began {
			firstRead[one.object.Key] = one
		}
	}
	for _, one := range firstRead {
		calls = append(calls, one)
	}
	return calls
}

// mayBeDown reports whether a circuit breaker may be open at a time, because the store has served nobody.
func (c *character) mayBeDown(at time.Duration) bool {
	return c.outage.to > 0 && span{c.outage.from, c.outage.to + settling}.has(at)
}

// hasReached reports whether one of a key's requests serves an attempt that began at a time. That is the attempt's own
// request, or a prefetch that was running or complete.
func (c *character) hasReached(requests []*request, began time.Duration) bool {
	due := began + hop + c.distance/2 + promptly
	if c.bandwidth > 0 { // the store pauses after the last block of a body, before it reads the connection's next request
		due += time.Second * object.BlockBytes / time.Duration(c.bandwidth)
	}
	return slices.ContainsFunc(requests, func(q *request) bool {
		isInTime := q.arrived <= due
		if !q.isRead() {
			return isInTime && q.arrived >= began
		}
		return isInTime && (q.fate == served || q.answered >= began-c.distance/2)
	})
}

// checkFurtherAttempts checks that the store gets no more reads than the price of the misses, the retry budget, one for
// each success, and those that a node may send while it has no read running.
func (c *comparison) checkFurtherAttempts() {
	o := c.nodes
	got := o.count(func(q request) bool { return q.isRead() })
	first := c.needed(o).withGuesses().requests
	budget := int(retryShare*float64(first)) + freeRetries*c.world.nodes*int(1+o.ended/retryPeriod)
	paid, unpaid := o.with(served), o.loneRepeats()
	if got > first+budget+paid+unpaid {
		c.harm("further attempts", "the store gets %d reads, want at most %d for the misses, %d retries, %d paid and %d unpaid attempts",
			got, first, budget, paid, unpaid)
	}
}

// loneRepeats counts the reads that follow a refusal of their key while their node has no other read at the store. Of one
// node, it counts at most one in each unpaidPause.
func (o *outcome) loneRepeats() (count int) {
	wasRefused := map[string]bool{}
	busyUntil, nextUnpaid := map[string]time.Duration{}, map[string]time.Duration{}
	for _, q := range o.requests {
		if !q.isRead() {
			continue
		}
		if wasRefused[q.key] && q.arrived >= max(busyUntil[q.sender], nextUnpaid[q.sender]) {
			count++
			nextUnpaid[q.sender] = q.arrived + unpaidPause
		}
		wasRefused[q.key], busyUntil[q.sender] = q.fate == refused, max(busyUntil[q.sender], q.answered)
	}
	return count
}

// checkAttemptsOfEachKey checks that the store refuses a key at most a dozen times for each GET of the clients' attempts.
// Prefetching may add a few.
func (c *comparison) checkAttemptsOfEachKey() {
	most := map[string]int{}
	for i := range c.nodes.calls {
		one := &c.nodes.calls[i]
		gets, _ := priceOf(&one.operation)
		most[one.object.Key] += mostAttempts * gets * one.attempts()
	}
	guessed := 0
	if c.hasOptionalWork {
		guessed = few
	}
	for key, requests := range c.nodes.requestsByKey() {
		got := len(slices.DeleteFunc(requests, func(q *request) bool { return q.fate != refused }))
		if most[key] > 0 && got > most[key]+guessed {
			c.harm("further attempts", "the store refuses %s %d times, want at most %d", key, got, most[key]+guessed)
			return
		}
	}
}
