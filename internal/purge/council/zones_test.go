package council

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestVotersAreSpreadOverZones makes the planned changes of members until there are none. A zone has at most
// one voter more than another one with as many nodes.
func TestVotersAreSpreadOverZones(t *testing.T) {
	for _, c := range []struct {
		nodes  []int // in each zone
		voters []int // nodes that vote at first; each zone's nodes follow those of the one before
		want   []int // voters in each zone
	}{
		{nodes: []int{1, 1, 1}, voters: []int{0}, want: []int{1, 1, 1}},
		{nodes: []int{3, 3, 3}, voters: []int{0}, want: []int{2, 2, 1}},
		{nodes: []int{3, 3, 3}, voters: []int{0, 1, 2, 3, 4}, want: []int{2, 2, 1}},
		{nodes: []int{2, 1, 1}, voters: []int{0, 1, 2}, want: []int{1, 1, 1}},
		{nodes: []int{4, 1}, voters: []int{0, 1, 2, 3, 4}, want: []int{4, 1}},
		{nodes: []int{9}, voters: []int{0, 1, 2, 3, 4}, want: []int{5}},
	} {
		v := &view{
			council: [16]byte{7}, nodes: map[string]Member{}, stopLeases: func(string) bool { return true },
			o: &Options{Heartbeat: time.Second, ReplaceAfter: time.Minute, ForgetAfter: time.Hour},
		}
		for zone, count := range c.nodes {
			for range count {
				i := len(v.members)
				n := Member{Name: fmt.Sprintf("n-%d", i), Zone: fmt.Sprint(zone), Council: v.council}
				n.RaftID = RaftID(n.Name, [16]byte{1})
				v.nodes[n.Name] = n
				v.members = append(v.members, raft.Server{ID: raft.ServerID(n.RaftID), Suffrage: raft.Nonvoter})
				if slices.Contains(c.voters, i) {
					v.members[i].Suffrage = raft.Voter
				}
			}
		}
		v.self = string(v.members[0].ID)
		changes := 0
		for next := v.plan(); next.verb != nothing; next = v.plan() {
			if changes++; changes > 20 {
				t.Fatalf("%v: the changes do not end", c)
			}
			v.make(next)
		}
		got := map[string]int{}
		for _, id := range v.voters() {
			got[v.zone(id)]++
		}
		counts := slices.Sorted(maps.Values(got))
		slices.Reverse(counts)
		if !slices.Equal(counts, c.want) {
			t.Errorf("%v: %v", c, got)
		}
	}
}

// make makes a planned change.
func (v *view) make(next memberChange) {
	at := slices.IndexFunc(v.members, func(m raft.Server) bool { return string(m.ID) == next.id })
	switch next.verb {
	case add:
		v.members = append(v.members, raft.Server{ID: raft.ServerID(next.id), Suffrage: raft.Nonvoter})
	case promote:
		v.members[at].Suffrage = raft.Voter
	case demote:
		v.members[at].Suffrage = raft.Nonvoter
	case transfer:
		voters := v.voters()
		v.self = voters[(slices.Index(voters, next.id)+1)%len(voters)]
	}
}
