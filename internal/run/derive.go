package run

import (
	"cmp"
	"context"
	"runtime"

	"rookery/internal/config"
	"rookery/internal/derive"
	"rookery/internal/derive/compress"
	"rookery/internal/derive/image"
	"rookery/internal/derive/image/goengine"
	"rookery/internal/derive/image/spec"
	"rookery/internal/derive/transform"
	"rookery/internal/derive/worker"
)

// ServeIfWorker must be called first in the main or TestMain of a program whose nodes make variants.
// Such a node starts its own binary as a worker, in which ServeIfWorker does not return.
func ServeIfWorker() {
	worker.Main(func() (worker.Engine, map[string]worker.Handler, error) {
		handlers := map[string]worker.Handler{
			compress.Kind: compress.Process,
			spec.Kind:     goengine.Process,
		}
		return worker.Engine{Name: string(spec.Go), Version: spec.GoVersion}, handlers, nil
	})
}

// openWorkers lets the node make variants. It starts no process: the first job does.
func (n *Node) openWorkers(context.Context) error {
	n.workers = worker.NewPool(worker.Options{Limits: workerLimits(&n.cfg.Derive), Log: n.log, Metrics: n.metrics})
	n.onClose("workers", func(context.Context) error {
		n.workers.Close()
		return nil
	})
	images := n.openImages()
	makers := map[string]derive.Maker{
		compress.Kind:  compress.Maker{Pool: n.workers},
		image.Kind:     n.durations.ofImages(images),
		transform.Kind: n.transformMaker(),
	}
	n.addVideoMakers(makers, images)
	n.node.UseDeriver(derive.New(derive.Options{Makers: makers, Metrics: n.metrics}))
	return nil
}

func workerLimits(d *config.Derive) worker.Limits {
	return worker.Limits{
		Memory: d.MemoryBytes, Workers: cmp.Or(d.Workers, runtime.GOMAXPROCS(0)), Queue: d.Queue, Timeout: d.Timeout,
	}
}
