package councilmember

import (
	"context"
	"slices"
	"time"

	"rookery/cluster"
	"rookery/internal/lib/pause"
	"rookery/internal/run/status"
)

const (
	// watchInterval is how often the council is compared with gossip's list.
	watchInterval = 500 * time.Millisecond
	// exchangeInterval is how often a node without a leader exchanges its list of members with others. Voters that
	// have returned with empty disks may not know of the council otherwise.
	exchangeInterval = 5 * time.Second
	// lostQuorumLogInterval is how often a lost quorum is logged.
	lostQuorumLogInterval = time.Minute
)

// watch drops removed members from gossip's list, and reacts to a missing leader, until ctx ends.
func (m *Member) watch(ctx context.Context) {
	var logged time.Time
	exchanged := time.Now()
	for pause.For(ctx, watchInterval) == nil {
		m.dropRemovedMembers()
		if time.Since(exchanged) >= exchangeInterval && m.lacksLeader() {
			m.options.Gossip.Exchange()
			exchanged = time.Now()
		}
		if time.Since(logged) >= lostQuorumLogInterval && m.logLostQuorum() {
			logged = time.Now()
		}
	}
}

// dropRemovedMembers removes the failed nodes that are no members of the council from gossip's list, on which all views
// are based. Each node does so by itself, since each has the council's log. Without a lease its copy may be outdated.
func (m *Member) dropRemovedMembers() {
	all, _ := m.members.All()
	isFailed := func(node cluster.Member) bool { return node.State == cluster.Failed }
	if !slices.ContainsFunc(all, isFailed) || !m.leased() {
		return
	}
	members := m.Status().Members
	for _, node := range all {
		if isFailed(node) && len(members) > 0 && !slices.Contains(members, node.Name) {
			_ = m.options.Gossip.Forget(node.Name) // fails only if the node is closing
		}
	}
}

// lacksLeader reports whether this node is in a council, but has no contact with a leader.
func (m *Member) lacksLeader() bool {
	if m.leased() {
		return false
	}
	s := m.Status()
	return s.ID != [16]byte{} && s.Leader == ""
}

// logLostQuorum logs that the council needs to be replaced, and reports whether it does.
func (m *Member) logLostQuorum() bool {
	if m.leased() {
		return false
	}
	s := m.Status()
	if s.QuorumLost {
		m.log.Error("the council has lost its quorum for good: voters have returned with empty disks",
			"replaced", s.Replaced, "voters", s.Voters, "cure", status.LostQuorumCure)
	}
	return s.QuorumLost
}

func (m *Member) leased() bool { return m.options.Council.State.Leased(time.Now()) }
