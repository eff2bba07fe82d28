package run

import (
	"context"
	"slices"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/purge/follow"
	"rookery/internal/run/access"
	"rookery/internal/run/passedlists"
	"rookery/internal/serve"
	"rookery/internal/tier/redis"
	"rookery/node"
)

// generation contains everything that belongs to one configuration and that a reload may
// replace. Immutable.
type generation struct {
	number    uint64 // the first is 1
	cfg       *config.Config
	views     object.Views              // of cfg
	twinViews map[string]object.Views   // views.ForTwins; a write needs them for each of its names
	origins   map[string]*origin.Origin // by bucket name
	mirrors   map[string]*mirror.Mirror // by bucket name
	redis     *redis.Tier               // nil for none
	admin     *admin.Settings
	end       context.CancelFunc // stops what the policy has started
	guards    *access.Guards     // nil until the first policy exists
}

// origin returns the origin of the bucket that clients know by a name; nil if a reload has removed it.
func (g *generation) origin(bucket string) *origin.Origin {
	if b := g.cfg.Bucket(bucket); b != nil {
		return g.origins[b.Name]
	}
	return nil
}

// closeRedis closes the generation's Redis, unless it is kept. Reads that began with it go to S3.
func (g *generation) closeRedis(kept *redis.Tier) {
	if g.redis != nil && g.redis != kept {
		g.redis.Close()
	}
}

// tierOf returns the Redis of a bucket; nil for none.
func (g *generation) tierOf(b *config.Bucket) node.Tier {
	if g.cfg.RedisOf(b) == nil {
		return nil
	}
	return g.redis
}

// nodeBuckets returns the node's settings for the buckets.
func (g *generation) nodeBuckets(f *follow.Follower, passed *passedlists.Buckets) map[string]node.Bucket {
	all := make(map[string]node.Bucket, len(g.cfg.Buckets))
	for i := range g.cfg.Buckets {
		b := &g.cfg.Buckets[i]
		var source node.Origin = g.origins[b.Name]
		if m := g.mirrors[b.Name]; m != nil {
			source = m.Origin
		}
		freshness, rules := freshnessOf(b)
		freshness.TTLFrom = passed.Ended(b.Name)
		for i := range rules {
			rules[i].TTLFrom = freshness.TTLFrom
		}
		freshness.MayResolvePaths = !hasLiteralNames(b, g.origins[b.Name])
		var isFollowed func() bool
		var observe func(*object.Info)
		if origin := b.OriginID(); b.IsFollowed() {
			isFollowed = func() bool { return f.IsFollowed(b.Name, origin) }
		}
		if b.IsFollowed() && !b.S3.IsAWS() {
			observe = func(info *object.Info) { f.NoticeReplica(b.Name, info) }
		}
		all[b.Name] = node.Bucket{
			Origin: source, OriginID: b.OriginID(), Freshness: freshness,
			Rules: rules, IsFollowed: isFollowed, Observe: observe, Retry: retryOf(&b.S3), Tier: g.tierOf(b),
			IsSparse: !b.FillChunks, HasVariants: b.HasVariants(),
			IsPlainHTTP: b.S3.IsPlainHTTP(), RevalidatesByGet: b.S3.WebServer || g.mirrors[b.Name] != nil,
			TagHeaders: b.TagHeaders, StaleWithoutLease: b.StaleWithoutLease,
			PassesLists: func() bool { return passed.IsPassed(b.Name) },
			Lists:       b.Lists, Parallel: b.S3.Protection.Parallel, Tiers: b.Tiers, Writes: b.WritePolicy(),
		}
	}
	return all
}

// freshnessOf returns a bucket's policies. What clients' own requests have cached counts only with auth.s3.
func freshnessOf(b *config.Bucket) (object.Freshness, object.FreshnessRules) {
	freshness, rules := b.Freshness, slices.Clone(b.Rules)
	freshness.TrustsClients = b.Auth.S3.Enabled
	for i := range rules {
		rules[i].TrustsClients = b.Auth.S3.Enabled
	}
	return freshness, rules
}

// retryOf returns the policy for retries. A body may stall for longer than the timeout of a request, so that a silent
// GET is always retried.
func retryOf(s *config.S3) node.Retry {
	r, timeout := s.Protection.Retry, s.Timeout
	for i := range s.Replicas {
		timeout = max(timeout, s.Replicas[i].Timeout)
	}
	return node.Retry{
		MaxAttempts: r.MaxAttempts, InitialBackoff: r.InitialBackoff, MaxBackoff: r.MaxBackoff,
		MaxRefusedAttempts: r.MaxRefusedAttempts, StallLimit: max(node.DefaultStallLimit, timeout+timeout/2),
	}
}

// draft is a generation that is being prepared. origins.open and routes.prepare fill it in.
type draft struct {
	before      *generation // the generation in use; an empty one for the first draft
	next        generation
	opened      []*origin.Origin // the origins that the draft has opened itself
	openedRedis *redis.Tier      // nil unless the draft has opened it itself
	policy      serve.Policy     // without a Reader
}

// newDraft returns a draft that has opened nothing. before is nil for the first generation.
func newDraft(before *generation, cfg *config.Config) *draft {
	if before == nil {
		before = &generation{cfg: new(config.Config)}
	}
	next := generation{
		number: before.number + 1, cfg: cfg, views: cfg.Views(), admin: adminSettings(cfg), end: func() {},
	}
	next.twinViews = next.views.ForTwins()
	return &draft{before: before, next: next}
}

// drop closes what an unused draft has opened.
func (d *draft) drop() {
	d.next.end()
	for _, o := range d.opened {
		o.Close()
	}
	if d.openedRedis != nil {
		d.openedRedis.Close()
	}
}

func adminSettings(cfg *config.Config) *admin.Settings {
	names, paths := make([]string, len(cfg.Buckets)), make(map[string]string, len(cfg.Buckets))
	var mirrors []string
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		names[i], paths[b.Name] = b.Name, b.PathPrefix
		if b.HuggingFace != nil {
			mirrors = append(mirrors, b.Name)
		}
	}
	var tokens []admin.NamedToken
	for _, t := range cfg.Admin.Tokens {
		tokens = append(tokens,
			admin.NamedToken{Name: t.Name, Token: string(t.Token), Actions: t.Actions, Buckets: t.Buckets})
	}
	return admin.NewSettings(string(cfg.Admin.Token), names, cfg.Views()).WithPaths(paths).WithMirrors(mirrors).
		WithStores(cfg.StoreViews(), cfg.Events.WebhookEndpoint).WithTokens(tokens)
}
