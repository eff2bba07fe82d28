package run

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/lib/sendgate"
	"rookery/internal/object"
	"rookery/internal/peer/cuts"
	"rookery/internal/peer/mesh"
	"rookery/internal/prewarm"
	"rookery/internal/run/passedlists"
	"rookery/internal/run/reserves"
	"rookery/internal/run/sample"
	"rookery/internal/run/status"
	"rookery/internal/serve"
	"rookery/internal/serve/observe"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// Options are the settings that are not in the configuration file.
type Options struct {
	Version string // of the program
	// Stderr receives the audit log if the configuration says so; it may be nil.
	Stderr io.Writer
	Log    *slog.Logger
	// AccessLog receives a line for each request; nil uses Log.
	AccessLog observe.AccessLog
	// Metrics is the set that the node registers its metrics in; nil creates one.
	Metrics *metrics.Set
	// Load reads the configuration for a reload; nil if reloads are not possible.
	Load func() (*config.Config, []config.Warning, error)
	// Level is the level of Log, which a reload sets; nil if it never changes.
	Level *slog.LevelVar
	// Drain starts the same shutdown as SIGTERM, and returns at once; nil if operators cannot
	// request it.
	Drain func()
	// Loopback sets the gossip timing for nodes that all run on one machine.
	Loopback bool
	// CheckBuckets makes the node ask S3 about each bucket in the background, after the start and after a reload that
	// changes the bucket's S3. /health and the log report what is wrong.
	CheckBuckets bool
	// WrapListener wraps the listeners for clients and for operators, to refuse connections; it may be nil.
	WrapListener func(net.Listener) net.Listener

	// Fingerprint replaces that of the ring's scheme, as if the node were of another release. For tests.
	Fingerprint string
	// FileInterval replaces the time between checks of certificates and secret files. For tests.
	FileInterval time.Duration
	// WrapReader wraps the buckets that the gateway reads from. For tests.
	WrapReader func(serve.Reader) serve.Reader
	// Network replaces the sockets for clients, operators, origins and other nodes, except those of gossip. For tests.
	Network Network
	// AdjustGossip and AdjustStore may change the options of these parts, such as the transport and the file system.
	// For tests.
	AdjustGossip func(*cluster.Options)
	AdjustStore  func(*store.Options)
}

// env is the first argument of constructors: the facts of a start, and the lifecycle with which they register the
// steps that close their parts.
type env struct {
	cfg     *config.Config // of the start; current has the values that a reload may change
	options Options
	log     *slog.Logger
	metrics *metrics.Set
	life    *lifecycle
}

// newEnv fills in the defaults of the options.
func newEnv(cfg *config.Config, o Options) env {
	if o.Fingerprint == "" {
		o.Fingerprint = ring.Fingerprint()
	}
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	log := o.Log.With("node", cfg.Node.Name)
	o.AccessLog = cmp.Or[observe.AccessLog](o.AccessLog, log)
	return env{cfg: cfg, options: o, log: log, metrics: o.Metrics, life: newLifecycle(log)}
}

// Start starts a node. It returns when the node listens; Ready reports when it can serve. ctx
// applies only to the start. If Start returns an error, nothing keeps running.
func Start(ctx context.Context, cfg *config.Config, o Options) (*Node, error) {
	e := newEnv(cfg, o)
	registerBuild(e)
	n, err := start(ctx, e)
	if err != nil {
		return nil, errors.Join(err, e.life.closeAfterFailedStart(ctx))
	}
	return n, nil
}

