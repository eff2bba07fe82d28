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

// All children below are slow. One that is closed costs the owner a copy, and one that is not may hold back others.
func TestOnlyAChildThatIsSlowByItselfIsClosedWhenItAsksAgain(t *testing.T) {
	const frame = 256 << 10
	for name, c := range map[string]struct {
		// The children's positions in their two reports. A sibling without any sends no reports.
		child, sibling []int64
		siblingFrom    int64
		wantClosed     bool
	}{
		"a fast sibling":                  {child: []int64{mib, 2 * mib}, sibling: []int64{20 * mib, 40 * mib}, wantClosed: true},
		"a sibling that is held back":     {child: []int64{mib, 2 * mib}, sibling: []int64{4 * mib, 5 * mib}, wantClosed: true},
		"a parent with little memory":     {child: []int64{frame, 2 * frame}, sibling: []int64{mib, mib + frame}, wantClosed: true},
		"the sibling is the slow one":     {child: []int64{4 * mib, 5 * mib}, sibling: []int64{mib, 2 * mib}},
		"a parent that has vanished":      {child: []int64{mib, mib}, sibling: []int64{mib + frame, mib + frame}},
		"a parent that sends slowly":      {child: []int64{mib, 2 * mib}, sibling: []int64{2 * mib, 3 * mib}},
		"no report of a sibling":          {child: []int64{mib, mib}},
		"a sibling that has got no bytes": {child: []int64{mib, mib}, sibling: []int64{8 * mib, 8 * mib}, siblingFrom: 8 * mib},
	} {
		in, now := new(tree), time.Unix(1e9, 0)
		place := func(node, left string, from int64) *member {
			request := object.TreeRequest{Keeps: true, Left: left}
			m, _ := in.place(&applicant{span: span{from, whole.to}, node: node, at: now, TreeRequest: request})
			return m
		}
		place("parent", "", 0)
		other := place("other", "", 0)
		other.isLoaded = true // so that both children get the same parent
		place("child", "", 0)
		place("sibling", "", c.siblingFrom)
		for second, reached := range c.child {
			now = now.Add(time.Second)
			in.shouldLeave(&report{node: "other", reached: int64(second+1) * 30 * mib, at: now})
			if c.sibling != nil {
				in.shouldLeave(&report{node: "sibling", reached: c.sibling[second], at: now, isStarved: true})
			}
			in.shouldLeave(&report{node: "child", reached: reached, at: now, isStarved: true})
		}
		place("sibling", "parent", 50*mib) // its lead counts even if it leaves first
		if m := place("child", "parent", c.child[1]); m.isClosed != c.wantClosed || (m.parent == nil) != c.wantClosed {
			t.Errorf("%s: the child is closed (%t) and reads from %s; want closed and at the owner: %t",
				name, m.isClosed, parentOf(m), c.wantClosed)
		}
	}
}
