package run

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/wholefile"
	"rookery/internal/purge/follow"
	"rookery/internal/run/passedlists"
	"rookery/internal/serve"
	"rookery/node"
)

// retireDelay is how long the goroutines of a replaced policy continue. Requests that began
// under that policy may still be authenticating.
const retireDelay = 30 * time.Second

// follower applies a configuration to a part that outlasts reloads. It cannot fail.
type follower func(*config.Config)

// generations prepares the generations after the first, puts them into use, and retires their predecessors. Its caller
// holds the reloader's permit.
type generations struct {
	live       *current
	origins    *origins
	routes     *routes
	cache      *node.Node
	core       *serve.Core
	follower   *follow.Follower
	passed     *passedlists.Buckets
	wrapReader func(serve.Reader) serve.Reader // Options.WrapReader
	// beforeAll gets a new configuration before any part uses it.
	beforeAll follower
	// The followers get a new configuration before and after the gateway gets its policy.
	beforePolicy, afterPolicy []follower

	retired sync.WaitGroup
	closing chan struct{} // closed when the node begins to close
}

// prepared is a complete draft that the cache and the gateway have accepted.
type prepared struct {
	draft   *draft
	buckets *node.Buckets
	policy  serve.Prepared
}

// prepare creates the next generation. It fails if one of the noted files was not complete. If it returns an error,
// everything it opened is closed.
func (g *generations) prepare(ctx context.Context, cfg *config.Config, noted wholefile.Versions) (prepared, error) {
	d := newDraft(g.live.get(), cfg)
	p, err := g.complete(ctx, d)
	if err = cmp.Or(noted.Check(), err); err != nil {
		d.drop()
		return prepared{}, err
	}
	return p, nil
}

func (g *generations) complete(ctx context.Context, d *draft) (prepared, error) {
	if err := g.origins.open(ctx, d); err != nil {
		return prepared{}, err
	}
	g.passed.Narrow(d.next.cfg)
	buckets := g.cache.Prepare(d.next.nodeBuckets(g.follower, g.passed))
	if err := g.routes.prepare(context.Background(), d); err != nil {
		return prepared{}, err
	}
	d.policy.Reader = readerOf(buckets, &d.next, g.wrapReader)
	d.policy.Filler = buckets
	policy, err := g.core.Prepare(d.policy)
	return prepared{draft: d, buckets: buckets, policy: policy}, err
}

// readerOf returns the reader of a policy. It reads the buckets that the policy's guards were
// made for, even if a reload replaces them while a guard decides. wrap may be nil.
func readerOf(b *node.Buckets, g *generation, wrap func(serve.Reader) serve.Reader) serve.Reader {
	var reader serve.Reader = b
	if len(g.mirrors) > 0 {
		reader = &withMirrors{b, g.mirrors}
	}
	if wrap != nil {
		return wrap(reader)
	}
	return reader
}

// use replaces the current generation. This cannot fail. A client's request uses one
// policy throughout, which includes its buckets. So the order of the changes matters only to
// other nodes: they find a new bucket before its first client does.
func (g *generations) use(p prepared) {
	d, cfg := p.draft, p.draft.next.cfg
	g.beforeAll(cfg)
	g.origins.useS3(d)
	g.live.set(d.next)
	g.cache.Use(p.buckets)
	g.passed.Use(cfg)
	g.origins.useRedis(d)
	g.cache.Bound(maxWaitingReads(cfg.Server.MaxConcurrentRequests))
	for _, follow := range g.beforePolicy {
		follow(cfg)
	}
	g.core.Use(p.policy)
	for _, follow := range g.afterPolicy {
		follow(cfg)
	}
	g.retire(d.before, g.live.get())
}

// retire closes what only the previous generation used, once the requests that began with it
// have ended.
func (g *generations) retire(before, now *generation) {
	g.retired.Go(func() {
		defer before.end()
		before.closeRedis(now.redis)
		for name, o := range before.origins {
			if now.origins[name] != o {
				o.Close()
			}
		}
		select {
		case <-time.After(retireDelay):
		case <-g.closing:
		}
	})
}

// close ends the delay of all retired generations, and waits for them.
func (g *generations) close() {
	close(g.closing)
	g.retired.Wait()
}

// levelFollower sets the level of the log. level may be nil.
func levelFollower(level *slog.LevelVar) follower {
	return func(cfg *config.Config) {
		if level != nil {
			level.Set(cfg.Log.Level)
		}
	}
}
