package status

import (
	"slices"
	"strings"

	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge/council"
)

// Council is this node's view of the council.
type Council struct {
	Mesh *mesh.Mesh
	// Status returns the state of this node's member of the council; the zero value while it has none.
	Status   func() council.Status
	Founder  string // names the node that founds the council
	Expect   int    // cluster.expect, but at least 1
	Recovers bool   // cluster.recover_after is set
	Node     string // this node's name
	// NamesUsedTwice returns the names that two living nodes have.
	NamesUsedTwice func() []string
}

// otherCouncils returns the live nodes that belong to a different council.
func (c *Council) otherCouncils() (names []string) {
	own := c.Status().ID
	all, _ := c.Mesh.Members().All()
	for _, m := range all {
		if m.State != cluster.Failed && own != [16]byte{} && m.Council != [16]byte{} && m.Council != own {
			names = append(names, m.Name)
		}
	}
	return names
}

// NoLeaseReason returns the reason why the node has no lease, as far as it can tell.
func (c *Council) NoLeaseReason() string {
	s := c.Status()
	switch {
	case s.Leader == "" && slices.Contains(c.NamesUsedTwice(), c.Node): // a new council would split the cluster
		return nameUsedTwice.text(c.Node)
	case s.ID == [16]byte{}:
		if others := c.nodesInCouncils(); len(others) > 0 { // the founder founds no second one
			return notInvited.text(strings.Join(others, ", "))
		}
		return notFounded.text(c.Founder, c.Expect)
	case s.QuorumLost:
		return quorumLost.text(strings.Join(s.Replaced, ", "))
	case s.Leader == "":
		return noLeader.text(strings.Join(s.Voters, ", "))
	case s.Lagging:
		return lagging.text(s.Leader)
	}
	return notGranted.text(s.Leader)
}

// votingFaults says if cluster.voter leaves the council, or its recovery, fewer nodes than it needs and would have.
func (c *Council) votingFaults() []string {
	const safeVoters = 3
	live, mayVote := c.countNodes()
	needed := safeVoters
	if c.Recovers {
		needed = max(needed, c.Expect)
	}
	if mayVote < min(needed, live) {
		return []string{tooFewVoters.text(mayVote, live, needed)}
	}
	return nil
}

// countNodes returns how many nodes have not failed, and how many of those may vote.
func (c *Council) countNodes() (live, mayVote int) {
	all, _ := c.Mesh.Members().All()
	for _, m := range all {
		if m.State == cluster.Failed {
			continue
		}
		if live++; !m.NoVote {
			mayVote++
		}
	}
	return live, mayVote
}

// recoveryFaults says if a partition can leave two councils, which would both take writes.
func (c *Council) recoveryFaults(buckets []config.Bucket) []string {
	_, mayVote := c.countNodes()
	if !c.Recovers || c.Expect >= safeExpect(mayVote) {
		return nil
	}
	var writable []string
	for i := range buckets {
		if buckets[i].Writes {
			writable = append(writable, buckets[i].Name)
		}
	}
	if len(writable) == 0 {
		return nil
	}
	return []string{recoveryMaySplit.text(strings.Join(writable, ", "), safeExpect(mayVote))}
}

// safeExpect returns the lowest cluster.expect that the nodes outside a quorum of voters cannot reach. It takes the
// one, three or five voters that a settled council has, so that the warning does not flicker while a vote moves.
func safeExpect(mayVote int) int {
	const quorumOfFive = 3
	quorum := min((mayVote+1)/2, quorumOfFive)
	return mayVote - quorum + 1
}

// nodesInCouncils returns the other nodes that belong to a council, also failed ones.
func (c *Council) nodesInCouncils() (names []string) {
	all, _ := c.Mesh.Members().All()
	for _, m := range all {
		if m.Council != [16]byte{} && m.Name != c.Mesh.Self() {
			names = append(names, m.Name)
		}
	}
	return names
}

// missingNodesReason returns how many of the expected nodes are there.
func (c *Council) missingNodesReason() string {
	there, _ := c.Mesh.Members().Live()
	return waitsForOthers.text(there, c.Expect)
}
