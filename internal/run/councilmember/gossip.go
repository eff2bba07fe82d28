package councilmember

import (
	"encoding/hex"
	"errors"
	"net"
	"slices"
	"strings"

	"rookery/cluster"
	"rookery/internal/purge/council"
)

// directory returns the members in gossip's list, for the council.
func (m *Member) directory() []council.Member {
	list, _ := m.members.All()
	to := make([]council.Member, len(list))
	for i, node := range list {
		to[i] = council.Member{
			Name: node.Name, RaftID: raftID(node.Name, node.Disk), PeerAddress: node.PeerAddress,
			Zone: node.Zone, Council: node.Council, NoVote: node.NoVote,
			Draining: node.State == cluster.Draining, Failed: node.State == cluster.Failed,
		}
	}
	return to
}

func (m *Member) membersChanged() <-chan struct{} {
	_, changed := m.members.All()
	return changed
}

// raftID returns the council's id for a node, which consists of its name and its disk's id; ""
// if the node has not announced its disk.
func raftID(name string, disk [16]byte) string {
	if disk == ([16]byte{}) {
		return ""
	}
	return name + "/" + hex.EncodeToString(disk[:])
}

// announce publishes this node's council and disk id through gossip.
func (m *Member) announce(id [16]byte, raftID string) {
	var disk [16]byte
	_, hexed, _ := strings.Cut(raftID, "/")
	if _, err := hex.Decode(disk[:], []byte(hexed)); err != nil {
		m.log.Error("the council's id of this node is malformed", "id", raftID, "err", err)
		return
	}
	if err := m.options.Gossip.SetCouncil(id, disk); err != nil && !errors.Is(err, cluster.ErrClosed) {
		m.log.Error("announcing the council failed", "err", err)
	}
}

// IsMember reports whether a node belongs to the cluster. A member that failed recently still
// does, since the failure may be on this side. A node that the council has removed does not.
func (m *Member) IsMember(name string) bool {
	listed, failed := m.members.Known(name)
	return listed && (!failed || m.inCouncil(name))
}

// inCouncil reports whether a node is a member of the council, in this node's view. Without a
// council, every node in gossip's list counts as one.
func (m *Member) inCouncil(name string) bool {
	s := m.Status()
	return s.ID == [16]byte{} || slices.Contains(s.Members, name)
}

// ServeConn serves a connection of another member.
func (m *Member) ServeConn(conn net.Conn, node string) {
	c, err := m.Council()
	if is, _ := m.members.Known(node); err != nil || !is && !m.inCouncil(node) {
		conn.Close()
		return
	}
	c.ServeConn(conn, node)
}
