// Package sicknodes decides which running nodes are no help for a read: those that are far slower than their peers,
// those that cannot use a bucket's S3, and those that have a slow path to it. It joins this node's own findings with
// those that the others gossip.
package sicknodes

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/cluster"
	"rookery/internal/lib/pause"
	"rookery/internal/origin"
	"rookery/internal/peer/mesh"
	"rookery/internal/peer/slowpeers"
)

const checkEvery = 500 * time.Millisecond

// Options are the arguments of New. All are required.
type Options struct {
	Name    string // of this node
	Members *mesh.Members
	// Origins returns the origins of the buckets, by their configured names.
	Origins func() map[string]*origin.Origin
	// Configured returns the configured name of the bucket that clients know by a name.
	Configured func(bucket string) string
	// Announce tells the other nodes.
	Announce func(cluster.Complaints) error
	Now      func() time.Time
	Log      *slog.Logger
	Metrics  *metrics.Set
}

// Watcher follows the health of all nodes. Safe for concurrent use.
type Watcher struct {
	// Speeds gets the measurements of the client for other nodes.
	Speeds slowpeers.Detector

	o      Options
	view   atomic.Pointer[view]
	offers offers
	paths  paths
}

// view is the result of one check. It never changes.
type view struct {
	slow     []string                   // by this node's measurements
	reported []cluster.NameSet          // by each other node's, without repetitions
	unusable map[string]cluster.NameSet // buckets, by node
	offered  map[string]cluster.NameSet // buckets, by node
	delayed  map[string]cluster.NameSet // the buckets whose misses a node is passed over for, by node
}

// slowPaths returns the sorted names of the nodes that are passed over for misses.
func (v *view) slowPaths() []string { return slices.Sorted(maps.Keys(v.delayed)) }

// passedOver returns the sorted names of the nodes that are slow in any way.
func (v *view) passedOver() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.slow, v.slowPaths()))))
}

// New returns a Watcher that knows of no sick node.
func New(o Options) *Watcher {
	w := &Watcher{o: o}
	w.view.Store(new(view))
	o.Metrics.NewGauge("rookery_peer_slow_nodes", func() float64 { return float64(len(w.view.Load().passedOver())) })
	return w
}

// Slow returns the names of the nodes that this node finds slow. The caller must not change them.
func (w *Watcher) Slow() []string { return w.view.Load().slow }

// SlowPaths returns the names of the nodes whose misses others fetch, because S3 responds far later to them. This node
// may be among them.
func (w *Watcher) SlowPaths() []string { return w.view.Load().slowPaths() }

// LacksS3 reports whether a node, which may be this one, cannot use the S3 of a bucket, or has a slow path to it.
func (w *Watcher) LacksS3(node, bucket string) bool {
	buckets := w.view.Load().unusable[node]
	return buckets != 0 && buckets.Has(w.o.Configured(bucket)) || w.hasSlowPath(node, bucket)
}

func (w *Watcher) hasSlowPath(node, bucket string) bool {
	buckets := w.view.Load().delayed[node]
	return buckets != 0 && buckets.Has(w.o.Configured(bucket))
}

// OffersS3 reports whether a node, which may be this one, has reached the S3 of a bucket that an owner lacks.
func (w *Watcher) OffersS3(node, bucket string) bool {
	return w.view.Load().offered[node].Has(w.o.Configured(bucket)) && !w.hasSlowPath(node, bucket)
}

// PassesOver implements peer.ClientOptions.PassesOver. For a copy, another node's report is enough: a successor that
// stands in for a slow owner may have no measurements. While S3 fails, a slow node is better than none.
func (w *Watcher) PassesOver(node, bucket string, isForCopy bool) bool {
	names := func(set cluster.NameSet) bool { return set.Has(node) }
	isReported := isForCopy && slices.ContainsFunc(w.view.Load().reported, names)
	isSlow := isReported || w.Speeds.Peer(node).IsPassedOver(w.o.Now())
	return isSlow && w.canFetch(bucket)
}

