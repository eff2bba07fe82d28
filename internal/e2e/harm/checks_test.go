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
	shortestSpan  = 3 * time.Second
	healthyRate   = 0.9
	saturatedRate = 0.8
)

// comparison has the three runs of a world, and the harm that the checks have found in that of the default nodes.
type comparison struct {
	*world
	straight, fixed, nodes *outcome
	harms                  []string
	known                  []string // misses within the limits of limits_test.go
}

func (c *comparison) harm(check, format string, values ...any) {
	c.harms = append(c.harms, check+": "+fmt.Sprintf(format, values...))
}

func (c *comparison) checkAll() {
	for team := range c.teams {
		c.checkFailures(team)
		c.checkPoliteTeam(team)
	}
	for _, phase := range c.phases() {
		c.checkRates(phase)
	}
	c.checkBill()
	c.checkWaste()
}

func (t *team) writes() bool { return t.work(0, 0).method == http.MethodPut }

// checkFailures checks that no greater share of a team's attempts and calls fails than on the better of the other ways.
func (c *comparison) checkFailures(team int) {
	got, a, b := c.nodes.tally(team), c.straight.tally(team), c.fixed.tally(team)
	t := &c.teams[team]
	straight := share(a.failedAttempts, a.attempts)
	most := allowed(got.attempts, min(straight, share(b.failedAttempts, b.attempts)))
	if t.writes() && c.nodes.with(refused) > 0 { // a node cannot repeat an upload, so finding a limit costs attempts
		most += min(got.early, t.clients)
	}
	if got.failedAttempts > most {
		c.miss(c.mayBeKeptOut(team) && got.failedAttempts <= allowed(got.attempts, straight),
			"failures", "%d of %d attempts of the %s fail, want at most %d", got.failedAttempts, got.attempts, t.name, most)
	}
	straight = share(a.failedCalls, a.calls)
	most = allowed(got.calls, min(straight, share(b.failedCalls, b.calls)))
	if got.failedCalls > most {
		c.miss(c.mayBeKeptOut(team) && got.failedCalls <= allowed(got.calls, straight),
			"failures", "%d of %d calls of the %s fail after retries, want at most %d", got.failedCalls, got.calls, t.name, most)
	}
}

func share(part, whole int) float64 { return float64(part) / float64(max(1, whole)) }

// allowed returns how many of some tries may fail, if a share of them failed in another run. Both runs have noise.
func allowed(tries int, share float64) int {
	expected := share * float64(tries)
	return int(expected + deviations*math.Sqrt(2*expected) + max(few, rareFailures*float64(tries)))
}

// checkPoliteTeam checks that a team that gets no error straight gets none through the nodes.
func (c *comparison) checkPoliteTeam(team int) {
	t := &c.teams[team]
	wasLucky := c.store.oneIn100 != served && t.writes() // only a client can repeat an upload
	if c.straight.tally(team).failedAttempts > 0 || wasLucky {
		return
	}
	if got := c.nodes.tally(team).failedAttempts; got > 0 {
		c.miss(got <= c.knownErrors(), "errors", "the %s get %d errors, want none, as straight", t.name, got)
	}
}

// checkRates compares the successes a second with those of the way that has more.
func (c *comparison) checkRates(phase span) {
	if c.nodes.steady(phase).length() < shortestSpan {
		if isRecovery := phase.from > 0 && phase.from == c.store.collapse.to; isRecovery {
			c.harm("rate", "the store has earlier requests until %v, although its capacity returned at %v",
				c.nodes.steady(phase).from-settling, phase.from)
		}
		return
	}
	var better *outcome
	for _, o := range []*outcome{c.straight, c.fixed} {
		isMeasured := o.steady(phase).length() >= shortestSpan
		if isMeasured && (better == nil || o.rate(allTeams, phase) > better.rate(allTeams, phase)) {
			better = o
		}
	}
	if better == nil {
		return
	}
	c.checkRate(allTeams, "all clients", phase, better)
	for team := range c.teams {
		c.checkTeamRate(team, phase, better)
	}
}

// checkTeamRate checks that a team that has no failure on the better way keeps its own rate. At a saturated store one
// team gains what another loses, so there its straight rate counts, unless it has failures straight.
func (c *comparison) checkTeamRate(team int, phase span, better *outcome) {
	if c.straight.isSaturated(phase) && c.straight.tally(team).failedAttempts == 0 {
		better = c.straight
	}
	other := better.tally(team)
	isMeasured := better.steady(phase).length() >= shortestSpan
	if len(c.teams) > 1 && isMeasured && other.failedAttempts+other.waited == 0 {
		c.checkRate(team, "the "+c.teams[team].name, phase, better)
	}
}

func (c *comparison) checkRate(team int, who string, phase span, better *outcome) {
	factor := healthyRate
	if c.straight.isSaturated(phase) {
		factor = saturatedRate
	}
	got, other := c.nodes.rate(team, phase), better.rate(team, phase)
	edges := 2 / min(c.nodes.steady(phase).length(), better.steady(phase).length()).Seconds() // a call at each end
	if got < factor*other-edges {
		c.miss(c.competesForTinyStore() && got >= tinyStoreRate*other-edges,
			"rate", "%s have %.1f successes a second between %v and %v, want %.1f times the %.1f of %q",
			who, got, c.nodes.steady(phase).from.Round(time.Second), phase.to, factor, other, better.way)
	}
}

func (c *comparison) checkBill() {
	got, most := c.nodes.bill(), c.nodes.promised()
	if got.gets > most.gets {
		c.harm("bill", "the reads cost %.0f GETs, want at most %.0f", got.gets, most.gets)
	}
	if got.puts > most.puts {
		c.harm("bill", "the store gets %d PUTs, want at most the clients' %d", got.puts, most.puts)
	}
	if got.bytes > most.bytes {
		c.harm("bill", "the store sends %d MiB, want at most %d", got.bytes/mib, most.bytes/mib)
	}
}

// checkWaste checks the work for requests that were given up. It omits those that a node sent before it could notice a
// collapse.
func (c *comparison) checkWaste() {
	unaware := span{0, c.store.noticeable(c.store.collapse.from)}
	if c.store.collapse.to == 0 {
		unaware = span{}
	}
	got := c.nodes.count(func(q request) bool { return q.fate == wasted && !unaware.has(q.arrived) })
	worked := c.nodes.count(func(q request) bool { return (q.fate == wasted || q.fate == served) && !unaware.has(q.arrived) })
	if most := few*c.world.nodes + int(wastedShare*float64(worked)); got > most {
		c.harm("waste", "the store works on %d requests that were given up, of %d, want at most %d", got, worked, most)
	}
}
