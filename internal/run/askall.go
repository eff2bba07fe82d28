package run

import (
	"net/http"
	"net/url"

	"rookery/admin"
	"rookery/internal/mesh"
)

// faults lists the nodes that gave no answer.
func faults[T any](all []mesh.Reply[T]) (missing []admin.NodeFault) {
	for _, a := range all {
		if a.Err != nil {
			missing = append(missing, admin.NodeFault{Node: a.Node, Reason: a.Err.Error()})
		}
	}
	return missing
}

// The paths at which nodes give each other their parts of views.
const (
	statusPath  = "/status"
	heldPath    = "/held"
	chunksPath  = "/chunks"
	hottestPath = "/hottest"
)

// answerViews answers other nodes that ask for this node's part of a view.
func (n *Node) answerViews(mux *http.ServeMux) {
	mux.HandleFunc("POST "+purgesPath, n.receivePurges)
	n.mesh.HandleJSON(statusPath, func(url.Values) any { return n.status() })
	n.mesh.HandleJSON(heldPath, func(q url.Values) any { return n.describeHeld(keyOf(q)) })
	n.mesh.HandleJSON(chunksPath, func(q url.Values) any { return n.chunksOf(q) })
	n.mesh.HandleJSON(hottestPath, func(q url.Values) any { return n.hottest.Lists(q.Get("bucket")) })
	n.mesh.HandleJSON(trafficPath, func(url.Values) any { return n.ownTraffic() })
	n.mesh.HandleJSON(purgesPath, func(q url.Values) any { return n.ownPurges(q) })
	n.mesh.HandleJSON(forecastPath, func(url.Values) any { return n.ownForecast() })
	mux.HandleFunc("GET "+savingsPath, n.answerSavings)
	mux.HandleFunc("POST "+ledgerPath, n.keepCopy)
	mux.HandleFunc("DELETE "+ledgerPath, n.dropCopy)
}
