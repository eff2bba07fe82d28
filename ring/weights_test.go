package ring

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
)

func weighted(weights ...float64) []Member {
	members := make([]Member, len(weights))
	for i, name := range names(len(weights)) {
		members[i] = Member{Name: name, Weight: weights[i]}
	}
	return members
}

func (s *Snapshot) ownerOf(partition int) string { return s.table[partition*s.candidates] }

func TestEqualWeightsGiveTheRingWithoutWeights(t *testing.T) {
	for _, count := range []int{1, 3, 7, 40} {
		want := Build(names(count))
		for _, weight := range []float64{0.001, 0.3, 8, 1e6} {
			members := append(weighted(slices.Repeat([]float64{weight}, count)...), Member{Name: "owns nothing"})
			if got := BuildWeighted(members); !slices.Equal(got.table, want.table) || got.Digest() != Digest(want.names) {
				t.Errorf("%d members of weight %g have other owners or another digest than without weights", count, weight)
			}
		}
	}
}

func TestSharesFollowTheWeights(t *testing.T) {
	for _, weights := range [][]float64{{1, 1, 8}, {1, 2}, {0.5, 0.5, 1, 1, 4, 4, 16}, {1, 100, 100}} {
		s := BuildWeighted(weighted(weights...))
		owned := map[string]float64{}
		for p := range partitions {
			owned[s.ownerOf(p)] += 1.0 / partitions
		}
		for _, name := range s.Members() {
			if got, want := owned[name], s.Share(name); got > want*load+0.001 || math.Abs(got-want) > 0.1*want+0.01 {
				t.Errorf("weights %v: %s owns %.3f, want about %.3f", weights, name, got, want)
			}
		}
	}
}

func TestUnequalWeightsEnterTheDigest(t *testing.T) {
	digest := func(weights ...float64) uint64 { return BuildWeighted(weighted(weights...)).Digest() }
	all := []uint64{digest(1, 1, 1), digest(1, 1, 2), digest(1, 2, 1), digest(1, 1, 3)}
	if len(slices.Compact(slices.Sorted(slices.Values(all)))) != len(all) {
		t.Errorf("got the digests %x, want four different ones", all)
	}
	if digest(1, 1, 2) != digest(4, 4, 8) {
		t.Error("the same shares have different digests, want one")
	}
}

func TestAChangeOfOneMemberMovesOnlyItsPartitions(t *testing.T) {
	before := BuildWeighted(weighted(1, 1, 8, 8))
	changed := before.Members()[0]
	for _, weight := range []float64{0, 0.5, 4, 20} {
		after, moved := BuildWeighted(weighted(weight, 1, 8, 8)), 0
		for p := range partitions {
			if from, to := before.ownerOf(p), after.ownerOf(p); from != to && from != changed && to != changed {
				moved++
			}
		}
		if moved > partitions/100 { // the bound on the load may move a few
			t.Errorf("with the weight %g, %d partitions move between other members, want hardly any", weight, moved)
		}
	}
}

func TestPredecessorsHaveTheOwnerFromBeforeTheGrowth(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		from, to     int
		old, between time.Duration // the age of the first members, and the time between two new ones
	}{
		{3, 9, time.Hour, 0},
		{3, 9, time.Minute, 5 * time.Second},
		{3, 30, 1000 * time.Hour, time.Minute},
		{3, 9, 3 * time.Second, 0},
		{1, 9, time.Second, 0},
	} {
		members := weighted(slices.Repeat([]float64{1}, c.to)...)
		for i := range members {
			since := now.Add(-time.Duration(c.to-i) * c.between)
			if i < c.from {
				since = now.Add(-c.old).Add(time.Duration(i) * time.Second)
			}
			members[i].Since = since.Unix()
		}
		before, after := BuildWeighted(members[:c.from]), BuildWeighted(members)
		const keys = 2000
		lost := 0
		for i := range keys {
			key := object.Key{Bucket: "b", Name: fmt.Sprint(i)}
			asked := after.Predecessors(key, 0, now.Add(-24*time.Hour))
			if former := before.Owners(key, 0)[0]; former != after.Owners(key, 0)[0] &&
				!slices.Contains(asked[:min(len(asked), 3)], former) {
				lost++
			}
			if late := after.Predecessors(key, 0, now); late != nil {
				t.Fatalf("%+v: got the predecessors %v after the last change, want none", c, late)
			}
		}
		if lost > keys/100 {
			t.Errorf("%+v: the first three predecessors lack the former owner of %d of %d keys, want at most 1 %%", c, lost, keys)
		}
	}
}
