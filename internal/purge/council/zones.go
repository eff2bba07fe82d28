package council

import (
	"cmp"
	"slices"
)

// Voters are spread over the zones, so that the loss of one zone leaves a quorum. Nodes without a zone count
// as one zone.

// countVoters returns the number of voters in each zone, not counting the voters that should be replaced.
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

// apart spreads the voters over the zones. If a zone has at least two voters fewer than another zone, apart promotes a
// member in the emptier zone. The council then has one voter too many, so a later step (view.fewer) demotes a voter in
// the crowded zone.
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

// byCrowd orders members by the number of voters in their zone, lowest first, and then by the number at the end of
// their names.
func (v *view) byCrowd(a, b string) int {
	return cmp.Or(cmp.Compare(v.votersIn[v.zone(a)], v.votersIn[v.zone(b)]), byOrdinal(a, b))
}
