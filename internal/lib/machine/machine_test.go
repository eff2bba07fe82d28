package machine

import (
	"maps"
	"slices"
	"testing"
)

type door uint8

const (
	open door = iota
	shut
	locked
)

var doors = Diagram[door]{Name: "door", States: []State[door]{
	open:   {"open", []door{shut}},
	shut:   {"shut", []door{open, locked}},
	locked: {"locked", nil},
}}

func TestCountsShowUnlistedAndUntakenTransitions(t *testing.T) {
	counts, state := NewCounts(), open
	doors.List(counts)
	for _, next := range []door{shut, shut, open, shut, open, locked} {
		if doors.Move(&state, next, counts); state != next {
			t.Fatalf("got state %d, want %d", state, next)
		}
	}
	want := map[Transition]int{
		{"door", "open", "shut"}: 2, {"door", "shut", "open"}: 2,
		{"door", "shut", "locked"}: 0, {"door", "open", "locked"}: 1,
	}
	if got := counts.Taken(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := counts.Unlisted(), []string{"door: open → locked"}; !slices.Equal(got, want) {
		t.Errorf("got %q as unlisted, want %q", got, want)
	}
}

func TestAMachineNeedsNoCounts(t *testing.T) {
	state := open
	doors.List(nil)
	if doors.Move(&state, shut, nil); state != shut {
		t.Errorf("got state %d, want %d", state, shut)
	}
}
