// Package admin is the HTTP API for operators of a node: health, readiness, metrics,
// the cluster, the ring, the cache's contents, and purges. Its http.Handler belongs on
// a listener of its own. Only the facade for Yatagarasu's clients calls it from the port that clients use.
//
// The package owns the paths and the JSON. Everything but health, readiness and metrics
// requires a token. Its figures come from the functions in Options. Its only
// state is the S3 events that are recent or in progress. An invalid request is refused:
// it never purges more than its sender meant.
//
// The admin token's hash is compared in constant time, and a refused token is logged without its text. With
// admin.tls.client_ca, sessions are not resumed, so a removed CA is refused at once. The command line follows no
// redirect and uses no proxy.
//
// An operator's JWT without permission gets 403 for an object, cached or not, and 404 for a prewarming task.
//
// A bucket counts as refusing if over half of its responses in the last minute were errors, and the nodes together have
// sent at least 20 errors in five minutes.
//
// A poll of the tail returns up to 1,000 lines from each node and 4,000 in all. "rookery tail" polls twice a second,
// the web UI once, and a viewer is dropped after 10 s without a poll.
package admin

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin/page"
	"rookery/internal/cost/advice"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/obs/tail"
	"rookery/internal/prewarm"
	"rookery/internal/purge/s3event"
)

// Options is what the listener needs of its node. Every function but Now must
// be given, must be safe for concurrent use, and should answer at once: it is
// called within the request.
type Options struct {
	// Token is the bearer token of everything under /admin/. Without one these
	// paths answer 403 and say how to configure it.
	Token string
	// Operators returns the current operators, whose own tokens are accepted on these
	// paths too. It may be nil or return nil: then there are none.
	Operators func() Operators
	// Buckets names the configured buckets; other names are refused.
	Buckets []string
	// Expect is the number of nodes that the cluster should have.
	Expect int
	// Settings returns the current Token, Buckets and Views; nil if they never change.
	Settings func() *Settings

	Health       func() Health
	Ready        func() Ready
	WriteMetrics http.HandlerFunc // the page for Prometheus, in the format that the client accepts
	Cluster      func() Cluster
	// Owners returns the owner of an extent of the key, then its successors in
	// order; an empty list when the ring is empty. The result is not modified.
	Owners func(key object.Key, extent int64) []string
	Stats  func() Stats
	// Held returns the cached data of a key on this node, and whether there is any.
	Held func(key object.Key) (Held, bool)
	// Views are those of the configured buckets, replicas included.
	Views object.Views
	// Council keeps the purges; nil where the node has none.
	Council Council
	// Savings adds up the ledgers of all nodes. It may wait for them.
	Savings func(ctx context.Context, q savings.Query) (Ledgers, error)
	// Clients does the same with their ledgers of clients; nil for none.
	Clients func(ctx context.Context, q savings.Query) (Ledgers, error)
	// Forecasts adds up the simulations of all nodes.
	Forecasts func(context.Context) (Forecasts, error)
	// AdviceSettings returns the settings of a configured bucket; nil for no advice.
	AdviceSettings func(bucket string) (s advice.Settings, ok bool)
	// Nodes asks every node for its state. Copies asks them for their cached data of an object.
	// Hottest asks them for the objects that clients read most, in one bucket or in all if it is "".
	// They may wait for the nodes.
	Nodes   func(ctx context.Context) []NodeView
	Copies  func(ctx context.Context, key object.Key) []Copy
	Hottest func(ctx context.Context, bucket string) Hottest
	// Explain says why reads of an object are no hits, and may wait for the nodes and S3; nil where that is not
	// possible.
	Explain func(context.Context, object.Key) Explanation
	// RecentTraffic asks every node for its answers of the last hour, and may wait for them; nil for none.
	RecentTraffic func(context.Context) RecentTraffic
	// Tail asks every node for its requests since the viewer's last call, and may wait for them; nil for none.
	Tail func(ctx context.Context, viewer string, f tail.Filter) Tail
	// PurgeLog keeps the history of purges; nil for none.
	PurgeLog PurgeLog
	// Folder lists a page of a folder, and may wait for S3; nil where that is not possible.
	Folder func(context.Context, FolderQuery) (Folder, error)
	// HasBucket asks S3 whether it has a bucket that object.Every stands for; nil where that is not possible.
	HasBucket func(ctx context.Context, bucket string) (bool, error)
	// Stopped returns the nodes that have drained lately, and are no members any more; nil for none.
	Stopped func() []StoppedNode
	// Find asks the nodes what they have cached of an object; nil where that is not possible.
	Find prewarm.Finder
	// Prewarm has the tasks that fill the cache; nil where that is not possible.
	Prewarm Prewarm
	// LeaseEnd returns when the node's lease ends or ended, and zero if it never had
	// one. Nil means the same as zero.
	LeaseEnd func() time.Time
	// Reload reads the configuration again; nil where that is not possible.
	Reload func(context.Context) (Reloaded, error)
	// Drain starts the same shutdown as SIGTERM, and returns at once; nil where that is
	// not possible.
	Drain func()

	// Audit records every call of a path that requires a token; nil for no audit log.
	Audit *audit.Log

	Now     func() time.Time // nil is time.Now
	Log     *slog.Logger
	Metrics *metrics.Set // for the package's own counters; nil if they are not exported
}

