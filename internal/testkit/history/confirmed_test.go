package history

import (
	"math/rand/v2"
	"slices"
	"testing"

	"rookery/internal/testkit"
)

func TestOnlyConfirmedReadsMustSeeAnUnreportedChange(t *testing.T) {
	for isConfirmed, want := range map[bool]int{false: 0, true: 1} {
		var s story
		s.change(catKey)
		s.change(catKey)
		s.Get(Get{Key: catKey, Version: 1, IsConfirmed: isConfirmed, Invoked: s.Now(), Completed: s.Now()})
		v, err := s.Check()
		testkit.Must(t, err)
		if len(v.Violations) != want {
			t.Errorf("confirmed: %t: got the violations %v, want %d", isConfirmed, v.Violations, want)
		}
	}
}

// operation is a change or a read of one object. Its value is the version, or 0 for no object.
type operation struct {
	isChange           bool
	value              int
	invoked, completed Moment
}

// isLinearisable tries every order of the operations that keeps their order in time.
func isLinearisable(rest []operation, value int) bool {
	for i, o := range rest {
		hasPredecessor := slices.ContainsFunc(rest, func(other operation) bool { return other.completed < o.invoked })
		isPossible := o.isChange || o.value == value
		if !hasPredecessor && isPossible && isLinearisable(slices.Delete(slices.Clone(rest), i, i+1), o.value) {
			return true
		}
	}
	return len(rest) == 0
}

// overlapping returns the history of one writer and three readers. A read returns one of the last two values.
func overlapping(r *rand.Rand) (*Recorder, []operation) {
	rec, values := new(Recorder), []int{0, 0}
	var all []operation
	var running [4]*operation // the first is the writer's
	for step := 0; step < 24 || running != [4]*operation{}; step++ {
		client := r.IntN(len(running))
		o := running[client]
		if o == nil && step < 24 {
			running[client] = &operation{isChange: client == 0, invoked: rec.Now()}
			if client == 0 {
				running[0].value = (len(values) - 1) * min(1, r.IntN(3))
				values = append(values, running[0].value)
			}
		}
		if o == nil {
			continue
		}
		o.completed, running[client] = rec.Now(), nil
		if o.isChange {
			rec.Overwrite(Overwrite{Key: catKey, Version: len(values) - 2, Deleted: o.value == 0, Invoked: o.invoked, Completed: o.completed})
		} else {
			o.value = values[len(values)-1-r.IntN(4)/3]
			rec.Get(Get{Key: catKey, Version: o.value, IsConfirmed: true, Invoked: o.invoked, Completed: o.completed})
		}
		all = append(all, *o)
	}
	return rec, all
}

func TestConfirmedReadsPassIfAndOnlyIfTheyAreLinearisable(t *testing.T) {
	const histories = 5000
	var legal int
	for seed := range uint64(histories) {
		rec, all := overlapping(rand.New(rand.NewPCG(seed, 0)))
		v, err := rec.Check()
		testkit.Must(t, err)
		want := isLinearisable(all, 0)
		if got := len(v.Violations) == 0; got != want {
			t.Fatalf("seed %d: got the violations %v for %+v, want linearisable: %t", seed, v.Violations, all, want)
		}
		if want {
			legal++
		}
	}
	if legal < histories/10 || legal > histories*9/10 {
		t.Errorf("%d of %d histories are linearisable, want at least a tenth of each kind", legal, histories)
	}
}
