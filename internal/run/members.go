package run

import "slices"

// isMember reports whether a node belongs to the cluster. A member that failed recently still
// does, since the failure may be on this side. A node that the council has removed does not.
func (n *Node) isMember(name string) bool {
	listed, failed := n.members.Known(name)
	return listed && (!failed || n.inCouncil(name))
}

// inCouncil reports whether a node is a member of the council, in this node's view. Without a
// council, every node in gossip's list counts as one.
func (n *Node) inCouncil(name string) bool {
	s := n.council.Status()
	return s.ID == [16]byte{} || slices.Contains(s.Members, name)
}
