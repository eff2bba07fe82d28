package prefetch

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

// way is an endpoint for clients: S3 itself, or the balancer of a cluster. It times their requests, so that a client's
// start does not count. Safe for concurrent use.
type way struct {
	url     string
	handler http.Handler
	nodes   []*nodes.Process

	mu   sync.Mutex
	seen traffic
}

// traffic describes the requests of one round.
type traffic struct {
	began, ended time.Time
	requests     int
	waits        int // requests that took at least half of S3's delay
}

func (w *way) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	began := time.Now()
	w.handler.ServeHTTP(to, r)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen.requests == 0 || began.Before(w.seen.began) {
		w.seen.began = began
	}
	w.seen.ended = time.Now()
	w.seen.requests++
	if w.seen.ended.Sub(began) >= delay/2 {
		w.seen.waits++
	}
}

// reset returns the traffic since its last call.
func (w *way) reset() (seen traffic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen, w.seen = w.seen, traffic{}
	return seen
}

// listen serves clients while use runs.
func (w *way) listen(use func(*way) error) error {
	server, err := nodes.Serve(nodes.FreePort, w)
	if err != nil {
		return err
	}
	w.url = server.URL
	return errors.Join(use(w), server.Close())
}

// useCluster starts three nodes behind a balancer that sends each request to the next one.
func useCluster(ctx context.Context, binary, buckets string, use func(*way) error) error {
	o := nodes.Options{Program: binary, Nodes: 3, MemoryMiB: 512, DiskMiB: 1024, Buckets: buckets}
	return nodes.Use(ctx, o, func(all []*nodes.Process) error {
		defer transport.CloseIdleConnections()
		lacksLease := func(n *nodes.Process) bool {
			seconds, err := n.Metric(ctx, "rookery_council_lease_seconds")
			return err != nil || seconds == 0
		}
		err := testkit.Wait{}.Poll(ctx, "leases", func() bool { return !slices.ContainsFunc(all, lacksLease) })
		if err != nil {
			return err
		}
		var turn atomic.Int64
		balancer := &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", all[int(turn.Add(1))%len(all)].Client
		}}
		return (&way{handler: balancer, nodes: all}).listen(use)
	})
}

var transport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 32}
