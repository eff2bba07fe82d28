package listings

import (
	"net/http"

	"rookery/internal/object"
)

// requesterHeader says whether a client or a node has requested a list. A list that a node has requested for itself
// must not renew cached objects, although it still invalidates the cached versions that it contradicts. Nodes up to
// release 0.6.0 renew objects from every list unless its body has the replica flag, so the flag is set on such a list
// too. The header lets later releases tell the two uses of the flag apart.
const (
	requesterHeader = "Rookery-Requester"
	byClient        = "client"
	byNode          = "node" // with this value, the body's flag means IsOwn instead of Replica
)

// encodeRequester sets requesterHeader. It omits the header if the list has both IsOwn and Replica set, because a
// receiver interprets the replica flag without the header as both.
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
