package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"rookery/internal/lib/wholefile"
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
		r.all.Go(func() { watch(ctx, file, was, log, r.changed) })
	}
	r.all.Go(func() { r.loop(ctx, n, file, log) })
}

// loop applies SIGHUP at once, and a change of the file when its writer has finished. The node logs all other errors.
func (r *reloads) loop(ctx context.Context, n *run.Node, file string, log *slog.Logger) {
	var retry <-chan time.Time // not nil while a change waits for a writer
	var settled state          // of the file when the watch last reported it
	for ctx.Err() == nil {
		select {
		case <-r.hup:
			log.Info("reloading the configuration", "because", "SIGHUP")
			_ = n.Reload(ctx)
			continue
		case <-r.changed:
			log.Info("reloading the configuration", "because", "the file has changed")
			settled = stateOf(file)
		case <-retry:
			if stateOf(file) != settled { // the watch reports it when it has settled again
				retry = time.After(settleTime)
				continue
			}
		case <-ctx.Done():
			return
		}
		err := run.AutoReload(ctx, n)
		if !errors.Is(err, wholefile.ErrUnfinished) {
			retry = nil
			continue
		}
		if retry == nil {
			log.Warn("changed files are not used until their writer closes them", "files", "configuration", "err", err)
		}
		retry = time.After(settleTime)
	}
}

func (r *reloads) wait() { r.all.Wait() }
