package apps

import (
	"flag"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"rookery/internal/testkit/meter"
)

var seed = flag.Uint64("seed", 1, "chooses the nodes that fail during restic's backups, and the moments")

// TestResticLosesNoSnapshot strikes a node while MinIO is about to do one of a backup's writes. The backup goes on
// through the other nodes, and a prune follows there. Each fault strikes the write of the snapshot, and a seeded other.
func TestResticLosesNoSnapshot(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 0))
	for _, fault := range []string{cutOff, stalled, killed} {
		for _, folder := range []string{"snapshots", []string{"locks", "data", "index"}[random.IntN(3)]} {
			victim := random.IntN(nodeCount)
			t.Run(fault+" at "+folder, func(t *testing.T) {
				t.Parallel()
				r := restic{newSite(t, newWorld(t, []string{"restic"}, startNginx), application{bucket: "restic", section: "restic"})}
				strike := r.faultOf(t, fault)
				r.backUpDuring(func() { strike(victim) }, victim, folder)
			})
		}
	}
}

func (r restic) backUpDuring(strike func(), victim int, folder string) {
	var target atomic.Int64
	other := int64(victim+1) % nodeCount
	target.Store(other)
	r.cluster.tls = r.balanceTo(r.t, &target)
	r.backUpFirst()

	target.Store(int64(victim))
	r.meter.Intercept(func(q meter.Request, _ http.ResponseWriter, pass func()) {
		if q.Stores("restic/"+folder+"/") && target.Swap(other) != other {
			strike()
		}
		pass()
	})
	r.backUpAndPrune()
	if target.Load() != other {
		r.t.Fatalf("the backup wrote nothing to %s, so no fault has struck", folder)
	}
}

// TestResticBehindHAProxy leaves the choice of the node, and the time at which it gets no more requests, to HAProxy.
func TestResticBehindHAProxy(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 1))
	for _, fault := range faults {
		for _, folder := range []string{"snapshots", []string{"locks", "data", "index"}[random.IntN(3)]} {
			t.Run(fault+" at "+folder, func(t *testing.T) {
				t.Parallel()
				r := restic{newSite(t, newWorld(t, []string{"restic"}, startHAProxy), application{bucket: "restic", section: "restic"})}
				r.backUpFirst()
				struck := r.strikeAt(t, fault, "restic/"+folder+"/")
				r.backUpAndPrune()
				struck()
			})
		}
	}
}

// backUpFirst creates the repository with one snapshot. Its prune makes the nodes cache the lists.
func (r restic) backUpFirst() {
	r.addFiles("a", "a", 1)
	r.addFiles("b", "b", 1)
	r.run(r.restic(r.cluster, "init"), r.backup("a"), r.restic(r.cluster, "prune"))
}

// backUpAndPrune adds a second snapshot, and checks straight at MinIO that a prune has left both complete.
func (r restic) backUpAndPrune() {
	r.run(r.backup("b"), r.restic(r.cluster, "unlock", "--remove-all"), r.restic(r.cluster, "prune", "--max-unused", "0"))
	r.run(r.restic(r.direct, "check", "--read-data"))
	if got, want := r.read(r.direct), r.folders("a", "b"); !maps.Equal(got, want) {
		showDifferences(r.t, got, want)
	}
}

// balanceTo starts a proxy with TLS that sends each request to the node that target names, and returns its address.
func (w *world) balanceTo(t *testing.T, target *atomic.Int64) string {
	server := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", w.members[target.Load()].Client
		},
	})
	w.certificate.StartTLS(t, server)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}