// New returns the admin listener's handler. It starts nothing and is safe for
// concurrent use.
func New(opts Options) http.Handler {
	h := &handler{
		Options: opts, page: page.New(),
		gatherer: newGatherer(opts.Council), webhook: s3event.NewSource(opts.Metrics, opts.Log),
	}
	if h.Now == nil {
		h.Now = time.Now
	}
	if h.Settings == nil {
		all := NewSettings(opts.Token, opts.Buckets, opts.Views)
		h.Settings = func() *Settings { return all }
	}
	if h.AdviceSettings == nil {
		h.AdviceSettings = func(string) (s advice.Settings, ok bool) { return s, false }
	}
	if h.Stopped == nil {
		h.Stopped = func() []StoppedNode { return nil }
	}
	h.Savings = visibleSavings(opts.Savings)
	h.endpoints = []endpoint{
		{path: "/health", open: true, serve: h.health},
		{path: "/ready", open: true, serve: h.ready},
		{path: "/metrics", open: true, serve: h.WriteMetrics},
		{path: "/admin/cluster", view: true, serve: h.cluster},
		{path: "/admin/token", anyToken: true, serve: holder},
		{path: "/admin/nodes", view: true, serve: h.nodes},
		{path: "/admin/traffic", view: true, serve: h.traffic},
		{path: "/admin/tail", view: true, serve: h.tail},
		{path: "/admin/objects", view: true, serve: h.folder},
		{path: "/admin/ring", view: true, serve: h.ring},
		{path: "/admin/cache/stats", view: true, serve: h.stats},
		{path: "/admin/cache/stats/", view: true, serve: h.bucketStats},
		{path: "/admin/cache/info", view: true, serve: h.info},
		{path: "/admin/cache/copies", view: true, serve: h.copies},
		{path: "/admin/cache/explain", view: true, serve: h.explain},
		{path: "/admin/cache/hottest", view: true, serve: h.hottest},
		{path: prewarmPath, post: true, action: actionWarm, serve: h.prewarm},
		{path: prewarmPath + "/tasks", view: true, action: actionWarm, serve: h.prewarmTasks},
		{path: prewarmPath + "/", remove: true, view: true, action: actionWarm, serve: h.prewarmTask},
		{path: "/admin/savings", view: true, serve: h.savings},
		{path: "/admin/savings/why", view: true, serve: h.why},
		{path: "/admin/savings/what-if", view: true, serve: h.whatIf},
		{path: purgePath, post: true, action: actionPurge, serve: h.purge},
		{path: purgePath + "/", deep: true, post: true, action: actionPurge, serve: h.purgeShort},
		{path: "/admin/cache/purges", view: true, serve: h.purgeHistory},
		{path: purgesPath, deep: true, view: true, action: actionPurge, serve: h.progress},
		{path: eventsPath, post: true, basic: true, action: actionPurge, serve: h.events},
		{path: "/admin/forget", post: true, serve: h.forget},
		{path: "/admin/council/new", post: true, serve: h.found},
		{path: "/admin/reload", post: true, serve: h.reload},
		{path: "/admin/drain", post: true, serve: h.drain},
		{path: profilesPath, serve: profiles},
	}
	return h
}

