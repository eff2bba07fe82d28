package cluster

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// outcome is the result of an attempt to contact a node or look up a name.
type outcome uint8

const (
	untried outcome = iota
	reached
	failed
)

// keepOutcomes is how long an outcome is kept if its address or name is not tried again.
const keepOutcomes = time.Hour

// attempt is the state of one address or name.
type attempt struct {
	isPending bool    // an attempt runs or waits for its turn
	last      outcome // of the latest attempt that has ended
	ended     time.Time
}

// attempts records the joiner's attempts by address or name, so that it makes only one at a time for each, and logs
// only changes. The zero value is empty. Safe for concurrent use.
type attempts struct {
	mu       sync.Mutex
	byTarget map[string]attempt
}

func (a *attempts) get(target string) attempt {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.byTarget[target]
}

// begin returns false if an attempt is pending already. Otherwise the caller must call end.
func (a *attempts) begin(target string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	state := a.byTarget[target]
	if state.isPending {
		return false
	}
	if a.byTarget == nil {
		a.byTarget = map[string]attempt{}
	}
	state.isPending = true
	a.byTarget[target] = state
	return true
}

// end records an outcome and returns the level at which to log it. A repeated outcome is logged at debug level.
func (a *attempts) end(target string, o outcome) slog.Level {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.byTarget[target].last
	a.byTarget[target] = attempt{last: o, ended: time.Now()}
	switch o {
	case before, untried:
		return slog.LevelDebug
	case failed:
		return slog.LevelWarn
	default:
		return slog.LevelInfo
	}
}

// prune removes old outcomes, and those of live members, whose next failure is then a new one.
func (a *attempts) prune(present []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.byTarget, func(target string, state attempt) bool {
		return !state.isPending && (time.Since(state.ended) > keepOutcomes || slices.Contains(present, target))
	})
}
