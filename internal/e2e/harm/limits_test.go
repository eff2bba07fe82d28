package harm

import "fmt"

// This file has the worlds in which nodes are known to miss a check. docs/reference/limits.md explains each under
// "Overload". They have a lower bar in its place, and a run that needs it says so.

const (
	// tinyStore is the most requests at once of a store whose places nodes cannot share well.
	tinyStore = 4
	// tinyStoreRate is the bar of nodes that compete for a tiny store, and all pause after its refusals.
	tinyStoreRate = 0.7
)

func (w *world) hasTinyStore() bool { return w.store.atOnce > 0 && w.store.atOnce <= tinyStore }

func (w *world) isSecondTeam(team int) bool { return team > 0 && team == len(w.teams)-1 }

// competesForTinyStore reports whether tinyStoreRate applies.
func (w *world) competesForTinyStore() bool { return w.hasTinyStore() && w.nodes > 1 }

// mayBeKeptOut reports whether a busy prefix or other nodes may keep a team's requests out of the store, as other
// clients do straight. The team's failures are then compared with its straight ones alone.
func (w *world) mayBeKeptOut(team int) bool {
	return w.hasTinyStore() && (w.isSecondTeam(team) || w.nodes > 1)
}

// knownErrors returns how many errors a polite team may get, because another node's optional work has filled the store.
func (w *world) knownErrors() int {
	if w.competesForTinyStore() && w.hasOptionalWork {
		return few
	}
	return 0
}

// miss records that a check is missed. That is harm, unless the result is within a known limit.
func (c *comparison) miss(isKnown bool, check, format string, values ...any) {
	if !isKnown {
		c.harm(check, format, values...)
		return
	}
	c.known = append(c.known, check+": "+fmt.Sprintf(format, values...))
}
