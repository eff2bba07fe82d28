package trees

import (
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
)

// receiver describes a node that reads the whole extent.
type receiver struct {
	node, zone string
	rates      []int64 // MiB in each second
	isSated    bool    // it waits for its readers
}

// leavers places the nodes, lets them report each second, and returns those that are told to leave.
func leavers(isOwnerAhead bool, all ...receiver) (left []string) {
	in, now, reached := new(tree), time.Unix(1e9, 0), map[string]int64{}
	for _, r := range all {
		in.place(&applicant{span: whole, node: r.node, at: now, TreeRequest: object.TreeRequest{Keeps: true, Zone: r.zone}})
	}
	for second := range all[0].rates {
		now = now.Add(time.Second)
		for _, r := range all {
			reached[r.node] += r.rates[second] * mib
			said := &report{node: r.node, reached: reached[r.node], at: now, isStarved: !r.isSated, isOwnerAhead: isOwnerAhead}
			if !slices.Contains(left, r.node) && in.shouldLeave(said) {
				left = append(left, r.node)
			}
		}
	}
	return left
}

func TestWhoLeavesItsParent(t *testing.T) {
	slow, fast := []int64{1, 1, 1}, []int64{20, 20, 20}
	// The owner sends to the first two nodes, and the first one to the next two.
	trio := func(parent, other, child []int64) []receiver {
		return []receiver{{node: "parent", rates: parent}, {node: "other", rates: other}, {node: "child", rates: child}}
	}
	inZone := func(rates []int64) []receiver {
		return []receiver{{"parent", "z", rates, false}, {"child", "z", rates, false}, {"sibling", "z", rates, false}}
	}
	sated := func(index int) []receiver {
		all := trio(slow, fast, slow)
		all[index].isSated = true
		return all
	}
	for name, c := range map[string]struct {
		all        []receiver
		waitsForS3 bool
		want       []string
	}{
		"a slow parent":                    {all: trio(slow, fast, slow), want: []string{"child"}},
		"a parent that becomes slow":       {all: trio([]int64{10, 1, 1}, fast, []int64{10, 1, 1}), want: []string{"child"}},
		"a parent that pauses once":        {all: trio([]int64{20, 0, 20}, fast, []int64{20, 0, 20})},
		"a parent that is a little slower": {all: trio([]int64{4, 4, 4}, fast, []int64{4, 4, 4})},
		"a slow child":                     {all: trio(fast, fast, slow)},
		"two slow children": {
			all: append(trio(fast, fast, slow), receiver{node: "sibling", rates: slow}), want: []string{"child", "sibling"},
		},
		"all are slow":                     {all: trio(slow, slow, slow)},
		"another node catches up":          {all: trio([]int64{30, 1, 1}, []int64{1, 15, 15}, []int64{30, 1, 1})},
		"the parent waits for its readers": {all: sated(0)},
		"the child waits for its readers":  {all: sated(2)},
		"the only branch is slow":          {all: inZone(slow), want: []string{"child"}},
		"the only branch is fast":          {all: inZone(fast)},
		"the only branch waits for S3":     {all: inZone(slow), waitsForS3: true},
	} {
		if got := leavers(!c.waitsForS3, c.all...); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v leave, want %v", name, got, c.want)
		}
	}
}

func TestASlowMemberThatAsksAgainHoldsBackNobody(t *testing.T) {
	for isParentStarved, wantClosed := range map[bool]bool{false: true, true: false} {
		in, now := new(tree), time.Unix(1e9, 0)
		place := func(node, left string) *member {
			m, _ := in.place(&applicant{span: whole, node: node, at: now, TreeRequest: object.TreeRequest{Keeps: true, Left: left}})
			return m
		}
		for _, node := range []string{"parent", "other", "child"} {
			place(node, "")
		}
		for second := range int64(slowAfter) {
			now = now.Add(time.Second)
			in.shouldLeave(&report{node: "other", reached: (second + 1) * 20 * mib, at: now})
			in.shouldLeave(&report{node: "parent", reached: (second + 1) * mib, at: now, isStarved: isParentStarved})
			in.shouldLeave(&report{node: "child", reached: (second + 1) * mib, at: now, isStarved: true})
		}
		if m := place("child", "parent"); m.isClosed != wantClosed || (m.parent == nil) != wantClosed {
			t.Errorf("below a parent that is starved (%t), the child is closed (%t) and has the parent %v; want closed: %t",
				isParentStarved, m.isClosed, m.parent, wantClosed)
		}
	}
}
