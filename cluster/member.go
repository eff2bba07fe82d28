package cluster

import (
	"cmp"
	"fmt"
	"time"
)

// State is the state of a node.
type State uint8

// The states. The first three are gossiped, and their numbers are part of the metadata's
// format. Failed is set by the other nodes when a node does not answer.
const (
	Joining  State = 0 // not in the ring yet
	Ready    State = 1 // serving, and in the ring unless its weight is 0
	Draining State = 2 // out of the ring, finishing its requests
	Failed   State = 3 // does not answer, not in the ring
)

var stateNames = [...]string{"joining", "ready", "draining", "failed"}

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return "unknown"
}

// Member is a node of the cluster as this node sees it. It may be this node itself.
type Member struct {
	Name          string
	Zone          string
	Version       string // of the program
	PeerAddress   string // host:port for reads between nodes
	GossipAddress string // ip:port; "" for a node that does not gossip
	State         State
	Since         time.Time // when this node first saw State
	Fingerprint   string    // of the ring's scheme
	Protocol      uint16    // newest read protocol that it supports
	ProtocolMin   uint16    // oldest read protocol that it supports
	Council       [16]byte  // the council it belongs to; zero if none
	Disk          [16]byte  // id of its disk; with a new disk it is another member of the council
	NoVote        bool      // it never becomes a voter of the council
	RefusesWrites bool      // it cannot take writes, or could not a short while ago
	Weight        float64   // its size in the ring; with 0 it owns nothing
	OwnsSince     int64     // as ring.Member.Since
	Complaints    Complaints
	// PassedLists is a hash of the buckets whose lists the member does not need, or 0 if it announces none.
	PassedLists uint64
	// Unfit is the reason why this node does not read from the member, or "".
	Unfit string
}

// owns reports whether the member belongs in the ring.
func (m *Member) owns() bool { return m.State == Ready && m.Unfit == "" && m.Weight > 0 }

// unfit returns the reason why a node with metadata own must not read from one with
// other, or "": they would disagree about owners or about the read protocol.
func unfit(own, other *meta) string {
	if own.fingerprint != other.fingerprint {
		return fmt.Sprintf("its ring fingerprint is %q, this node's is %q", other.fingerprint, own.fingerprint)
	}
	if max(own.protocolMin, other.protocolMin) > min(own.protocol, other.protocol) {
		return fmt.Sprintf("it speaks the peer protocols %d to %d, this node %d to %d",
			other.protocolMin, other.protocol, own.protocolMin, own.protocol)
	}
	return ""
}

// sameButSince reports whether two members are equal except for Since.
func (m Member) sameButSince(o Member) bool {
	m.Since = o.Since
	return m == o
}

func byName(a, b Member) int { return cmp.Compare(a.Name, b.Name) }
