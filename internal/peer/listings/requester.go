package listings

import (
	"net/http"

	"rookery/internal/object"
)

// Nodes up to 0.6.0 renew objects by every list but a replica's. So the body flags a node's own list as a replica's.
// Such a list still ends the versions that it contradicts. requesterHeader tells later releases that the list is a
// node's own.
const (
	requesterHeader = "Rookery-Requester"
	byClient        = "client"
	byNode          = "node" // the body's flag stands for IsOwn, and not for Replica
)

// encodeRequester sets no header for a node's own list from a replica, so that the body's flag keeps its meaning.
func encodeRequester(to http.Header, l *object.Listing) {
	switch {
	case !l.IsOwn:
		to.Set(requesterHeader, byClient)
	case !l.Replica:
		to.Set(requesterHeader, byNode)
	}
}

// decodeRequester completes a decoded listing. A list without the header may be an older node's own.
func decodeRequester(from http.Header, l *object.Listing) {
	requester := from.Get(requesterHeader)
	l.IsOwn = requester != byClient
	if requester == byNode {
		l.Replica = false
	}
}
