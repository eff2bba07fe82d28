package listings

import (
	"net/http"

	"rookery/internal/object"
)

// requesterHeader says whether a client has requested a list, or a node has requested it for itself (Listing.IsOwn). A
// node's own list must not extend the freshness of cached objects, although it still invalidates the cached versions
// that it contradicts. A node's own list is sent with the replica flag in its body, and this header tells whether the
// flag means Replica or IsOwn.
const (
	requesterHeader = "Rookery-Requester"
	byClient        = "client"
	byNode          = "node" // the replica flag in the body then means IsOwn, not Replica
)

// encodeRequester sets requesterHeader. If both IsOwn and Replica are set, it omits the header, because a receiver that
// finds the replica flag and no header sets both fields.
func encodeRequester(to http.Header, l *object.Listing) {
	switch {
	case !l.IsOwn:
		to.Set(requesterHeader, byClient)
	case !l.Replica:
		to.Set(requesterHeader, byNode)
	}
}

// decodeRequester sets IsOwn and corrects Replica in a decoded listing. If the header is missing, it sets IsOwn.
func decodeRequester(from http.Header, l *object.Listing) {
	requester := from.Get(requesterHeader)
	l.IsOwn = requester != byClient
	if requester == byNode {
		l.Replica = false
	}
}
