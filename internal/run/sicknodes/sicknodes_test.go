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

	"rookery/internal/origin"
	"rookery/internal/peer/mesh"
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
