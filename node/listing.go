package node

import "rookery/internal/object"

// ApplyListing compares a list with what this node has cached or is fetching.
func (n *Node) ApplyListing(*object.Listing) {}
