// Package status has the views of a node and of its cluster that package admin shows to operators: health, the
// nodes, the cache's contents, traffic, purges and savings. It also stores the records that outlive a node: the
// savings ledger, the history of purges and the sightings of nodes. It never changes what a node caches or serves.
//
// Each view is a struct whose exported fields are its dependencies. Set all of them before the first call; the
// methods are then safe for concurrent use. A view of the whole cluster gathers the other nodes' parts through the
// mesh, and its Register method serves this node's part to them. Nodes of other releases use the same paths and
// formats.
//
// To explain an object, the node sends a HEAD, and after a refusal a GET of one byte for the error code. Neither
// changes the cache, and both are skipped for mirrors and for ambiguous keys such as a/../b.
package status

import (
	"context"
	"sync"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/origin"
	"rookery/internal/peer/mesh"
)

// Current returns the configuration in use and the origins of its buckets by name. A reload replaces both together.
type Current func() (*config.Config, map[string]*origin.Origin)

// faults lists the nodes that gave no answer.
func faults[T any](all []mesh.Reply[T]) (missing []admin.NodeFault) {
	for _, a := range all {
		if a.Err != nil {
			missing = append(missing, admin.NodeFault{Node: a.Node, Reason: a.Err.Error()})
		}
	}
	return missing
}

// start runs a function in a goroutine. stop cancels its context, and waits until it has returned.
func start(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
