package run

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/auth/limit"
	"rookery/internal/config"
	"rookery/internal/derive/compress"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/purge/events"
	"rookery/internal/run/access"
	"rookery/internal/serve"
	serveevents "rookery/internal/serve/events"
	"rookery/internal/serve/hooks"
	"rookery/internal/serve/sts"
)

// routes turns a configuration into the gateway's policy. It is immutable, and has what the handlers of all
// generations share.
type routes struct {
	live      *current
	clientCAs *clientCAs
	media     *media
	streams   *serveevents.Streams
	audit     *audit.Log
	log       *slog.Logger
	metrics   *metrics.Set

	hasPersonalHeader func(object.Key) bool
}

// liveParts are what handlers need from a running node.
type liveParts struct {
	feed  *events.Feed // nil if no node runs
	audit *audit.Log   // nil for none
	// hasPersonalHeader is as in serve.S3Access.
	hasPersonalHeader func(object.Key) bool
}

func newRoutes(e env, live *current, clientCAs *clientCAs, media *media, p liveParts) *routes {
	streams := serveevents.New(serveevents.Options{
		Feed: p.feed, HasEvents: live.hasEvents, Metrics: e.metrics,
		MaxStreams: func() int { return live.config().Events.MaxStreams },
	})
	return &routes{
		live: live, clientCAs: clientCAs, media: media, streams: streams,
		audit: p.audit, log: e.log, metrics: e.metrics, hasPersonalHeader: p.hasPersonalHeader,
	}
}

// start prepares the first draft and puts it into use. The shutdown ends the policy that is in use then.
func (rs *routes) start(life *lifecycle, first *draft) error {
	if err := rs.prepare(context.Background(), first); err != nil {
		first.next.end()
		return err
	}
	rs.live.set(first.next)
	life.onStop("policy", func() { rs.live.get().end() })
	return nil
}

// prepare gives a draft its guards and its policy. The goroutines that it starts, for example to fetch keys, end with
// ctx or with the generation, also if it fails.
func (rs *routes) prepare(ctx context.Context, d *draft) error {
	ctx, d.next.end = context.WithCancel(ctx)
	cfg := d.next.cfg
	guards, err := access.New(ctx, cfg, access.Options{
		Previous: d.before.guards, Certificates: rs.clientCAs.forGuards(cfg), Log: rs.log, Metrics: rs.metrics,
	})
	if err != nil {
		return err
	}
	p, views, compiled := serverPolicy(cfg), cfg.Views(), map[string]*hooks.Hooks{}
	hidden := views.Hidden()
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		r := rs.routeOf(b, guards.Bucket(b.Name), views, hidden)
		r.S3Connections, r.S3Uploads = s3Connections(cfg, &b.S3), s3Uploads(cfg, &b.S3)
		r.LiteralNames = hasLiteralNames(b, d.next.origins[b.Name])
		if compiled[b.Name], err = rs.addHooks(&r, b); err != nil {
			return err
		}
		if err := rs.addVariants(ctx, &r, cfg, b, compiled[b.Name]); err != nil {
			return err
		}
		p.Routes = append(p.Routes, r)
	}
	for i := range p.Routes {
		p.Routes[i].Protections = protectionsOf(cfg, &cfg.Buckets[i], compiled)
	}
	p.Endpoints = sts.New(guards.Sessions(), rs.audit, rs.metrics)
	d.policy, d.next.guards = p, guards
	return nil
}

// serverPolicy returns the policy without its routes.
func serverPolicy(cfg *config.Config) serve.Policy {
	return serve.Policy{
		Domain: cfg.Server.Domain, AllowedHosts: cfg.Server.AllowedHosts, Probes: cfg.Server.Probes,
		MaxRequests: cfg.Server.MaxConcurrentRequests, NoAccessLog: !cfg.Log.Access,
		OnlyLocal:      cfg.Server.IsOnlyLocal(),
		AccessFilter:   accessFilter(&cfg.Log.Filter),
		TrustedProxies: auth.NewNetworks(cfg.Server.TrustedProxies),
		Addresses:      auth.NewAddresses(cfg.Server.IPFilter.Allow, cfg.Server.IPFilter.Block),
		Rates:          rates(&cfg.Server.RateLimits), SlowAfter: cfg.Log.Slow,
		MaxHeaderBytes: cfg.Server.SecurityLimits.MaxHeaderBytes,
		MaxURIBytes:    cfg.Server.SecurityLimits.MaxURIBytes, AnswerWithin: cfg.Server.RequestTimeout,
		MaxBodyBytes:  cfg.Server.SecurityLimits.MaxBodyBytes,
		RefuseParents: cfg.Server.RefuseParents, Uploads: serve.UploadLimits(cfg.Server.Uploads),
	}
}

