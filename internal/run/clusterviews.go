package run

import (
	"context"
	"encoding/hex"
	"net/url"
	"slices"
	"strconv"
	"time"

	"rookery/admin"
	"rookery/internal/hottest"
	"rookery/internal/mesh"
	"rookery/internal/object"
)

// nodesView returns the state of all members.
func (n *Node) nodesView(ctx context.Context) []admin.NodeView {
	byName := map[string]mesh.Reply[*admin.NodeStatus]{}
	for _, a := range mesh.Gather(ctx, n.mesh, statusPath, nil, n.status()) {
		byName[a.Node] = a
	}
	var all []admin.NodeView
	for _, m := range n.clusterView().Members {
		v := admin.NodeView{Member: m, Reason: "the node has joined just now"}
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

// status returns this node's state.
func (n *Node) status() *admin.NodeStatus {
	s := n.stats()
	v := &admin.NodeStatus{
		Health: n.health(), Ready: n.readiness(), Lease: admin.NewLease(n.purges.LeaseEnd(), time.Now()), Disk: s.Disk, Hot: s.Hot,
	}
	current := n.current()
	for _, b := range current.cfg.Buckets {
		if o := current.origins[b.Name]; o != nil {
			state := admin.S3Bucket{Bucket: b.Name, Healthy: o.Healthy(), Refused: o.Refused()}
			if all := o.Faults(); len(all) > 0 {
				state.Fault = all[0].Symptom
			}
			v.S3 = append(v.S3, state)
		}
	}
	v.Traffic = n.traffic()
	return v
}

// copiesOf returns what each node has cached of an object.
func (n *Node) copiesOf(ctx context.Context, key object.Key) []admin.Copy {
	query := url.Values{"bucket": {key.Bucket}, "name": {key.Name}, "version": {key.Version}}
	var all []admin.Copy
	var large *admin.Info
	for _, a := range mesh.Gather(ctx, n.mesh, heldPath, query, n.describeHeld(key)) {
		c := admin.Copy{Node: a.Node, Held: a.Value}
		if a.Err != nil {
			c.Held, c.Reason = nil, a.Err.Error()
		}
		if c.Held != nil && c.Held.Extents > 1 && (large == nil || c.Node == c.Held.Owners[0].Owner) {
			large = c.Held
		}
		all = append(all, c)
	}
	if large == nil {
		return all
	}
	query.Set("content", large.Version)
	query.Set("size", strconv.FormatInt(large.SizeBytes, 10))
	for _, a := range mesh.Gather(ctx, n.mesh, chunksPath, query, n.chunksOf(query)) {
		at := slices.IndexFunc(all, func(c admin.Copy) bool { return c.Node == a.Node })
		if at >= 0 && a.Err == nil {
			all[at].Chunks = a.Value
		}
	}
	return all
}

// chunksOf returns the chunks of a version on this node's disk. The query names the object, the version
// of its bytes, and its size.
func (n *Node) chunksOf(q url.Values) *admin.Chunks {
	content, err := hex.DecodeString(q.Get("content"))
	size, errSize := strconv.ParseInt(q.Get("size"), 10, 64)
	var version object.Version
	if err != nil || errSize != nil || len(content) != len(version) {
		return nil
	}
	copy(version[:], content)
	key := n.node.Placed(keyOf(q))
	chunks := admin.HeldChunks(size, func(chunk int64) bool { return n.store.Has(key, version, chunk) })
	return &chunks
}

// keyOf reads the key from the query that copiesOf sends.
func keyOf(q url.Values) object.Key {
	return object.Key{Bucket: q.Get("bucket"), Name: q.Get("name"), Version: q.Get("version")}
}

// describeHeld returns what this node has cached of an object; nil for nothing.
func (n *Node) describeHeld(key object.Key) *admin.Info {
	held, ok := n.held(key)
	if !ok {
		return nil
	}
	v := admin.Describe(key, &held, n.node.Owners, time.Now())
	return &v
}

// hottestView returns the objects and prefixes that clients read most, on all nodes together.
func (n *Node) hottestView(ctx context.Context, bucket string) admin.Hottest {
	all := mesh.Gather(ctx, n.mesh, hottestPath, url.Values{"bucket": {bucket}}, n.hottest.Lists(bucket))
	v := admin.Hottest{Missing: faults(all)}
	var lists []hottest.Lists
	for _, a := range all {
		if a.Err == nil {
			v.Nodes, lists = append(v.Nodes, a.Node), append(lists, a.Value)
		}
	}
	v.Lists = hottest.Merge(lists...)
	return v
}
