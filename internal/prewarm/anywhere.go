package prewarm

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"rookery/internal/peer/mesh"
)

// Anywhere lets a node answer for the tasks that it takes no part in: another node's checks, the tasks of another zone,
// and all tasks if it owns no objects. Safe for concurrent use.
type Anywhere struct{ *Zones }

// All returns the tasks of all nodes, the newest first.
func (a Anywhere) All() []Task {
	all := a.Tasks.All()
	for _, r := range a.ask(url.Values{"started": {"true"}}) {
		for v := range maps.Values(r.Value) {
			if !slices.ContainsFunc(all, func(known Task) bool { return known.ID == v.ID }) {
				all = append(all, v)
			}
		}
	}
	slices.SortStableFunc(all, func(x, y Task) int { return y.Created.Compare(x.Created) })
	return a.addZones(all)
}

// Get returns a task of any node. It prefers the view of the node that has started it.
func (a Anywhere) Get(id string) (found Task, ok bool) {
	if found, ok = a.Zones.Get(id); ok {
		return found, true
	}
	for _, r := range a.ask(url.Values{"id": {id}}) {
		if v, has := r.Value[id]; has && (!ok || v.Node == r.Node) {
			found, ok = v, true
		}
	}
	return a.addZones([]Task{found})[0], ok
}

// Cancel ends a task of any node.
func (a Anywhere) Cancel(id string) (Task, bool) {
	if a.find(id) != nil {
		return a.Zones.Cancel(id)
	}
	ctx, cancel := context.WithTimeout(a.ctx, syncTimeout)
	defer cancel()
	var all sync.WaitGroup
	query := url.Values{"id": {id}}
	for _, r := range a.ask(query) {
		if _, has := r.Value[id]; has {
			request := mesh.Request{Method: http.MethodDelete, Node: r.Node, Path: zonePath, Query: query}
			all.Go(func() { _, _ = a.Mesh.Do(ctx, request) }) // the task's view shows whether it goes on
		}
	}
	all.Wait()
	return a.Get(id)
}

func (a Anywhere) ask(query url.Values) []mesh.Reply[map[string]Task] {
	return mesh.Gather[map[string]Task](a.ctx, a.Mesh, zonePath, query, nil)
}
