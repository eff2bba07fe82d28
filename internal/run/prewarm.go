package run

import (
	"cmp"
	"context"
	"math"
	"path/filepath"
	"slices"
	"time"

	"rookery/admin"
	"rookery/internal/lib/sendgate"
	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/peer/mesh"
	"rookery/internal/prewarm"
	"rookery/node"
	"rookery/ring"
)

// openPrewarm prepares the tasks that fill the cache.
func openPrewarm(e env, w *warmer, others *mesh.Mesh) *prewarm.Tasks {
	o := prewarm.Options{
		Name: e.cfg.Node.Name, Dir: filepath.Join(e.cfg.Node.DataDir, "prewarm"),
		Node: w, Find: w.find, Log: e.log, Metrics: e.metrics,
	}
	if !e.cfg.Cluster.Alone() {
		o.Peers = prewarm.MeshPeers{Mesh: others}
	}
	tasks := prewarm.New(o)
	e.life.onStop("prewarming", tasks.Close)
	return tasks
}

// inAllZones lets tasks reach the other zones.
func inAllZones(tasks *prewarm.Tasks, m *membership) *prewarm.Zones {
	return &prewarm.Zones{Tasks: tasks, Mesh: m.mesh, Others: func() map[string][]string {
		others, near := map[string][]string{}, m.ring.Load()
		for _, node := range cmp.Or(m.allZones, m.ring).Load().Members() {
			if zone := m.members.Zone(node); !near.Has(node) {
				others[zone] = append(others[zone], node)
			}
		}
		return others
	}}
}

// warmer reads objects that no client waits for. It implements prewarm.Node, and is immutable.
type warmer struct {
	live      *current
	cache     *node.Node
	gate      *sendgate.Gate
	ring      *ring.Ring
	held      func(object.Key) (admin.Held, bool) // describes a cached object
	diskBytes int64                               // of this node
}

func (w *warmer) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	w.gate.Wait(ctx)
	if w.isHidden(req.Key.Bucket) {
		return nil, object.ErrUnknownBucket
	}
	if m := w.live.get().mirrors[req.Key.Bucket]; m != nil {
		return mirror.Warmer{Reader: m.Reader}.Open(ctx, req)
	}
	return w.cache.Open(ctx, req)
}

// isHidden reports whether "*" must not show a bucket. A task may have begun before the reload that
// protected the bucket, or at a node with another configuration.
func (w *warmer) isHidden(bucket string) bool {
	cfg := w.live.config()
	return cfg.Bucket(object.Every) != nil && cfg.Views().Hides(bucket)
}

func (w *warmer) List(ctx context.Context, o *prewarm.Order, token string) ([]object.Listed, string, error) {
	bucket, prefix := o.Bucket, o.Prefix
	if w.isHidden(bucket) {
		return nil, "", object.ErrUnknownBucket
	}
	if m := w.live.get().mirrors[bucket]; m != nil {
		return mirror.Warmer{Reader: m.Reader}.List(ctx, prefix, token, o.Filter.Wants)
	}
	text, err := listAtS3(ctx, w.cache, object.Query{
		Key: object.Key{Bucket: bucket}, List: object.List{Prefix: prefix, Token: token, MaxKeys: object.MaxListKeys},
	})
	if err != nil {
		return nil, "", err
	}
	objects, next, err := s3client.ParseList(text)
	return slices.DeleteFunc(objects, func(l object.Listed) bool { return !o.Filter.Wants(l.Name) }), next, err
}

func (w *warmer) Busy(bucket string) string {
	o := w.live.origin(bucket)
	switch {
	case o == nil: // a reload has removed the bucket, and reads fail
		return ""
	case !o.Healthy():
		return "S3 does not answer"
	case !w.cache.HalfFree():
		return "clients need the memory for fetches"
	case !o.HasRoom():
		return prewarm.S3HasNoRoom
	}
	return ""
}

func (w *warmer) Ring() *ring.Snapshot { return w.ring.Load() }

func (w *warmer) IsStored(key object.Key, info *object.Info, extent int64) bool {
	m := w.live.get().mirrors[key.Bucket]
	if m != nil && info != nil && (mirror.Warmer{Reader: m.Reader}).IsElsewhere(key, extent) {
		return true
	}
	if info == nil {
		held, ok := w.held(key)
		if !ok || held.Info.Size > object.ExtentBytes || time.Since(held.Info.Validated) >= held.Fresh {
			return false
		}
		info = &held.Info
	}
	return w.cache.IsStored(key, info, extent)
}

// find implements prewarm.Finder.
func (w *warmer) find(ctx context.Context, bucket string, o object.Listed) (f prewarm.Found) {
	key := object.Key{Bucket: bucket, Name: o.Name}
	if w.live.config().Bucket(bucket) == nil || w.isHidden(bucket) {
		return f
	}
	if m := w.live.get().mirrors[bucket]; m != nil {
		key.Name = mirror.Warmer{Reader: m.Reader}.Home(ctx, key)
	}
	key = w.cache.WithOriginID(key)
	cached := w.cache.Survey(ctx, key)
	isReplaced := cached.Info != nil && o.Size >= 0 && o.Size != cached.Info.Size // as a list says
	if !isReplaced {
		f.Bytes, f.IsWhole = cached.Bytes, cached.IsWhole()
	}
	if f.IsWhole {
		f.IsExpired = !w.cache.Inventory().IsFresh(key, cached.Info)
	} else if cached.Silent != "" {
		f.Unknown = cached.Silent + " did not answer"
	}
	return f
}

// DiskBytes assumes that the capacities of the nodes are in proportion to their weights. A node that is not in the ring
// assumes that each member has its own capacity.
func (w *warmer) DiskBytes() int64 {
	now := w.ring.Load()
	if share := now.Share(w.live.config().Node.Name); share > 0 {
		return int64(math.Round(float64(w.diskBytes) / share))
	}
	return w.diskBytes * int64(max(1, len(now.Members())))
}
