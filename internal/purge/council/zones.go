package council

import (
	"cmp"
	"slices"
)

// Voters are spread over the zones, so that the loss of one zone leaves a quorum. Nodes without a zone count
// as one zone.

// countVoters returns how many voters each zone has, without those that should be replaced.
func (v *view) countVoters() map[string]int {
	count := make(map[string]int)
	for _, id := range v.voters() {
		if !v.spent(id) {
			count[v.zone(id)]++
		}
	}
	return count
}

func (v *view) zone(id string) string { return v.nodes[nameOf(id)].Zone }

// apart promotes a member of a zone that has at least two voters less than another zone. Afterwards there is
// a voter too many, and fewer demotes one of the other zone.
func (v *view) apart() memberChange {
	most := 0
	for _, voters := range v.votersIn {
		most = max(most, voters)
	}
	next := slices.DeleteFunc(v.candidates(), func(id string) bool { return v.votersIn[v.zone(id)]+1 >= most })
	if len(next) == 0 {
		return memberChange{}
	}
	return memberChange{promote, slices.MinFunc(next, v.byCrowd)}
}

// byCrowd compares members: those with fewer voters in their zone come first, then those with the lower
// number.
func (v *view) byCrowd(a, b string) int {
	return cmp.Or(cmp.Compare(v.votersIn[v.zone(a)], v.votersIn[v.zone(b)]), byOrdinal(a, b))
}
