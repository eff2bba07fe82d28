package prewarm

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"

	"rookery/internal/peer/mesh"
)

// zonePath is the path at which a node starts, shows and cancels tasks for the nodes of other zones.
const zonePath = "/prewarm/zone"

// Zones extends a node's tasks to the other zones that have owners of their own. Each zone runs a task by itself, under
// the same ID, and only the views are added up. Safe for concurrent use.
type Zones struct {
	*Tasks
	Mesh *mesh.Mesh
	// Others returns the owners in each other zone; none if all zones share their owners.
	Others func() map[string][]string
}

// ZoneShare is what one zone does for a task.
type ZoneShare struct {
	Zone  string `json:"zone"`
	State State  `json:"state"`
	Counts
}

// zoneOrder begins the body of a request that starts a task. The list of keys follows, if there is one.
type zoneOrder struct {
	Order  Order  `json:"order"`
	Listed Listed `json:"listed"`
}

// Start is Tasks.Start, and with Order.AllZones starts the task in the other zones first.
func (z *Zones) Start(order Order, keys *KeyList) (Task, error) {
	l, err := order.complete(keys)
	if err != nil {
		return Task{}, err
	}
	others := z.Others()
	order.OtherZones = slices.Sorted(maps.Keys(others))
	if !order.spansZones() {
		return z.start(order, l)
	}
	for zone, nodes := range others {
		if err = z.startIn(zone, nodes, order, l); err != nil {
			break
		}
	}
	var own Task
	if err == nil {
		own, err = z.start(order, l)
	}
	if err != nil {
		l.remove()
		z.cancelInOthers(order.ID)
		return Task{}, err
	}
	return z.addZones([]Task{own})[0], nil
}

func (o *Order) spansZones() bool { return o.AllZones && len(o.OtherZones) > 0 }

func (z *Zones) ownZone() string { return z.Mesh.Members().Zone(z.name) }

// startIn starts a task at the first of a zone's nodes that accepts it.
func (z *Zones) startIn(zone string, nodes []string, order Order, l *list) (err error) {
	order.OtherZones = slices.Clone(order.OtherZones)
	order.OtherZones[slices.Index(order.OtherZones, zone)] = z.ownZone()
	for _, node := range nodes {
		if err = z.send(node, zoneOrder{Order: order}, l); err == nil {
			return nil
		}
	}
	return fmt.Errorf("no node of the zone %q starts the task: %w", zone, err)
}

func (z *Zones) send(node string, o zoneOrder, l *list) error {
	keys := io.Reader(http.NoBody)
	if l != nil {
		file, err := os.Open(l.path)
		if err != nil {
			return err
		}
		defer file.Close()
		keys, o.Listed = file, l.Listed
	}
	head, err := json.Marshal(o)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(z.ctx, 2*nudgeTimeout)
	defer cancel()
	body := io.MultiReader(bytes.NewReader(head), keys)
	_, err = z.Mesh.Do(ctx, mesh.Request{Method: http.MethodPost, Node: node, Path: zonePath, Body: body})
	return err
}

// Get is Tasks.Get with the progress of other zones.
func (z *Zones) Get(id string) (Task, bool) {
	own, ok := z.Tasks.Get(id)
	return z.addZones([]Task{own})[0], ok
}

// Cancel is Tasks.Cancel in all zones of the task.
func (z *Zones) Cancel(id string) (Task, bool) {
	if own, _ := z.Tasks.Cancel(id); own.spansZones() {
		z.cancelInOthers(id)
	}
	return z.Get(id)
}

func (z *Zones) cancelInOthers(id string) {
	ctx, cancel := context.WithTimeout(z.ctx, syncTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, node := range slices.Concat(slices.Collect(maps.Values(z.Others()))...) {
		r := mesh.Request{Method: http.MethodDelete, Node: node, Path: zonePath, Query: url.Values{"id": {id}}}
		all.Go(func() { _, _ = z.Mesh.Do(ctx, r) }) // the task's view shows a zone that goes on
	}
	all.Wait()
}
