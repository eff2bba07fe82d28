package run

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rookery/admin"
)

// answered is a node's part of a view, or the reason why there is none.
type answered[T any] struct {
	node   string
	answer T
	err    error
}

// askAll returns this node's own part of a view, and those of all others, sorted by the nodes'
// names. The others answer a GET with JSON.
func askAll[T any](ctx context.Context, n *Node, path string, query url.Values, own T) []answered[T] {
	all := []answered[T]{{node: n.cfg.Node.Name, answer: own}}
	_, missing := n.askOthers(ctx, path, query, func(node string, body []byte) error {
		a := answered[T]{node: node}
		err := json.Unmarshal(body, &a.answer)
		if err == nil {
			all = append(all, a)
		}
		return err
	})
	for node, reason := range missing {
		all = append(all, answered[T]{node: node, err: errors.New(reason)})
	}
	slices.SortFunc(all, func(a, b answered[T]) int { return strings.Compare(a.node, b.node) })
	return all
}

// faults lists the nodes that gave no answer.
func faults[T any](all []answered[T]) (missing []admin.NodeFault) {
	for _, a := range all {
		if a.err != nil {
			missing = append(missing, admin.NodeFault{Node: a.node, Reason: a.err.Error()})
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
	for path, part := range map[string]func(url.Values) any{
		statusPath:  func(url.Values) any { return n.status() },
		heldPath:    func(q url.Values) any { return n.describeHeld(keyOf(q)) },
		chunksPath:  func(q url.Values) any { return n.chunksOf(q) },
		hottestPath: func(q url.Values) any { return n.hottest.Lists(q.Get("bucket")) },
		trafficPath: func(url.Values) any { return n.ownTraffic() },
		purgesPath:  func(q url.Values) any { return n.ownPurges(q) },
	} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			body, err := json.Marshal(part(r.URL.Query()))
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			_, _ = w.Write(body) // fails only if the other node has disconnected
		})
	}
}
