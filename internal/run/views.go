package run

import (
	"context"
	"strings"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/prewarm"
	"rookery/internal/run/sicknodes"
	"rookery/internal/run/status"
	"rookery/internal/run/withdrawal"
	"rookery/node"
	"rookery/store"
)

// views are what the admin listener shows of this node and its cluster.
type views struct {
	council   *status.Council
	health    *status.Health
	cache     *status.Cache
	copies    *status.Copies
	hottest   *status.Hottest
	traffic   *status.Traffic
	nodes     *status.Nodes
	explainer *status.Explainer
	purges    *status.PurgeHistory
	savings   *status.Savings
	clients   *status.Savings
	forecasts *status.Forecasts
	tail      *status.Tail
	sightings *status.SightingsKeeper
}

// viewSources are the parts that the views read.
type viewSources struct {
	live       *current
	disk       *store.Store
	cache      *node.Node
	purges     *purges
	membership *membership
	telemetry  *telemetry
	reloader   *reloader
	ordered    func() status.OrderedCertificate
	withdrawal *withdrawal.Watcher
	refusals   *refusals
	unseen     *unseenWriters
	sick       *sicknodes.Watcher
}

// newViews creates the views. They must not be read before the membership has joined.
func newViews(e env, s viewSources) *views {
	v, c, t := new(views), &e.cfg.Cluster, s.telemetry
	others, state, current := s.membership.mesh, s.purges.state, s.live.withOrigins
	seen := &s.membership.sightings
	v.council = &status.Council{
		Mesh: others, Status: s.purges.council.Status, Founder: founderText(c), Expect: max(c.Expect, 1),
		Recovers: c.RecoverAfter > 0, Node: e.cfg.Node.Name, NamesUsedTwice: s.membership.namesUsedTwice,
	}
	v.health = &status.Health{
		Node: e.cfg.Node.Name, Version: e.options.Version, Store: s.disk, Purges: state,
		Council: v.council, Current: current, Progress: e.life.progress, Ordered: s.ordered,
		PeerCertificate: s.membership.identity.certs, Isolated: s.membership.isIsolated,
		RefusedConfig: s.reloader.refused.Load, RefusedSecrets: s.reloader.secrets.Refused,
		OnlyRestartWaits: s.reloader.onlyRestartWaits.Load,
		RefusesForLease:  s.refusals.forLease, RefusesForDisk: s.refusals.forDisk,
		IsWithdrawn: s.withdrawal.IsWithdrawn, Unseen: s.unseen.last.Load, Following: s.purges.follower.Status,
		SlowNodes: s.sick.Slow, SlowPaths: s.sick.SlowPaths,
	}
	e.metrics.RegisterMetricsWriter(v.health.WriteFollowed)
	v.cache = &status.Cache{
		Node: s.cache, Store: s.disk, Purges: state, Current: current, IsFollowed: s.purges.follower.IsFollowed,
	}
	v.copies = &status.Copies{Mesh: others, Cache: v.cache}
	v.hottest = &status.Hottest{Mesh: others, Counter: t.hottest}
	v.tail = &status.Tail{Mesh: others, Watches: &t.watches}
	v.traffic = &status.Traffic{Mesh: others, Readout: &t.readout, Durations: t.durations.toBuckets}
	v.nodes = &status.Nodes{
		Mesh: others, Health: v.health, Cache: v.cache, Traffic: v.traffic, Purges: state, Current: current,
		Gossip: s.membership.gossipMembers, Metrics: e.metrics, Council: v.council,
		Sightings: seen, Denials: &t.denials,
	}
	v.sightings = &status.SightingsKeeper{
		Sightings: seen, Store: s.disk, Mesh: others, Forget: s.membership.forget, Log: e.log,
	}
	v.explainer = &status.Explainer{Node: s.cache, Nodes: v.nodes, Copies: v.copies, Store: s.disk, Current: current}
	v.purges = &status.PurgeHistory{Mesh: others, Store: s.disk, Log: e.log}
	v.savings = &status.Savings{
		Name: status.SavingsLedger, Mesh: others, Ledger: t.ledger, Prices: s.live.prices, Sightings: seen,
	}
	v.clients = &status.Savings{
		Name: status.ClientLedger, Mesh: others, Ledger: t.clients, Prices: s.live.prices, Sightings: seen,
	}
	v.forecasts = &status.Forecasts{
		Mesh: others, Forecast: t.forecast, Savings: v.savings, Store: s.disk,
		DiskBytes: e.cfg.Cache.TotalDiskBytes(),
		Spread:    c.Spread,
		HasMirror: func() bool { return hasMirror(s.live.get().cfg) },
	}
	return v
}