// start opens the parts. They close in the reverse order, so moving a line changes the shutdown.
//
//nolint:funlen // one list, whose local variables let the compiler check the order
func start(ctx context.Context, e env) (*Node, error) {
	first := newDraft(nil, e.cfg)
	live := newCurrent(first.next)
	reloader := newReloader(e, live)
	members, gate := new(mesh.Members), sendgate.New(e.metrics)
	purges := newPurges(e, members)

	// Outputs, ports and the disk.
	clientCAs, err := openClientCAs(e.cfg)
	if err != nil {
		return nil, err
	}
	outputs, err := openOutputs(ctx, e)
	if err != nil {
		return nil, err
	}
	ports, err := listen(ctx, e)
	if err != nil {
		return nil, err
	}
	forecast := newForecast(e, live)
	disk, err := openStore(ctx, e, purges, forecast)
	if err != nil {
		return nil, err
	}
	reserved := &reserves.Reserves{Store: disk, Metrics: e.metrics}
	reserved.Follow(e.cfg) // before the store's first eviction
	identity, err := openIdentity(e.cfg, clientCAs)
	if err != nil {
		return nil, err
	}
	identity.dial = e.dial()
	membership := newMembership(e, members, identity, purges)
	purges.follower = newFollower(e, purges, membership.mesh)
	purges.follower.KeepFallbacks(note{disk, "fallbacks"})
	telemetry := newTelemetry(e, live, membership, outputs, forecast, purges)
	ledger := keepLedger(e, status.SavingsLedger, telemetry.ledger, disk, membership.mesh)
	clientLedger := keepLedger(e, status.ClientLedger, telemetry.clients, disk, membership.mesh)
	prefetching := newPrefetching(e, disk, purges, telemetry, membership.mesh)

	// The cache, and its sources of bytes. Origins call the cache only for requests that begin after it exists.
	var cache *node.Node
	telemetry.causes.IsPrewarming = func(key object.Key) bool { return disk.IsPrewarming(cache.WithOriginID(key)) }
	origins := newOrigins(e, telemetry, func(bucket string, size int64) (free func(), ok bool) {
		return cache.ReserveUpload(bucket, size)
	})
	origins.mirrors = newMirrorHost(e, purges)
	if err := origins.start(ctx, e.life, live, first); err != nil {
		return nil, err
	}
	others := membership.connect(e, telemetry, newSickNodes(e, live, membership))
	unseen := newUnseenWriters(e, live, purges, telemetry.ledger)
	passed := passedlists.Open(note{disk, "lists"}, e.cfg, e.log)
	if cache, err = openCache(e, live, disk, purges, others, cacheWatchers{unseen, prefetching, passed}); err != nil {
		return nil, err
	}
	startMirrors(e, origins.mirrors, cache)
	reserved.UseOwners(cache.Keeps)
	workers := openWorkers(e)
	media := newMedia(e, workers)
	cache.UseDeriver(media.deriver(e, live, workers, cache, &telemetry.durations))

	// What other nodes may request, and then the cluster.
	certificate, err := openCertificate(e, membership.mesh, purges.leader)
	if err != nil {
		return nil, err
	}
	refusals := &refusals{live: live, state: purges.state}
	withdrawal := newWithdrawal(e, refusals, membership)
	views := newViews(e, viewSources{
		live: live, disk: disk, cache: cache, purges: purges, membership: membership, telemetry: telemetry,
		reloader: reloader, ordered: certificate.ordered, withdrawal: withdrawal, unseen: unseen,
		sick: others.sick, refusals: refusals,
	})
	warmer := &warmer{
		live: live, cache: cache, gate: gate, ring: membership.ring, held: views.cache.Held,
		diskBytes: e.cfg.Cache.TotalDiskBytes(),
	}
	prefetching.start(e, warmer)
	var tasks atomic.Pointer[prewarm.Tasks] // nil until the node is in its cluster
	views.register()
	ledger.Register()
	clientLedger.Register()
	cutDownloads := cuts.New(membership.mesh, time.Now)
	prewarm.Handle(membership.mesh.Mux(), tasks.Load)
	others.lists.Handle(membership.mesh.Mux(), listReceiver{cache, telemetry.causes, prefetching})
	if err := membership.join(ctx, e, cache, gate, outputs.tracer); err != nil {
		return nil, err
	}
	passed.Join(membership.cluster)
	feed := openFeed(ctx, e, purges, disk)
	if err := purges.join(ctx, e, councilParts{disk, membership.cluster, identity, feed, live}); err != nil {
		return nil, err
	}
	writer := openWrites(e, live, disk, warmer, purges, telemetry.ledger)
	refusals.writer.Store(writer.Writer)
	tasks.Store(openPrewarm(e, warmer, membership.mesh))

	// Operators.
	isReady := readyForProbes(e.life, withdrawal)
	views.keepHistories(e.life)
	api := views.adminOptions(e, adminSources{
		live: live, cache: cache, purges: purges, telemetry: telemetry, reloader: reloader,
		prewarm: inAllZones(tasks.Load(), membership), find: warmer.find,
	})
	adminHandler, facade := newAdminHandler(e, api, live, telemetry, isReady)
	adminServer, err := serveAdmin(e, ports.operators, adminHandler)
	if err != nil {
		return nil, err
	}

	// Clients. The ledger is handed over after the last response, and streams end before their server waits for them.
	e.life.onClose("hand-over of the clients ledger", withoutError(clientLedger.HandOver))
	e.life.onClose("hand-over of the savings ledger", withoutError(ledger.HandOver))
	routes := newRoutes(e, live, clientCAs, media,
		liveParts{feed: feed, audit: telemetry.outputs.audit, hasPersonalHeader: purges.writes.HasPersonalHeader})
	if err := routes.start(e.life, first); err != nil {
		return nil, err
	}
	first.policy.Reader = readerOf(cache.Buckets(), &first.next, e.options.WrapReader)
	first.policy.Filler = cache.Buckets()
	sampler := sample.New(cache, sampledBuckets{unseen})
	core, err := newCore(e, first.policy, coreParts{
		cache: cache, writer: writer, gate: gate, telemetry: telemetry, facade: facade, isReady: isReady,
		prefetching: prefetching, cuts: cutDownloads, sampler: sampler,
	})
	if err != nil {
		return nil, err
	}
	secure, err := certificate.listenerTLS(e, clientCAs)
	if err != nil {
		return nil, err
	}
	clients := serveClients(e, ports.public, secure, core, facade)
	e.life.onStop("readers of events", feed.Drain)

	// Work in the background.
	e.life.goUntilClose("watch of refused writes", withdrawal.Run)
	e.life.goUntilClose("watch of sick nodes", others.sick.Run)
	e.life.goUntilClose("sample of followed buckets", sampler.Run)
	becomeReady(e, ports, readiness{membership, purges, certificate, views.council.NoLeaseReason})
	queues := openQueues(e, live, purges, warmer)
	following := startFollowing(e, live, purges, queues)
	certificate.renew(e.life)
	reloader.start(e, &generations{
		live: live, origins: origins, routes: routes, cache: cache, core: core, wrapReader: e.options.WrapReader,
		follower: purges.follower, passed: passed,
		beforeAll:    exclusiveFollower(purges.exclusive),
		beforePolicy: []follower{membership.follow, workers.follow, feedFollower(feed), reserved.Follow, unseen.follow},
		afterPolicy:  []follower{queuesFollower(queues), following, clients.follow, levelFollower(e.options.Level)},
		closing:      make(chan struct{}),
	})
	clientCAs.watch(e, core.RecheckStreams)

	return &Node{
		life: e.life, live: live, reloader: reloader, ports: ports, disk: disk, cache: cache, membership: membership,
		purges: purges, feed: feed, ledger: ledger, byClient: clientLedger, savings: views.savings,
		clients: clients, adminServer: adminServer,
	}, nil
}