type handler struct {
	Options
	page      *page.Page
	endpoints []endpoint
	gatherer  *gatherer
	webhook   *s3event.Source
}

// endpoint is one path. A path that ends in a slash also matches one more segment, or,
// if the endpoint is deep, any number of them.
type endpoint struct {
	path  string
	deep  bool
	open  bool // needs no token
	basic bool // accepts the token as a password too
	post  bool // answers POST; otherwise GET and HEAD
	// remove: it answers DELETE too.
	remove bool
	// view opens GET and HEAD to named tokens with that action, and action opens all methods to those that have it.
	// anyToken opens the endpoint to all of them. Without these three, no named token is accepted.
	view, anyToken bool
	action         string
	serve          func(http.ResponseWriter, *http.Request)
}

func (e *endpoint) matches(path string) bool {
	tail, ok := strings.CutPrefix(path, e.path)
	if !ok || !strings.HasSuffix(e.path, "/") {
		return path == e.path
	}
	return tail != "" && (e.deep || !strings.Contains(tail, "/"))
}

// allows reports whether the endpoint answers a method, and lists the methods that it
// does answer.
func (e *endpoint) allows(method string) (ok bool, methods string) {
	read := method == http.MethodGet || method == http.MethodHead
	switch {
	case e.post:
		return method == http.MethodPost, http.MethodPost
	case e.remove:
		return read || method == http.MethodDelete, "GET, HEAD, DELETE"
	}
	return read, "GET, HEAD"
}

// ServeHTTP compares paths byte for byte. http.ServeMux would clean them and redirect,
// but here any other path is a 404.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if h.page.Has(r.URL.Path) { // these files need no token, and have no data
		file := endpoint{path: r.URL.Path, serve: h.page.ServeHTTP}
		file.answer(w, r)
		return
	}
	for i := range h.endpoints {
		if h.endpoints[i].matches(r.URL.Path) {
			h.serve(&h.endpoints[i], w, r)
			return
		}
	}
	notFound := func(w http.ResponseWriter) caller {
		writeError(w, http.StatusNotFound, codeNotFound, "no such path on the admin port: "+r.URL.Path)
		return caller{token: tokenNone}
	}
	if !strings.HasPrefix(r.URL.Path, "/admin/") {
		notFound(w)
		return
	}
	h.audited(w, r, notFound)
}

func (h *handler) serve(e *endpoint, w http.ResponseWriter, r *http.Request) {
	if e.open {
		e.answer(w, r)
		return
	}
	h.audited(w, r, func(w http.ResponseWriter) caller {
		c, ok := h.admit(e, w, r)
		if ok {
			e.answer(w, seenBy(r, c.viewer))
		}
		return c
	})
}

// answer answers a request that is allowed to use the endpoint.
func (e *endpoint) answer(w http.ResponseWriter, r *http.Request) {
	if ok, methods := e.allows(r.Method); !ok {
		w.Header().Set("Allow", methods)
		writeError(w, http.StatusMethodNotAllowed, codeMethodNotAllowed,
			e.path+" answers "+strings.ReplaceAll(methods, ", ", " and ")+", not "+r.Method)
		return
	}
	e.serve(w, r)
}
