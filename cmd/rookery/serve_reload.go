package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"

	"rookery/internal/run"
)

// reloads reloads the configuration on SIGHUP and when the file changes, until ctx ends.
type reloads struct {
	hup     <-chan os.Signal
	changed chan struct{}
	all     sync.WaitGroup
}

// begin starts the goroutines, which end with ctx; wait waits for them. It watches file, unless that
// is "". was is the state of the file when it was read at the start.
func (r *reloads) begin(ctx context.Context, n *run.Node, file string, was state, log *slog.Logger) {
	if file != "" {
		r.all.Go(func() {
			if err := watch(ctx, file, was, log, r.changed); err != nil {
				log.Warn("watch the configuration file failed: send SIGHUP after a change", "err", err)
			}
		})
	}
	r.all.Go(func() {
		for {
			why := "the file has changed"
			select {
			case <-r.hup:
				why = "SIGHUP"
			case <-r.changed:
			case <-ctx.Done():
				return
			}
			log.Info("reloading the configuration", "because", why)
			if err := n.Reload(ctx); errors.Is(err, context.Canceled) {
				return // Reload logs all other errors
			}
		}
	})
}

func (r *reloads) wait() { r.all.Wait() }