// register serves this node's part of each view to other nodes.
func (v *views) register() {
	v.copies.Register()
	v.hottest.Register()
	v.traffic.Register()
	v.nodes.Register()
	v.purges.Register()
	v.savings.Register()
	v.clients.Register()
	v.forecasts.Register()
	v.tail.Register()
	v.sightings.Register()
}

// keepHistories samples the traffic and stores the history of purges and the sightings of nodes until the node closes.
func (v *views) keepHistories(life *lifecycle) {
	life.onStop("sightings of nodes", v.sightings.Start())
	stopTraffic, stopPurges := v.traffic.Start(), v.purges.Start()
	life.onClose("histories", func(ctx context.Context) error {
		stopTraffic()
		stopPurges(ctx)
		return nil
	})
}

// adminSources are the parts that the admin listener calls without a view.
type adminSources struct {
	live      *current
	cache     *node.Node
	purges    *purges
	telemetry *telemetry
	reloader  *reloader
	prewarm   *prewarm.Zones
	find      prewarm.Finder
}

// adminOptions returns the functions through which the admin listener reads and changes this node's state.
func (v *views) adminOptions(e env, s adminSources) admin.Options {
	clusterView := func() admin.Cluster {
		return admin.Cluster{
			Fingerprint: e.options.Fingerprint, Generation: s.live.get().number, Reload: s.reloader.ended.Load(),
			Members: v.nodes.Members(),
		}
	}
	return admin.Options{
		Settings: func() *admin.Settings { return s.live.get().admin }, Operators: s.live.operatorTokens,
		Health: v.health.Report, Ready: v.health.Ready, WriteMetrics: s.telemetry.metricsPage(e.cfg).ServeHTTP,
		Cluster: clusterView, Nodes: v.nodes.All, Owners: s.cache.Owners, LeaseEnd: s.purges.state.LeaseEnd,
		Stats: v.cache.Stats, Held: v.cache.Held, Copies: v.copies.Of, Hottest: v.hottest.Lists,
		Explain: v.explainer.Explain, Tail: v.tail.Poll, Clients: v.clients.Sum, Find: s.find,
		HasBucket: s.live.existsAtS3(&config.Bucket{Name: object.Every}), Stopped: v.nodes.Stopped,
		Folder: func(ctx context.Context, q admin.FolderQuery) (admin.Folder, error) {
			return folder(ctx, s.cache, q)
		},
		RecentTraffic: v.traffic.Recent, PurgeLog: v.purges, Savings: v.savings.Sum, Forecasts: v.forecasts.Sum,
		AdviceSettings: s.telemetry.adviceSettings, Expect: v.council.Expect,
		Council: s.purges.council, Prewarm: prewarm.Anywhere{Zones: s.prewarm},
		Reload: s.reloader.reloadOnRequest, Drain: e.options.Drain,
		Log: e.log, Metrics: e.metrics, Audit: s.telemetry.outputs.audit,
	}
}

// folder requests a page of a folder from S3.
func folder(ctx context.Context, cache *node.Node, f admin.FolderQuery) (v admin.Folder, err error) {
	text, err := listAtS3(ctx, cache, object.Query{
		Operation: object.ListObjectsV2, Key: object.Key{Bucket: f.Bucket},
		List: object.List{Prefix: f.Prefix, Delimiter: "/", Token: f.Page, MaxKeys: f.Limit},
	})
	if err != nil {
		return v, err
	}
	objects, next, err := s3client.ParseList(text)
	if err != nil {
		return v, err
	}
	for _, o := range objects {
		v.Objects = append(v.Objects, admin.FolderObject{Name: o.Name, SizeBytes: o.Size})
	}
	v.Next = next
	v.Folders, err = s3client.ParseFolders(text)
	return v, err
}

// founderText names the node that founds the council.
func founderText(c *config.Cluster) string {
	if c.ElectsFounder {
		return strings.TrimPrefix(c.Founder+" or a chosen node", " or ")
	}
	return c.Founder
}
