package eviction

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortByEqualsAStableSort(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var all []*modelSegment
	for round := range 500 {
		all = append(all, new(modelSegment))
		all[r.IntN(len(all))].use.Wrote(r.Int64N(50))
		got := slices.DeleteFunc(slices.Clone(all), func(*modelSegment) bool { return r.IntN(20) == 0 })
		want := slices.Clone(got)
		slices.SortStableFunc(want, func(a, b *modelSegment) int { return cmp.Compare(a.use.since(), b.use.since()) })
		sortBy(got, (*Segment).since)
		if !slices.Equal(got, want) {
			t.Fatalf("round %d: got another order than that of a stable sort", round)
		}
	}
	sortBy(slices.Clone(all), (*Segment).since)
	all[7].use.Wrote(99)
	if _, moved := splitMoved(all, (*Segment).since); len(moved) != 1 {
		t.Errorf("after one change, %d segments are sorted again, want 1", len(moved))
	}
}