// routeOf returns a bucket's route, without its hooks and variants. hidden are the names that "*" must not show.
func (rs *routes) routeOf(b *config.Bucket, allowed access.Bucket, views object.Views, hidden []string) serve.Route {
	r := serve.Route{
		Bucket: b.Name, PathPrefix: b.PathPrefix, Region: b.S3.Region, Guard: allowed.Guard,
		BearerChallenge: b.Auth.BearerChallenge, AnonymousLists: b.AnonymousLists, TrustsCDN: b.TrustCDN,
		ClientCacheControl: b.ClientCacheControl, NoAnonymousVersions: !b.AnonymousVersions,
		NoTokenVersions: !b.TokenVersions && !b.AnonymousVersions, TrustsPublic: b.TrustPublic || b.TrustCDN,
		S3Access:    rs.s3Access(b, allowed, views),
		OwnedBy:     rs.live.isOwnedBy,
		CORSOfS3:    rs.live.corsOfS3(b),
		Buckets:     rs.live.bucketsOfS3(b),
		HasBucket:   rs.live.existsAtS3(b),
		Hidden:      hidden,
		AuditReads:  b.AuditReads,
		MaxRequests: b.MaxConcurrentRequests, Rates: rates(&b.RateLimits), CORS: corsOf(b.CORS),
		PrefixOnly: !b.NameInPath, Writes: b.Writes, NoDisk: b.Tiers.NoDisk,
		Passthrough: serve.Passthrough(b.Passthrough), Uploads: serve.UploadLimits(b.Uploads),
		IndexDocument: b.IndexDocument, ErrorDocument: b.ErrorDocument, PlusIsSpace: b.PlusIsSpace,
		WebServer: b.S3.WebServer, Freshness: b.Freshness, Rules: b.Rules,
		HasStrongNames: b.HasPolicy((*object.Freshness).IsStronglyConsistent),
	}
	rs.addGraphQL(&r, b)
	addMirror(&r, b.HuggingFace)
	if b.Events {
		rs.streams.AddTo(&r)
	}
	r.IgnoresParameter = ignoredParameters(b, r.StreamParameters)
	return r
}

// addVariants gives a route the handlers that serve something else in place of an object.
func (rs *routes) addVariants(
	ctx context.Context, r *serve.Route, cfg *config.Config, b *config.Bucket, compiled *hooks.Hooks,
) error {
	images, info, err := rs.media.imageHandlers(ctx, r, &b.Images)
	if err != nil {
		return fmt.Errorf("bucket %s: images: %w", b.Name, err)
	}
	videos, err := rs.media.videoHandler(ctx, r, cfg, b)
	if err != nil {
		return fmt.Errorf("bucket %s: video: %w", b.Name, err)
	}
	marks := r.Originals // transforms add their own rule to it
	// The handlers run in this order. One is nil if the bucket does not have its feature.
	r.Variants = []serve.Middleware{
		refuseWithheldVideo(b, marks),
		transformOrElse(r, b, compiled,
			videos,
			images,
			compress.New(compress.Options(b.Compress)),
		),
		info,
	}
	return nil
}

// accessFilter returns nil if all requests are logged.
func accessFilter(f *config.AccessFilter) *serve.AccessFilter {
	if reflect.DeepEqual(*f, config.AccessFilter{Ratio: 1}) {
		return nil
	}
	g := &serve.AccessFilter{Buckets: f.Buckets, Paths: f.Paths, Except: f.Except, Slower: f.Slower, Share: f.Ratio}
	for _, r := range f.Statuses {
		g.Statuses = append(g.Statuses, [2]int{r.First, r.Last})
	}
	return g
}

func corsOf(rules []config.CORSRule) []serve.CORSRule {
	all := make([]serve.CORSRule, len(rules))
	for i, r := range rules {
		all[i] = serve.CORSRule(r)
	}
	return all
}

func rates(l *config.RateLimits) limit.Rates {
	return limit.Rates{
		Total: limit.Rate(l.Total), PerAddress: limit.Rate(l.PerAddress), PerSubject: limit.Rate(l.PerSubject),
	}
}
