package run

import (
	"context"
	"slices"
	"time"

	"rookery/cluster"
	"rookery/internal/status"
)

const (
	// councilWatchInterval is how often the council is compared with gossip's list.
	councilWatchInterval = 500 * time.Millisecond
	// exchangeInterval is how often a node without a leader exchanges its list of members with others. Voters that
	// have returned with empty disks may not know of the council otherwise.
	exchangeInterval = 5 * time.Second
	// lostQuorumLogInterval is how often a lost quorum is logged.
	lostQuorumLogInterval = time.Minute
)

// watchCouncil drops removed members from this node's views, and looks into a missing leader, until the node closes.
func (n *Node) watchCouncil(context.Context) error {
	if n.cfg.Cluster.Alone() {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(councilWatchInterval)
		defer tick.Stop()
		var logged time.Time
		exchanged := time.Now()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			n.dropRemovedMembers()
			if time.Since(exchanged) >= exchangeInterval && n.lacksLeader() {
				n.cluster.Exchange()
				exchanged = time.Now()
			}
			if time.Since(logged) >= lostQuorumLogInterval && n.logLostQuorum() {
				logged = time.Now()
			}
		}
	}()
	n.onClose("watch of the council", func(context.Context) error {
		cancel()
		<-done
		return nil
	})
	return nil
}

// dropRemovedMembers removes the failed nodes that are no members of the council from gossip's list, on which all views
// are based. Each node does so by itself, since each has the council's log. Without a lease its copy may be outdated.
func (n *Node) dropRemovedMembers() {
	all, _ := n.members.All()
	isFailed := func(m cluster.Member) bool { return m.State == cluster.Failed }
	if !slices.ContainsFunc(all, isFailed) || !n.purges.Leased(time.Now()) {
		return
	}
	members := n.council.Status().Members
	for _, m := range all {
		if isFailed(m) && len(members) > 0 && !slices.Contains(members, m.Name) {
			_ = n.cluster.Forget(m.Name) // fails only if the node is closing
		}
	}
}

// lacksLeader reports whether this node is in a council of which no leader reaches it.
func (n *Node) lacksLeader() bool {
	if n.purges.Leased(time.Now()) {
		return false
	}
	s := n.council.Status()
	return s.ID != [16]byte{} && s.Leader == ""
}

// logLostQuorum logs that the council needs to be replaced, and reports whether it does.
func (n *Node) logLostQuorum() bool {
	if n.purges.Leased(time.Now()) {
		return false
	}
	s := n.council.Status()
	if s.QuorumLost {
		n.log.Error("the council has lost its quorum for good: voters have returned with empty disks",
			"replaced", s.Replaced, "voters", s.Voters, "cure", status.LostQuorumCure)
	}
	return s.QuorumLost
}

// operatorCouncil is the council of the admin listener.
type operatorCouncil struct {
	*councilRef
	n *Node
}

// Forget also updates this node's views, which an operator may look at next.
func (c operatorCouncil) Forget(ctx context.Context, name string) error {
	err := c.councilRef.Forget(ctx, name)
	c.n.dropRemovedMembers()
	return err
}
