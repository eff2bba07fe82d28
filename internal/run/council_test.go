package run

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rookery/internal/config"
	"rookery/internal/purge"
	"rookery/ring"
	"rookery/store"
)

// TestCouncilReopensAfterRepeatedDiskFailures lets the disk fail again while the node rejoins
// the council. The node tries again.
func TestCouncilReopensAfterRepeatedDiskFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var faults atomic.Int64
		disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWrite && strings.Contains(op.Path, "index") && faults.Add(-1) >= 0 {
				return syscall.EIO
			}
			return nil
		}))
		s, err := store.Open(store.Options{Dir: "d", FS: disk, Capacity: 64 << 20})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		ctx, cancel := context.WithCancel(t.Context())
		faults.Store(1)
		joined, ended := reopenCouncilOn(ctx, s)
		time.Sleep(time.Minute)
		if !joined() || s.Healthy() != nil || faults.Load() >= 0 {
			t.Errorf("joined: %v, disk: %v", joined(), s.Healthy())
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// reopenCouncilOn lets a single node rejoin the council on a disk that has lost the council's
// log, until ctx ends. joined reports whether it has succeeded.
func reopenCouncilOn(ctx context.Context, s *store.Store) (joined func() bool, ended <-chan error) {
	n := &Node{
		cfg: &config.Config{Node: config.Node{Name: "alone"}}, log: slog.New(slog.DiscardHandler), metrics: metrics.NewSet(),
		store: s, ring: new(ring.Ring), purges: purge.NewState(),
	}
	lost, done := make(chan struct{}), make(chan error, 1)
	close(lost)
	go func() {
		err := n.joinCluster(ctx)
		if err == nil {
			n.reopenCouncil(ctx, lost)
			n.closeCouncil()
		}
		done <- errors.Join(err, n.Close(context.WithoutCancel(ctx)))
	}()
	return func() bool { _, err := n.council.get(); return err == nil }, done
}
