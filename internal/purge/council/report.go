package council

import (
	"errors"
	"time"

	"rookery/internal/purge"
)

// Report is the progress of a purge.
type Report struct {
	ID    string
	Order purge.Order
	// Number is the purge's index in the log. It is 0 while the purge is queued because there is no quorum.
	Number uint64
	// Complete is set when no node can serve the purged objects any more.
	Complete bool
	// Nodes are the members that a purge waits for, sorted by name.
	Nodes []Progress
}

// Progress is the progress of a purge on one node.
type Progress struct {
	Name    string
	Applied bool
	// Excused is set if the node has not applied the purge, but its lease has certainly ended, so the purge need not
	// wait for it.
	Excused bool
	// Took is the time from the purge request until the node reported that it had applied the purge.
	Took time.Duration
}

// Pending returns the names of the nodes that the purge still waits for.
func (r *Report) Pending() []string {
	var names []string
	for _, n := range r.Nodes {
		if !n.Applied && !n.Excused {
			names = append(names, n.Name)
		}
	}
	return names
}

// Status is the state of the council as seen by this node.
type Status struct {
	ID      [16]byte // zero if the node has no council
	Leader  string   // the leader's node name; "" if there is no leader, or this node has no contact with it
	Term    uint64
	Voters  []string // the node names of the voters, sorted
	Members []string // the node names of all voters and non-voters, sorted
	Applied uint64   // the highest log index that this node has applied
	Commit  uint64   // highest committed index that this node has seen
	Lease   time.Duration
	// Replaced lists, in sorted order, the voters whose nodes have returned with another disk, and so can no longer
	// vote.
	Replaced []string
	// QuorumLost is set if there is no leader, and too few voters are left to elect one. Only Council.Found can then
	// restore a working council.
	QuorumLost bool
	// Lagging is set while the leader refuses this node a lease, because the node applies the log too slowly.
	Lagging bool
	// Waiting is the number of purges that this node has queued until there is a quorum.
	Waiting int
}

// Errors of a Council.
var (
	// ErrConflict means that the id was used before for another order.
	ErrConflict = errors.New("the id belongs to another purge")
	// ErrUnknown means that the id is not among the recent purges.
	ErrUnknown = errors.New("no such purge")
	// ErrNoCouncil means that this node belongs to no council yet and cannot store purges.
	ErrNoCouncil = errors.New("no council")
	// ErrNoMember means that no member of the council has that name.
	ErrNoMember = errors.New("no such member")
	// ErrLeader means that the council has a leader, so no new council is needed.
	ErrLeader = errors.New("the council has a leader")
	// ErrAlive means that the member cannot be forgotten, because it is alive and the leader would add it again at
	// once.
	ErrAlive = errors.New("the member is alive")
)
