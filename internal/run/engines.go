package run

import (
	"context"
	"fmt"
	"slices"

	"rookery/internal/config"
	"rookery/internal/derive/image"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/worker"
)

// checkEngines starts rookery-vips for a moment if a bucket needs it. It fails if a node would refuse the program.
func (n *Node) checkEngines(ctx context.Context) error {
	i := slices.IndexFunc(n.cfg.Buckets, func(b config.Bucket) bool { return b.Images.Engine == config.EngineVips })
	if i < 0 {
		return nil
	}
	pool := worker.NewPool(worker.Options{Limits: workerLimits(&n.cfg.Derive), Log: n.log, Metrics: n.metrics})
	defer pool.Close()
	if _, err := image.EngineOf(ctx, spec.Vips, pool); err != nil {
		return fmt.Errorf("bucket %s: %w", n.cfg.Buckets[i].Name, err)
	}
	return nil
}
