package status

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/cluster"
	"rookery/internal/origin"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge"
)

// statusPath is the path at which nodes give each other their states.
const statusPath = "/status"

// Nodes is the view of the cluster's members and their states.
type Nodes struct {
	Mesh *mesh.Mesh
	// Gossip returns the members that gossip lists now.
	Gossip  func() []cluster.Member
	Health  *Health
	Cache   *Cache
	Traffic *Traffic
	Purges  *purge.State
	Current Current
	Metrics *metrics.Set

	Council   *Council
	Sightings *Sightings
	Denials   *Denials
}

// Register serves this node's state to other nodes.
func (n *Nodes) Register() {
	n.Mesh.HandleJSON(statusPath, func(url.Values) any { return n.own() })
}

// Members returns the members, without sending a request to them.
func (n *Nodes) Members() (all []admin.Member) {
	for _, m := range n.withUnlisted(n.Gossip()) {
		all = append(all, admin.Member{
			Name: m.Name, State: m.State.String(), Zone: m.Zone,
			PeerAddress: m.PeerAddress, Version: m.Version, Weight: m.Weight, Unfit: m.Unfit,
		})
	}
	return all
}

// withUnlisted adds the failed members that gossip does not list, as after this node's restart. They are those members
// of the council that were seen running, and have not drained since.
func (n *Nodes) withUnlisted(members []cluster.Member) []cluster.Member {
	isListed := map[string]bool{}
	for _, m := range members {
		isListed[m.Name] = true
	}
	latest := n.Sightings.latest(time.Now())
	for _, name := range n.Council.Status().Members {
		if seen, ok := latest[name]; ok && !isListed[name] && !seen.HasLeft {
			failed := cluster.Member{Name: name, State: cluster.Failed, Zone: seen.Zone, Weight: seen.Weight}
			members = append(members, failed)
		}
	}
	slices.SortFunc(members, func(a, b cluster.Member) int { return strings.Compare(a.Name, b.Name) })
	return members
}

// Stopped implements admin.Options.Stopped.
func (n *Nodes) Stopped() (all []admin.StoppedNode) {
	members := n.Gossip()
	for name, seen := range n.Sightings.latest(time.Now()) {
		isMember := slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Name == name })
		if seen.HasLeft && !isMember && time.Since(seen.Last) < 24*time.Hour {
			all = append(all, admin.StoppedNode{Name: name, Zone: seen.Zone, At: seen.Last.UTC()})
		}
	}
	slices.SortFunc(all, func(a, b admin.StoppedNode) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// All returns the state of all members.
func (n *Nodes) All(ctx context.Context) []admin.NodeView {
	byName := map[string]mesh.Reply[*admin.NodeStatus]{}
	for _, a := range mesh.Gather(ctx, n.Mesh, statusPath, nil, n.own()) {
		byName[a.Node] = a
	}
	var all []admin.NodeView
	for _, m := range n.Members() {
		v := admin.NodeView{Member: m, Reason: "the node has joined just now"}
		if m.State == cluster.Failed.String() {
			v.Reason = mesh.ErrNodeFailed.Error()
		}
		if a, ok := byName[m.Name]; ok {
			v.Status, v.Reason = a.Value, ""
			if a.Err != nil {
				v.Status, v.Reason = nil, a.Err.Error()
			}
		}
		all = append(all, v)
	}
	return all
}

// own returns this node's state.
func (n *Nodes) own() *admin.NodeStatus {
	s := n.Cache.Stats()
	v := &admin.NodeStatus{
		Health: n.Health.Report(), Ready: n.Health.Ready(),
		Lease: admin.NewLease(n.Purges.LeaseEnd(), time.Now()), Disk: s.Disk, Hot: s.Hot, Reserves: s.Reserves,
	}
	cfg, origins := n.Current()
	for _, b := range cfg.Buckets {
		if o := origins[b.Name]; o != nil {
			v.S3 = append(v.S3, n.stateOfS3(b.Name, o))
		}
	}
	v.Traffic, v.RecentResponses = n.Traffic.status()
	v.Features = featureFigures(cfg, n.Metrics)
	return v
}

func (n *Nodes) stateOfS3(bucket string, o *origin.Origin) admin.S3Bucket {
	responded, failed := o.LastContact()
	b := admin.S3Bucket{
		Bucket: bucket, Healthy: o.Healthy(), Refused: o.Refused(), DeniesReads: n.Denials.DeniesReads(bucket),
		State: admin.S3Unknown, LastResponse: responded.UTC(),
	}
	if all := o.Faults(); len(all) > 0 {
		b.Fault = all[0].Symptom
	}
	hasFault := !b.Healthy || b.Refused != "" || b.Fault != "" || b.DeniesReads
	hasJustFailed := time.Since(failed) < stateSpan && !failed.Before(responded)
	switch {
	case hasFault, hasJustFailed:
		b.State = admin.S3Failing
	case time.Since(responded) < stateSpan:
		b.State = admin.S3Available
	}
	return b
}
