package listings

import (
	"net/http"

	"rookery/internal/object"
)

// Nodes up to release 0.6.0 renew cached objects from every list, unless the list is flagged as coming from a replica.
// A list that a node has requested for itself must not renew objects, so its body carries the replica flag too. Such a
// list still invalidates the cached versions that it contradicts. requesterHeader tells later releases what the flag
// really means.
const (
	requesterHeader = "Rookery-Requester"
	byClient        = "client"
	byNode          = "node" // with this value, the body's flag means IsOwn instead of Replica
)

// encodeRequester sets requesterHeader. It omits the header if a node has requested the list for itself from a replica,
// so that the receiver sets both IsOwn and Replica.
func encodeRequester(to http.Header, l *object.Listing) {
	switch {
	case !l.IsOwn:
		to.Set(requesterHeader, byClient)
	case !l.Replica:
		to.Set(requesterHeader, byNode)
	}
}

// decodeRequester sets IsOwn and corrects Replica in a decoded listing. A list without the header counts as a node's
// own, because an older node may have requested it for itself.
func decodeRequester(from http.Header, l *object.Listing) {
	requester := from.Get(requesterHeader)
	l.IsOwn = requester != byClient
	if requester == byNode {
		l.Replica = false
	}
}
