package council

import (
	"cmp"
	"slices"

	"github.com/hashicorp/raft"
)

// This file plans which members vote.

func (v *view) voters() (ids []string) {
	for _, m := range v.members {
		if m.Suffrage == raft.Voter {
			ids = append(ids, string(m.ID))
		}
	}
	return ids
}

// candidates returns the members that could be promoted to voter now. It leaves out a member whose promotion has
// recently failed, which happens if the member's log is behind or its disk is failing.
func (v *view) candidates() (ids []string) {
	for _, m := range v.members {
		id := string(m.ID)
		ago, hasFailed := v.late[id]
		if m.Suffrage != raft.Voter && v.here(id) && !v.isInDoubt(id) &&
			(!hasFailed || ago >= 10*v.o.Heartbeat) {
			ids = append(ids, id)
		}
	}
	return ids
}

// resigns reports whether a member is draining or must not vote. Such a member gives up its vote even if no other
// member can take it.
func (v *view) resigns(id string) bool {
	n := v.nodes[nameOf(id)]
	return n.RaftID == id && (n.Draining || n.NoVote)
}

// leaves reports whether a voter is going away, and so does not count towards the target number of voters.
func (v *view) leaves(id string) bool {
	return v.resigns(id) || v.superseded(id) || v.gone[id] > v.o.ForgetAfter
}

// isSilent reports whether a member has not responded to raft for too long.
func (v *view) isSilent(id string) bool { return v.silent[id].lasts > v.o.ReplaceAfter }

// spent reports whether a voter should be replaced, because it is leaving, silent or lagging.
func (v *view) spent(id string) bool { return v.leaves(id) || v.isSilent(id) || v.lagging[id] }

// isInDoubt reports whether a member cannot be relied on as a voter, because it is due for replacement or may have just
// failed.
func (v *view) isInDoubt(id string) bool {
	return v.spent(id) || v.silent[id].isUnproven || v.silent[id].lasts > v.o.Heartbeat
}

// votersWithout counts the voters, leaving out each voter for which the function except returns true.
func (v *view) votersWithout(except func(id string) bool) int {
	return len(slices.DeleteFunc(v.voters(), except))
}

// targetVoters returns how many voters there should be: one, three or five. A failure does not lower the target,
// because a failed voter still counts towards the current target. The target rises only if there are enough healthy
// members. Otherwise the larger quorum would depend on failed members, and one more failure could leave the council
// without a quorum.
func (v *view) targetVoters() int {
	candidates := len(v.candidates())
	healthy, staying := v.votersWithout(v.isInDoubt)+candidates, v.votersWithout(v.leaves)+candidates
	switch count := min(staying, max(healthy, len(v.voters()))); {
	case count >= 5:
		return 5
	case count >= 3:
		return 3
	}
	return 1
}

// firstVoters promotes a member if fewer than three voters are healthy. The method plan tries this step before it adds
// further members. Adding all nodes of a large cluster takes long, and the cluster would otherwise have too few voters
// during that time.
func (v *view) firstVoters() memberChange {
	if v.votersWithout(v.spent) >= 3 {
		return memberChange{}
	}
	return v.more()
}

// more plans to promote a member to voter if too few voters are healthy. It replaces one voter at a time: after a
// promotion, the replaced voter must be demoted before the next promotion.
func (v *view) more() memberChange {
	next, target := v.candidates(), v.targetVoters()
	if len(next) == 0 || v.votersWithout(v.spent) >= target || len(v.voters()) > target {
		return memberChange{}
	}
	// Prefer members whose promotion failed earlier, so that the number of voters does not stay even.
	return memberChange{promote, slices.MinFunc(next, func(a, b string) int {
		return cmp.Or(cmp.Compare(v.late[b], v.late[a]), v.byCrowd(a, b))
	})}
}

// fewer plans to demote a voter if there are too many voters, or if a voter is draining or must not vote.
func (v *view) fewer() memberChange {
	voters := v.voters()
	isSole := len(voters) == 1
	if len(voters) <= v.targetVoters() {
		voters = slices.DeleteFunc(voters, func(id string) bool { return !v.resigns(id) })
	}
	if isSole || len(voters) == 0 {
		return memberChange{}
	}
	last := slices.MaxFunc(voters, func(a, b string) int {
		return cmp.Or(cmp.Compare(v.unfitness(a), v.unfitness(b)), v.byCrowd(a, b))
	})
	if last == v.self {
		return memberChange{transfer, last}
	}
	return memberChange{demote, last}
}

// unfitness returns how urgently a voter should be demoted; a higher value is more urgent. To break a tie, the method
// fewer demotes a voter in the zone with the most voters, and then the voter with the highest number in its name.
func (v *view) unfitness(id string) int {
	switch {
	case v.leaves(id) && v.isSilent(id), v.superseded(id):
		return 3
	case v.isSilent(id):
		return 2
	case v.spent(id):
		return 1
	}
	return 0
}
