// Package machine describes a state machine as a table of its transitions, and counts how often each is taken. Tests
// use the counts to show that the table has every transition that happens, and none that cannot happen.
package machine

import (
	"fmt"
	"maps"
	"slices"
	"sync"
)

// State is a row of a Diagram.
type State[S ~uint8] struct {
	Name string
	Next []S // the states that may follow
}

// Diagram has the states of one type, by their number. It must not change.
type Diagram[S ~uint8] struct {
	Name   string
	States []State[S]
}

// Move sets *state to next, and counts that transition unless counts is nil. Staying in a state is no transition.
func (d *Diagram[S]) Move(state *S, next S, counts *Counts) {
	if counts != nil && *state != next {
		counts.add(d.transition(*state, next))
	}
	*state = next
}

// List makes counts include all transitions of the diagram, also those that are never taken. counts may be nil.
func (d *Diagram[S]) List(counts *Counts) {
	if counts == nil {
		return
	}
	counts.mu.Lock()
	defer counts.mu.Unlock()
	for from, state := range d.States {
		for _, next := range state.Next {
			counts.listed[d.transition(S(from), next)] = true
		}
	}
}

func (d *Diagram[S]) transition(from, to S) Transition {
	return Transition{d.Name, d.States[from].Name, d.States[to].Name}
}

// Transition is a step from one state of a diagram to another.
type Transition struct{ Diagram, From, To string }

func (t Transition) String() string { return fmt.Sprintf("%s: %s → %s", t.Diagram, t.From, t.To) }

// Counts counts the transitions of any number of machines. Safe for concurrent use.
type Counts struct {
	mu     sync.Mutex
	listed map[Transition]bool
	taken  map[Transition]int
}

// NewCounts returns counts without a diagram.
func NewCounts() *Counts { return &Counts{listed: map[Transition]bool{}, taken: map[Transition]int{}} }

func (c *Counts) add(t Transition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.taken[t]++
}

// Taken returns how often each transition was taken. The listed ones that never were have 0.
func (c *Counts) Taken() map[Transition]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := maps.Clone(c.taken)
	for t := range c.listed {
		all[t] = c.taken[t]
	}
	return all
}

// Unlisted returns the transitions that were taken although no diagram has them, sorted.
func (c *Counts) Unlisted() (found []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for t := range c.taken {
		if !c.listed[t] {
			found = append(found, t.String())
		}
	}
	slices.Sort(found)
	return found
}
