package run

import (
	"context"
	"io"
	"path/filepath"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/prewarm"
	"rookery/ring"
)

// openPrewarm prepares the tasks that fill the cache.
func (n *Node) openPrewarm(context.Context) error {
	o := prewarm.Options{
		Name: n.cfg.Node.Name, Dir: filepath.Join(n.cfg.Node.DataDir, "prewarm"),
		Node: prewarmNode{n}, Log: n.log, Metrics: n.metrics,
	}
	if !n.cfg.Cluster.Alone() {
		o.Peers = prewarm.MeshPeers{Mesh: n.mesh}
	}
	tasks := prewarm.New(o)
	n.prewarm.Store(tasks)
	n.onClose("prewarming", func(context.Context) error {
		tasks.Close()
		return nil
	})
	return nil
}

// prewarmNode implements prewarm.Node.
type prewarmNode struct{ *Node }

func (n prewarmNode) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	n.sendGate.Wait(ctx)
	if n.isHidden(req.Key.Bucket) {
		return nil, object.ErrUnknownBucket
	}
	return n.node.Open(ctx, req)
}

// isHidden reports whether "*" must not show a bucket. A task may have begun before the reload that
// protected the bucket, or at a node with another configuration.
func (n prewarmNode) isHidden(bucket string) bool {
	cfg := n.current().cfg
	return cfg.Bucket(object.Every) != nil && cfg.Views().Hides(bucket)
}

// List requests the page from S3 even if lists are cached, because objects may be new.
func (n prewarmNode) List(ctx context.Context, bucket, prefix, token string) ([]object.Listed, string, error) {
	if n.isHidden(bucket) {
		return nil, "", object.ErrUnknownBucket
	}
	q := object.Query{
		Key: object.Key{Bucket: bucket}, List: object.List{Prefix: prefix, Token: token, MaxKeys: object.MaxListKeys},
	}
	a, err := n.node.OwnQuery(ctx, q, &object.CacheControl{
		NoCache: true, NoStore: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit,
	})
	if err != nil {
		return nil, "", err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		return nil, "", err
	}
	return s3client.ParseList(string(text))
}

func (n prewarmNode) Busy(bucket string) string {
	o := n.current().origin(bucket)
	switch {
	case o == nil: // a reload has removed the bucket, and reads fail
		return ""
	case !o.Healthy():
		return "S3 does not answer"
	case !o.HasRoom():
		return "clients need the requests to S3"
	case !n.node.HalfFree():
		return "clients need the memory for fetches"
	}
	return ""
}

func (n prewarmNode) Ring() *ring.Snapshot { return n.ring.Load() }

func (n prewarmNode) IsStored(key object.Key, info *object.Info, extent int64) bool {
	if info == nil {
		held, ok := n.views.cache.Held(key)
		if !ok || held.Info.Size > object.ExtentBytes || time.Since(held.Info.Validated) >= held.Fresh {
			return false
		}
		info = &held.Info
	}
	return n.node.IsStored(key, info, extent)
}

// DiskBytes assumes that all nodes have the same capacity.
func (n prewarmNode) DiskBytes() int64 {
	return n.cfg.Cache.DiskBytes * int64(max(1, len(n.ring.Load().Members())))
}
