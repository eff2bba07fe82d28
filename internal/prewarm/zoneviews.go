package prewarm

import (
	"errors"
	"net/url"
	"slices"

	"rookery/internal/peer/mesh"
)

// addZones adds the progress of other zones to the tasks that span zones.
func (z *Zones) addZones(tasks []Task) []Task {
	query := url.Values{}
	for i := range tasks {
		if tasks[i].spansZones() {
			query.Add("id", tasks[i].ID)
		}
	}
	if len(query) == 0 {
		return tasks
	}
	replies := mesh.Gather[map[string]Task](z.ctx, z.Mesh, zonePath, query, nil)
	for i := range tasks {
		if v := &tasks[i]; v.spansZones() {
			base := z.ownZone()
			if slices.Contains(v.OtherZones, base) { // the view is from another zone
				base = z.Mesh.Members().Zone(v.Node)
			}
			v.Zones = []ZoneShare{{base, v.State, v.Counts}}
			for _, zone := range v.OtherZones {
				v.addZone(zone, z.viewIn(zone, v.ID, replies))
			}
		}
	}
	return tasks
}

// viewIn returns a zone's view of a task, preferably one that has ended.
func (z *Zones) viewIn(zone, id string, replies []mesh.Reply[map[string]Task]) Task {
	best, owners := Task{State: Failed, Reason: "no node has the task any more"}, z.Others()[zone]
	for _, r := range replies {
		switch v, isKnown := r.Value[id]; {
		case z.Mesh.Members().Zone(r.Node) != zone:
			continue
		case v.State.Ended():
			return v
		case isKnown:
			best = v
		case r.Err != nil && !errors.Is(r.Err, mesh.ErrNoPath) && best.ID == "" && slices.Contains(owners, r.Node):
			best = Task{State: Waiting} // it may respond next time
		}
	}
	return best
}

// precedence says which zone's state a task has: it ends with its last zone, and is complete only if all are.
var precedence = []State{Warming, Listing, Waiting, Failed, Cancelled, Complete}

func (v *Task) addZone(zone string, other Task) {
	v.Zones = append(v.Zones, ZoneShare{zone, other.State, other.Counts})
	v.Counts.add(&other.Counts)
	v.Listed.Objects += other.Listed.Objects
	v.Listed.Bytes += other.Listed.Bytes
	v.Listed.Unsized += other.Listed.Unsized
	v.Nodes = append(v.Nodes, other.Nodes...)
	v.Errors = append(v.Errors, other.Errors[:min(len(other.Errors), maxFailures-len(v.Errors))]...)
	if slices.Index(precedence, other.State) < slices.Index(precedence, v.State) {
		v.State, v.Ended, v.SecondsLeft = other.State, other.Ended, other.SecondsLeft
	}
	if v.Reason == "" && other.Reason != "" {
		v.Reason = "zone " + zone + ": " + other.Reason
	}
}
