package node_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/node"
	"rookery/ring"
)

// warmingNode lets prewarming read the object of a farS3 through a node.
type warmingNode struct {
	*testNode
	ring *ring.Ring
	s3   *farS3
}

func (n warmingNode) List(context.Context, *prewarm.Order, string) ([]object.Listed, string, error) {
	return []object.Listed{{Name: n.s3.object.Key, Size: n.s3.object.Size}}, "", nil
}
func (warmingNode) IsStored(object.Key, *object.Info, int64) bool { return false }
func (warmingNode) Busy(string) string                            { return "" }
func (warmingNode) DiskBytes() int64                              { return 1 << 40 }
func (n warmingNode) Ring() *ring.Snapshot                        { return n.ring.Load() }

// Prewarming reads an object of one extent whole, and a larger one by a range for each extent.
func TestPrewarmingFetchesInParallel(t *testing.T) {
	for _, size := range []int64{40 * mib, 100 * mib} {
		inBubble(t, func(t *testing.T) {
			s3 := &farS3{object: pattern.Object{Size: size}, rate: 40e6}
			c := startFar(t, s3, []string{"alone"}, withParallel(4))
			tasks := prewarm.New(prewarm.Options{
				Name: "alone", Dir: t.TempDir(), Node: warmingNode{c.nodes["alone"], c.ring, s3},
				Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
			})
			defer tasks.Close()
			limits := prewarm.Limits{Requests: 1000, Bytes: 100 << 30, Concurrency: 1}
			task, err := tasks.Start(prewarm.Order{ID: "x", Created: time.Now(), Bucket: bucket, Limits: limits}, nil)
			for err == nil && !task.State.Ended() {
				elapse(time.Second)
				task, _ = tasks.Get("x")
			}
			if err != nil || task.Fetched != 1 || s3.most != 4 || s3.sent != size {
				t.Errorf("%d GETs at once sent %d bytes of %d: %+v, %v", s3.most, s3.sent, size, task, err)
			}
			if parts := s3.gets - s3.unpinned; s3.prewarming != parts {
				t.Errorf("%d GETs of parts count as prewarming, want all %d", s3.prewarming, parts)
			}
		})
	}
}

// A reload moves the bucket to another S3 bucket while parts are fetched. The reader stays with the first one.
func TestReloadDuringParallelFetch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s3 := &farS3{object: pattern.Object{Size: 60 * mib}, rate: 40e6}
		n := startFar(t, s3, []string{"alone"}, withParallel(4)).nodes["alone"]
		other := &farS3{object: s3.object, rate: 1e9}
		other.object.Version = "other"
		a, err := n.Open(t.Context(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(250*time.Millisecond, func() {
			n.Use(n.Prepare(map[string]node.Bucket{bucket: {Origin: other, OriginID: 2}}))
		})
		if err := check(a, s3.object); err != nil || s3.most != 4 || s3.sent != s3.object.Size || other.gets != 0 {
			t.Errorf("%d GETs at once sent %d bytes, and the other bucket got %d: %v", s3.most, s3.sent, other.gets, err)
		}
		if a, err = n.Open(t.Context(), get("k")); err == nil {
			err = check(a, other.object)
		}
		if err != nil {
			t.Errorf("after the reload: %v", err)
		}
	})
}
