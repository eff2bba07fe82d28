package run

import (
	"context"
	"slices"
	"time"

	"rookery/internal/config"
	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/origin/hub"
	"rookery/internal/serve"
	servehub "rookery/internal/serve/hub"
	"rookery/node"
)

// useHub makes an origin read from the Hub. h is nil for a bucket that is no mirror.
func useHub(o *origin.Options, p *origin.Protection, h *config.HuggingFace, host *mirror.Host) (err error) {
	if h == nil {
		return nil
	}
	var memos hub.Memos
	if host != nil {
		memos = host
	}
	p.IsForCDN = hub.IsForCDN
	o.Used, o.Explain = nil, nil // S3's prices do not apply
	o.Dialect, err = hub.New(hub.Options{
		Endpoint: h.Endpoint, Token: string(h.Token), Repos: h.Repos, Refresh: h.Refresh, Timeout: h.Timeout,
		AllowLinkLocal: o.AllowLinkLocal, Log: o.Log.With("bucket", o.Name), Now: time.Now, Memos: memos,
	})
	return err
}

// addMirror gives a route the Hub's API. h is nil for a bucket that is no mirror.
func addMirror(r *serve.Route, h *config.HuggingFace) {
	if h != nil {
		servehub.Add(r, h.Repos)
	}
}

// newMirrorHost returns what a node gives to its mirrors. They can be used after startMirrors.
func newMirrorHost(e env, purges *purges) *mirror.Host {
	return &mirror.Host{Purges: purges.state, Purge: purges.purgeReplaced, Log: e.log, Metrics: e.metrics}
}

func startMirrors(e env, host *mirror.Host, cache *node.Node) {
	host.Cache, host.Inventory = cache, cache.Inventory()
	e.life.onStop("mirrors", host.Start())
}

// mirrorsOf returns the mirrors of a generation that has its origins. host is nil if no node runs.
func mirrorsOf(g *generation, host *mirror.Host) map[string]*mirror.Mirror {
	all := map[string]*mirror.Mirror{}
	for i := range g.cfg.Buckets {
		b := &g.cfg.Buckets[i]
		if b.HuggingFace == nil || host == nil {
			continue
		}
		o := mirror.Options{
			Bucket: b.Name, OriginID: b.OriginID(), Refresh: b.HuggingFace.Refresh, NeedsNoLease: b.StaleWithoutLease,
		}
		for _, r := range b.Reserves {
			o.Reserves = append(o.Reserves, r.Match)
		}
		all[b.Name] = mirror.New(host, g.origins[b.Name], o)
	}
	return all
}

// withMirrors passes the reads of mirrors through their readers.
type withMirrors struct {
	*node.Buckets
	mirrors map[string]*mirror.Mirror
}

func (w *withMirrors) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if m := w.mirrors[req.Key.Bucket]; m != nil {
		return m.Reader.Open(ctx, w.Buckets, req)
	}
	return w.Buckets.Open(ctx, req)
}

func hasMirror(cfg *config.Config) bool {
	return slices.ContainsFunc(cfg.Buckets, func(b config.Bucket) bool { return b.HuggingFace != nil })
}