// PassesOverForList reports whether this node should fetch a list from S3 in place of the list's owner.
func (w *Watcher) PassesOverForList(owner, bucket string) bool {
	hasFasterPath := w.hasSlowPath(owner, bucket) && !w.hasSlowPath(w.o.Name, bucket) && w.canFetch(bucket)
	return hasFasterPath || w.PassesOver(owner, bucket, false)
}

func (w *Watcher) canFetch(bucket string) bool {
	at := w.o.Origins()[w.o.Configured(bucket)]
	return at != nil && at.Healthy() && at.IsReachable()
}

// unreachable returns the buckets whose S3 this node cannot reach.
func (w *Watcher) unreachable() cluster.NameSet {
	var names []string
	for name, at := range w.o.Origins() {
		if !at.IsReachable() {
			names = append(names, name)
		}
	}
	return cluster.NameSetOf(names...)
}

// Run watches the nodes until ctx ends. Call it once.
func (w *Watcher) Run(ctx context.Context) {
	defer w.offers.probers.Wait()
	defer w.paths.probers.Wait()
	var announced cluster.Complaints
	for pause.For(ctx, checkEvery) == nil {
		if own := w.check(ctx); own != announced {
			announced = own
			_ = w.o.Announce(own) // fails only if the node is closing
		}
	}
}

// check replaces the view, and returns this node's complaints.
func (w *Watcher) check(ctx context.Context) cluster.Complaints {
	members, _ := w.o.Members.All()
	w.Speeds.SetMembers(len(members), func(name string) bool {
		isListed, _ := w.o.Members.Known(name)
		return isListed
	})
	v := &view{
		slow: w.Speeds.Slow(w.o.Now()), unusable: map[string]cluster.NameSet{}, offered: map[string]cluster.NameSet{},
	}
	for i := range members {
		if m := &members[i]; m.Name != w.o.Name && m.State != cluster.Failed {
			v.add(m.Name, m.Complaints)
		}
	}
	origins, all := w.o.Origins(), ownersOf(members)
	others := all.beside(w.o.Name)
	own := w.paths.update(ctx, origins, others, w.view.Load().delayed[w.o.Name])
	own.Buckets, own.Offered = w.unreachable(), w.offers.update(ctx, origins, others.unusable())
	v.add(w.o.Name, own)
	all[w.o.Name] = own // gossip may have older ones
	v.delayed = all.slowPaths(maps.Keys(origins))
	w.report(w.view.Swap(v), v)
	own.Nodes = cluster.NameSetOf(v.slow...)
	return own
}

func (v *view) add(node string, said cluster.Complaints) {
	if buckets := said.Offered | said.Prompt; buckets != 0 {
		v.offered[node] = buckets
	}
	if said.Buckets != 0 {
		v.unusable[node] = said.Buckets
	}
	if said.Nodes != 0 && !slices.Contains(v.reported, said.Nodes) {
		v.reported = append(v.reported, said.Nodes)
	}
}

// complaintAbout returns the log message for a node that is passed over.
func (v *view) complaintAbout(node string) string {
	if slices.Contains(v.slow, node) {
		return "a node is far slower than the others, using other nodes instead"
	}
	return "a node has a slow path to S3, using other nodes for its misses"
}

// report shows a change of the slow nodes in the log and the metrics.
func (w *Watcher) report(old, current *view) {
	before, now := old.passedOver(), current.passedOver()
	series := func(node string) string { return fmt.Sprintf("rookery_peer_slow{peer=%q}", node) }
	for _, node := range now {
		if !slices.Contains(before, node) {
			w.o.Metrics.GetOrCreateGauge(series(node), nil).Set(1)
			w.o.Log.Warn(current.complaintAbout(node), "peer", node)
		}
	}
	for _, node := range before {
		if !slices.Contains(now, node) {
			w.o.Metrics.UnregisterMetric(series(node))
			w.o.Log.Info("a slow node is used again", "peer", node)
		}
	}
}
