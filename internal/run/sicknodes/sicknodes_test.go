package sicknodes

import (
	"context"
	"log/slog"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/cluster"
	"rookery/internal/origin"
	"rookery/internal/peer/mesh"
	"rookery/internal/peer/slowpeers"
	"rookery/internal/testkit"
)

// The node sends no further request, so no new connection can show that S3 is reachable.
func TestOneDialTimeoutMovesMissesForTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at, err := origin.Open(t.Context(), origin.Protection{}, origin.Options{
			Name: "b", Bucket: "b", Endpoint: "http://s3.test", PathStyle: true, Anonymous: true,
			Metrics: metrics.NewSet(), Now: time.Now,
			Dial: func(context.Context, string, string) (net.Conn, error) { return nil, os.ErrDeadlineExceeded },
		})
		testkit.Must(t, err)
		defer at.Close()
		w := New(Options{
			Name: "n", Members: new(mesh.Members), Now: time.Now, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
			Origins:    func() map[string]*origin.Origin { return map[string]*origin.Origin{"b": at} },
			Configured: func(bucket string) string { return bucket },
		})
		at.Responds(t.Context())
		began := time.Now()
		time.Sleep(10*time.Second - 2*checkEvery)
		for _, want := range []bool{true, false} {
			time.Sleep(checkEvery)
			isAnnounced := w.check(t.Context()).Buckets.Has("b")
			if lacks := w.LacksS3("n", "b"); lacks != want || isAnnounced != want {
				t.Errorf("after %v: got lacks S3 %v and announced %v, want %v", time.Since(began), lacks, isAnnounced, want)
			}
		}
	})
}

// Only the reporter's link to the node is bad. The reporter skips the node for 10 s, and sends it no further request.
func TestAWrongReportSkipsOnlyCopiesAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at, err := origin.Open(t.Context(), origin.Protection{}, origin.Options{
			Name: "b", Bucket: "b", Endpoint: "http://s3.test", PathStyle: true, Anonymous: true,
			Metrics: metrics.NewSet(), Now: time.Now,
			Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		})
		testkit.Must(t, err)
		defer at.Close()
		members := new(mesh.Members)
		watcher := func(name string) *Watcher {
			return New(Options{
				Name: name, Members: members, Now: time.Now, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
				Origins:    func() map[string]*origin.Origin { return map[string]*origin.Origin{"b": at} },
				Configured: func(bucket string) string { return bucket },
			})
		}
		gossip := func(said cluster.Complaints) {
			members.Set([]cluster.Member{{Name: "reporter", Complaints: said}, {Name: "reader"}, {Name: "healthy"}})
		}
		gossip(cluster.Complaints{})
		reporter, reader, began := watcher("reporter"), watcher("reader"), time.Now()
		measure := func(node string, took time.Duration) {
			sample := slowpeers.Sample{Units: 1, Waited: took, Share: took, Elapsed: took}
			reporter.Speeds.Record(reporter.Speeds.Peer(node), sample, began)
		}
		for range 4 {
			measure("reader", time.Millisecond)
			measure("healthy", time.Second)
		}
		for _, after := range []time.Duration{0, 40*time.Second - checkEvery, 40 * time.Second} {
			time.Sleep(after - time.Since(began))
			gossip(reporter.check(t.Context()))
			reader.check(t.Context())
			if got, want := reader.PassesOver("healthy", "b", true), after < 40*time.Second; got != want {
				t.Errorf("after %v: got skipped for copies %t, want %t", after, got, want)
			}
			if reader.PassesOver("healthy", "b", false) {
				t.Errorf("after %v: got the node skipped as an owner, want it used", after)
			}
		}
	})
}
