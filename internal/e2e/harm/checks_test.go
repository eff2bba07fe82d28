package harm

import (
	"fmt"
	"math"
	"net/http"
	"time"
)

// The allowances of the checks. The package's comment gives their reasons.
const (
	few           = 5
	rareFailures  = 1.0 / 500
	deviations    = 3
	wastedShare   = 0.05
	leastRate     = 0.9
	leastWarmRate = 0.8
)

// comparison has both runs of a world, and the harm that the checks have found in that of the nodes.
type comparison struct {
	*world
	straight, nodes *outcome
	harms           []string
	notes           string // lines with figures that only some checks have
}

func (c *comparison) harm(check, format string, values ...any) {
	c.harms = append(c.harms, check+": "+fmt.Sprintf(format, values...))
}

func (c *comparison) note(format string, values ...any) {
	c.notes += fmt.Sprintf(format, values...) + "\n"
}

func (c *comparison) checkAll() {
	for team := range c.teams {
		c.checkFailures(team)
		c.checkUntroubledTeam(team)
	}
	for _, phase := range c.phases() {
		c.checkRates(phase)
	}
	c.checkFirstAttempts()
	c.checkFurtherAttempts()
	c.checkAttemptsOfEachKey()
	c.checkBill()
	c.checkWaste()
	c.checkNoGuesses()
}

// checkFailures checks that no greater share of a team's attempts and calls fails than straight.
func (c *comparison) checkFailures(team int) {
	got, other, name := c.nodes.tally(team), c.straight.tally(team), c.teams[team].name
	if most := allowed(got.attempts, share(other.failedAttempts, other.attempts)); got.failedAttempts > most {
		c.harm("failures", "%d of %d attempts of the %s fail, want at most %d", got.failedAttempts, got.attempts, name, most)
	}
	if most := allowed(got.calls, share(other.failedCalls, other.calls)); got.failedCalls > most {
		c.harm("failures", "%d of %d calls of the %s fail after retries, want at most %d", got.failedCalls, got.calls, name, most)
	}
}

func share(part, whole int) float64 { return float64(part) / float64(max(1, whole)) }

// allowed returns how many of some tries may fail, if a share of them failed in another run. Both runs have noise.
func allowed(tries int, share float64) int {
	expected := share * float64(tries)
	return int(expected + deviations*math.Sqrt(2*expected) + max(few, rareFailures*float64(tries)))
}

// checkUntroubledTeam checks the errors and the 99th percentile of a team that has no failure straight.
func (c *comparison) checkUntroubledTeam(team int) {
	straight, name := c.straight.callsOf(team, math.MaxInt), c.teams[team].name
	if tallyOf(straight).failedAttempts > 0 {
		return
	}
	turns := math.MaxInt
	if c.store.hasRandomFaults() { // further calls may meet a fault that the straight run has not reached
		turns = len(straight)
	}
	calls := c.nodes.callsOf(team, turns)
	if got := tallyOf(calls).failedAttempts; got > 0 {
		c.harm("errors", "the %s get %d errors, want none, as straight", name, got)
	}
	got, other := percentile99(c.withoutOptionalDelay(calls)), percentile99(straight)
	if most := 2*other + c.store.roundTrip(); got > most {
		c.harm("latency", "the 99th percentile of the %s is %v, want at most %v (straight: %v)", name, got, most, other)
	}
}

// roundTrip returns the usual time of a small request to the store.
func (c *character) roundTrip() time.Duration { return hop + c.distance + c.takes }

// checkRates compares the successes a second. Teams that compete for a store's capacity gain what the others lose, so a team
// that the store refuses for load counts only in the sum.
func (c *comparison) checkRates(phase span) {
	least := leastRate
	if c.teams[0].warms {
		least = leastWarmRate
	}
	c.checkRate(allTeams, "all clients", phase, least)
	isRefusedForLoad := c.store.atOnce > 0 || c.store.rate > 0
	for i, t := range c.teams {
		if !isRefusedForLoad || c.straight.tally(i).failedAttempts == 0 {
			c.checkRate(i, "the "+t.name, phase, least)
		}
		least = leastRate
	}
}

func (c *comparison) checkRate(team int, who string, phase span, least float64) {
	got, other := c.nodes.rate(team, phase), c.straight.rate(team, phase)
	if c.isDisplacedByOthers(team) {
		least = displacedRate
	}
	edges := 2 / phase.length().Seconds() // a call at each end
	if got < least*other-edges {
		c.harm("rate", "%s have %.1f successes a second between %v and %v, want %.1f times the straight %.1f",
			who, got, phase.from, phase.to, least, other)
	}
}

func (c *comparison) checkBill() {
	got, most := c.nodes.bill(), c.needed(c.nodes).withGuesses()
	if got.gets > most.gets {
		c.harm("bill", "the reads cost %.0f GETs, want at most %.0f", got.gets, most.gets)
	}
	if got.bytes > most.bytes {
		c.harm("bill", "the store sends %d MiB, want at most %d", got.bytes/mib, most.bytes/mib)
	}
}

// checkNoGuesses checks that confirmed reads start no prefetching.
func (c *comparison) checkNoGuesses() {
	if c.nodes.way != confirmed || c.teams[0].warms {
		return
	}
	wanted := map[string]time.Duration{} // when a client first asked for each key
	for _, one := range c.nodes.calls {
		if at, ok := wanted[one.object.Key]; !ok || one.began < at {
			wanted[one.object.Key] = one.began
		}
	}
	got := c.nodes.count(func(q request) bool {
		at, ok := wanted[q.key]
		isEarly := !ok || q.arrived < at
		return isEarly && q.method == http.MethodGet // probes are HEADs
	})
	if got > 0 {
		c.harm("guesses", "the store gets %d GETs before any client has asked for their keys, want none", got)
	}
}

// checkWaste checks the store's work for requests that were given up.
func (c *comparison) checkWaste() {
	got := c.nodes.with(wasted)
	worked := got + c.nodes.with(served)
	if most := c.straight.with(wasted) + few*c.world.nodes + int(wastedShare*float64(worked)); got > most {
		c.harm("waste", "the store works on %d requests that were given up, of %d, want at most %d", got, worked, most)
	}
}
