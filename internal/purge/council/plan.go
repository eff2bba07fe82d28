package council

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// view is the leader's input for planning changes of members.
type view struct {
	self       string // the leader's raft id
	council    [16]byte
	members    []raft.Server
	nodes      map[string]Member        // the Directory, by name
	gone       map[string]time.Duration // how long each member has been missing from gossip
	silent     map[string]silence
	lagging    map[string]bool          // the members that are refused leases because they lag
	faster     []string                 // the voters that should take over from a slow leader
	late       map[string]time.Duration // how long ago each member's promotion to voter failed
	stopLeases func(id string) bool     // stops granting leases to a member; returns false if it may still hold a lease
	largest    time.Duration            // the longest lease length that was ever granted
	o          *Options
	votersIn   map[string]int // the number of voters in each zone; set by plan
}

// verb is a kind of change to the members.
type verb byte

const (
	nothing verb = iota
	add          // add a node as a non-voter
	promote
	demote
	remove
	transfer // transfer the leadership to a voter that raft chooses
	relieve  // transfer the leadership to the voter in memberChange.id
)

type memberChange struct {
	verb verb
	id   string
}

// plan returns the next change that brings the members and voters closer to the desired set. It returns a single
// change, because raft accepts only one change at a time.
func (v *view) plan() memberChange {
	v.votersIn = v.countVoters()
	for _, next := range []func() memberChange{
		v.slowLeader, v.unreachableLeader, v.firstVoters, v.newcomers, v.lostDisks,
		v.more, v.fewer, v.apart, v.forgotten,
	} {
		if s := next(); s.verb != nothing {
			return s
		}
	}
	return memberChange{}
}

// slowLeader transfers the leadership to a faster voter if the leader's disk delays every commit. It does so only if
// the faster voters form a quorum without the leader. Otherwise the election would take long and gain nothing.
func (v *view) slowLeader() memberChange {
	if i := slices.IndexFunc(v.faster, func(id string) bool { return !v.spent(id) }); i >= 0 &&
		2*len(v.faster) > len(v.voters()) {
		return memberChange{relieve, v.faster[i]}
	}
	return memberChange{}
}

// unreachableLeader transfers the leadership if most members respond to raft but their lease requests do not arrive.
// That happens when incoming connections to the leader are blocked. Raft does not notice such a fault, because its
// replication uses only connections that the leader opens.
func (v *view) unreachableLeader() memberChange {
	var responding, cutOff []string
	for id, silence := range v.silent {
		if !v.here(id) || silence.lasts > v.o.Heartbeat {
			continue
		}
		if responding = append(responding, id); silence.unasked > max(v.largest, 3*v.o.Heartbeat) {
			cutOff = append(cutOff, id)
		}
	}
	voters := slices.DeleteFunc(v.voters(), func(id string) bool { return !slices.Contains(cutOff, id) || v.spent(id) })
	if len(voters) == 0 || len(cutOff) < 2 || 2*len(cutOff) <= len(responding) {
		return memberChange{}
	}
	return memberChange{relieve, slices.MinFunc(voters, byOrdinal)}
}

// newcomers plans to add a node to raft's members if the node has accepted an invitation to this council but is not a
// member yet. Such a node may also be a former member that has returned with a new disk. Nodes that may vote are added
// first.
func (v *view) newcomers() memberChange {
	var voting, others []string
	for name, n := range v.nodes {
		switch {
		case n.Council != v.council || !n.isPresent() || nameOf(n.RaftID) != name || memberOf(v.members, n.RaftID):
		case n.NoVote:
			others = append(others, n.RaftID)
		default:
			voting = append(voting, n.RaftID)
		}
	}
	switch {
	case len(voting) > 0:
		return memberChange{add, slices.MinFunc(voting, v.byCrowd)}
	case len(others) > 0:
		return memberChange{add, slices.MinFunc(others, byOrdinal)}
	}
	return memberChange{}
}

// lostDisks plans the removal of a member whose node has returned with another disk. The member is demoted at once, and
// removed once it can no longer hold a lease.
func (v *view) lostDisks() memberChange {
	for _, m := range v.members {
		id := string(m.ID)
		if !v.superseded(id) {
			continue
		}
		if m.Suffrage == raft.Voter && len(v.voters()) > 1 {
			return memberChange{demote, id}
		}
		if m.Suffrage != raft.Voter && v.stopLeases(id) {
			return memberChange{remove, id}
		}
	}
	return memberChange{}
}

// superseded reports whether a member's node has rejoined as another member.
func (v *view) superseded(id string) bool {
	n, ok := v.nodes[nameOf(id)]
	return ok && !n.Failed && n.RaftID != "" && n.RaftID != id && memberOf(v.members, n.RaftID)
}

// here reports whether a member is alive and not draining.
func (v *view) here(id string) bool {
	n, ok := v.nodes[nameOf(id)]
	return ok && n.RaftID == id && n.Council == v.council && !n.Failed && !n.Draining
}

// forgotten plans the removal of a member that has been gone for longer than ForgetAfter.
func (v *view) forgotten() memberChange {
	for _, m := range v.members {
		id := string(m.ID)
		if id == v.self || v.gone[id] <= v.o.ForgetAfter {
			continue
		}
		if m.Suffrage == raft.Voter {
			continue // a voter must be demoted before it is removed
		}
		if v.stopLeases(id) {
			return memberChange{remove, id}
		}
	}
	return memberChange{}
}

// byOrdinal compares raft ids by the number at the end of their node names, then by
// name.
func byOrdinal(a, b string) int {
	a, b = nameOf(a), nameOf(b)
	return cmp.Or(cmp.Compare(ordinal(a), ordinal(b)), strings.Compare(a, b))
}

// ordinal returns the number at the end of a name, such as that of a StatefulSet pod. For a name without a number it
// returns a large value, so that the name sorts last.
func ordinal(name string) int {
	n, err := strconv.Atoi(name[len(strings.TrimRight(name, "0123456789")):])
	if err != nil {
		return 1 << 30
	}
	return n
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
