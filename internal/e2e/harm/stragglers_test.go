package harm

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"
)

// hedgedAttempt sends a request, and sends it again through the next node if it is late. The first to succeed counts.
func (c *client) hedgedAttempt(one *call) (status int, ok bool) {
	type result struct {
		call   call
		status int
		ok     bool
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	results := make(chan result, 2)
	send := func(twin client, own call) {
		status, ok := twin.attempt(ctx, &own)
		results <- result{own, status, ok}
	}
	go send(*c, *one)
	var r result
	select {
	case r = <-results:
	case <-time.After(c.team.hedgesAfter):
		twin, all := *c, c.at.addresses
		twin.address = all[(slices.Index(all, c.address)+1)%len(all)]
		go send(twin, *one)
		if r = <-results; !r.ok {
			r = <-results
		}
		r.call.hedges++
	}
	*one = r.call
	return r.status, r.ok
}

// TestWorldsWithStragglers has engines, which send a read again after 200 ms, and clients that do not.
func TestWorldsWithStragglers(t *testing.T) {
	const distance, takes = 2 * time.Millisecond, 30 * time.Millisecond
	engines := crowd(8, 1)
	engines.name, engines.hedgesAfter, engines.pace = "engines", 200*time.Millisecond, 50*time.Millisecond
	patient := crowd(8, 1)
	patient.pace = engines.pace
	for name, c := range map[string]struct {
		store character
		team  team
	}{
		"engines at stragglers":         {character{distance: distance, takes: takes, stragglers: 0.02}, engines},
		"patient clients at stragglers": {character{distance: distance, takes: takes, stragglers: 0.02}, patient},
		"engines at a slow store":       {character{distance: distance, takes: 400 * time.Millisecond}, engines},
		"engines at a queue":            {character{distance: distance, takes: 60 * time.Millisecond, workers: 2}, engines},
	} {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprint(name, "/nodes=", nodes), func(t *testing.T) {
				t.Parallel()
				w := &world{name: t.Name(), nodes: nodes, store: c.store, teams: []team{c.team}, lasts: shortestRun}
				judge(t, w, "go test ./internal/e2e/harm -run TestWorldsWithStragglers", (*comparison).checkStragglers)
			})
		}
	}
}

func (c *comparison) checkStragglers() {
	c.checkAll()
	got, other := percentile99(c.nodes.callsOf(0, math.MaxInt)), percentile99(c.straight.callsOf(0, math.MaxInt))
	if got > other*3/2 {
		c.harm("bar", "the 99th percentile is %v, want at most 1.5 times the straight %v", got, other)
	}
}
