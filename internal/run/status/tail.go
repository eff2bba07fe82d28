package status

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	"rookery/admin"
	"rookery/internal/obs/tail"
	"rookery/internal/peer/mesh"
)

const (
	// tailPath is the path at which nodes give each other their latest requests.
	tailPath = "/tail"
	// tailTimeout limits how long a slow node delays the lines of the others.
	tailTimeout = 2 * time.Second
)

// Tail is the view of the latest requests of all nodes.
type Tail struct {
	Mesh    *mesh.Mesh
	Watches *tail.Watches
}

// Register serves this node's requests to other nodes.
func (t *Tail) Register() {
	t.Mesh.HandleJSON(tailPath, func(q url.Values) any {
		var f tail.Filter
		if json.Unmarshal([]byte(q.Get("filter")), &f) != nil {
			return tail.Batch{}
		}
		return t.Watches.Poll(q.Get("viewer"), f)
	})
}

// Poll implements admin.Options.Tail.
func (t *Tail) Poll(ctx context.Context, viewer string, f tail.Filter) admin.Tail {
	ctx, cancel := context.WithTimeout(ctx, tailTimeout)
	defer cancel()
	filter, _ := json.Marshal(f) // it has only texts and numbers
	query := url.Values{"viewer": {viewer}, "filter": {string(filter)}}
	all := mesh.Gather(ctx, t.Mesh, tailPath, query, t.Watches.Poll(viewer, f))
	v := admin.Tail{Missing: faults(all)}
	for _, a := range all {
		for _, l := range a.Value.Lines {
			l.Node = a.Node
			v.Lines = append(v.Lines, l)
		}
		v.Lost += a.Value.Lost
		if a.Value.Began {
			v.Began = append(v.Began, a.Node)
		}
		if a.Value.IsFull {
			reason := fmt.Sprintf("a node serves %d viewers for one token, and %d for all operators' own tokens",
				tail.MaxPerCaller, tail.MaxShared)
			v.Missing = append(v.Missing, admin.NodeFault{Node: a.Node, Reason: reason})
		}
	}
	return v
}
