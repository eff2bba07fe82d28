// Package yatagarasu answers what Yatagarasu answered on its clients' port besides reads: probes, its admin API, and
// its metrics. It translates the responses of Rookery's own admin API, and the values of Rookery's metrics.
//
// The package checks no tokens: each call of the admin API goes to Rookery's, which does.
//
// # Reasons for the differences
//
//   - The admin API needs its token in the header, because URLs are written to logs.
//   - There is no entries_deleted, and no count of items on the disk. A purge counts no objects, and the disk has parts
//     of objects.
//   - A prewarming request with limits gets 400, because the task would ignore them, and read more than the caller
//     wants.
//   - Some metrics are always 0. Rookery has no SQL filter, and refuses reads with a body. Yatagarasu did not count
//     s3_retry_success_total either.
package yatagarasu

import (
	"net/http"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/obs/readout"
)

// Options are what a Facade needs of its node. All fields but Now are required. The functions are safe for
// concurrent use.
type Options struct {
	// Admin is Rookery's admin API, and Metrics its page for Prometheus.
	Admin, Metrics http.Handler
	Readout        *readout.Reader
	Durations      *Durations
	Ready          func() bool
	Buckets        func() []Bucket
	Stats          func() admin.Stats
	Prewarm        admin.Prewarm
	Version        string
	Now            func() time.Time // nil is time.Now
}

// Bucket is a configured bucket.
type Bucket struct {
	Name string
	// Private buckets have auth.enabled.
	Private bool
	// Healthy says that S3 answers.
	Healthy bool
}

// Facade is safe for concurrent use.
type Facade struct {
	Options
	started time.Time
	counts  counts
	latest  latest
}

// New returns a Facade for a node that starts now.
func New(o Options) *Facade {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Facade{Options: o, started: o.Now()}
}

// route is a path that the Facade answers. A path that ends in a slash matches all that begin with it.
type route struct {
	method, path string
	serve        func(f *Facade, w http.ResponseWriter, r *http.Request)
}

// routes are Yatagarasu's. The first match counts.
var routes = []route{
	{http.MethodGet, "/health", (*Facade).health},
	{http.MethodGet, "/ready", (*Facade).ready},
	{http.MethodGet, "/metrics", (*Facade).metrics},
	{http.MethodPost, "/admin/reload", (*Facade).reload},
	{http.MethodPost, "/admin/cache/purge", (*Facade).purgeAll},
	{http.MethodPost, "/admin/cache/purge/", (*Facade).purge},
	{http.MethodGet, "/admin/cache/stats", (*Facade).stats},
	{http.MethodGet, "/admin/cache/stats/", (*Facade).bucketStats},
	{http.MethodGet, "/admin/cache/info", (*Facade).info},
	{http.MethodPost, "/admin/cache/prewarm", (*Facade).prewarm},
	{http.MethodGet, "/admin/cache/prewarm/tasks", (*Facade).tasks},
	{http.MethodGet, taskPath, (*Facade).task},
	{http.MethodDelete, "/admin/cache/prewarm/", (*Facade).cancel},
}

const taskPath = "/admin/cache/prewarm/status/"

// find returns the route of a request, or nil. The target may have a query.
func find(method, target string) *route {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	path, _, _ := strings.Cut(target, "?")
	for i := range routes {
		r := &routes[i]
		if r.method == method && (path == r.path || strings.HasSuffix(r.path, "/") && strings.HasPrefix(path, r.path)) {
			return r
		}
	}
	return nil
}

// Has reports whether the Facade answers a GET of the target.
func (f *Facade) Has(target string) bool { return find(http.MethodGet, target) != nil }

// Before returns a handler that answers the Facade's requests, and passes all others to next.
func (f *Facade) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		found := find(r.Method, r.RequestURI)
		isPreflight := r.Header.Get("Access-Control-Request-Method") != ""
		if found == nil && r.Method == http.MethodOptions && !isPreflight && r.RequestURI != "*" {
			found = &route{serve: (*Facade).options}
		}
		if found == nil {
			next.ServeHTTP(w, r)
			return
		}
		if r.ProtoMajor == 1 && (r.Method == http.MethodPost || r.ContentLength != 0 || !r.ProtoAtLeast(1, 1)) {
			w.Header().Set("Connection", "close") // a proxy may disagree about where the body ends
			defer setReadDeadline(w, restTime)
		}
		w.Header().Set("Cache-Control", "no-store")
		found.serve(f, w, r)
	})
}

// options answers an OPTIONS request without the fields of a web page's preflight.
func (f *Facade) options(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Allow", "GET, HEAD, OPTIONS")
	w.WriteHeader(http.StatusOK)
}
