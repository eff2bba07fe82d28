// Package secretfiles watches the files with secrets that the configuration names, and decides when a change is
// complete and must be applied. Reading the files is package config's, and applying them is the caller's.
package secretfiles

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/lib/wholefile"
)

// Options connect a Watcher to its node. All are required.
type Options struct {
	// Interval is the time between checks, and how long a file must be missing to count as deleted.
	Interval time.Duration
	// InUse returns the current configuration.
	InUse func() *config.Config
	// Use applies new contents, and reports whether the configuration has changed. Files that it cannot use keep their
	// former content and are an error, even if it has applied others. After wholefile.ErrUnfinished, it is
	// called again at the next check, as is Reload.
	Use func(ctx context.Context, now config.SecretFiles) (applied bool, err error)
	// Missing returns the files because of which the last reload was refused; nil if it succeeded.
	Missing func() *config.SecretFiles
	// Reload repeats that reload, and logs its errors.
	Reload func(context.Context) error
	// Summary describes an error of Use without any secret, for /health.
	Summary func(error) string
	Log     *slog.Logger
	Metrics *metrics.Set
}

// Watcher watches the files. The zero value is ready for Start.
type Watcher struct {
	refused atomic.Pointer[string]

	// After Start, only the function that it returns uses the remaining fields.
	options        Options
	inUse, missing settling
	logged         string // the last refusal
	isWaiting      bool   // for a writer, which has been logged
	done, failed   *metrics.Counter
}

// Refused returns why changed files are not in use; nil if all are. Safe for concurrent use.
func (w *Watcher) Refused() *string { return w.refused.Load() }

// Start registers the metrics, and returns the loop that checks the files until its context ends.
func (w *Watcher) Start(o Options) (loop func(context.Context)) {
	w.options = o
	w.inUse.deletedAfter = o.Interval
	w.done = o.Metrics.NewCounter(`rookery_file_reloads_total{files="secrets"}`)
	w.failed = o.Metrics.NewCounter(`rookery_file_reload_errors_total{files="secrets"}`)
	return w.loop
}

func (w *Watcher) loop(ctx context.Context) {
	every := w.options.Interval
	timer := time.NewTimer(every)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if w.check(ctx) {
			timer.Reset(min(every, settleTime))
		} else {
			timer.Reset(every)
		}
	}
}

// check looks for changed files, and applies those that are complete. It reports whether the next check should be soon.
func (w *Watcher) check(ctx context.Context) (soon bool) {
	wholefile.Note(w.options.InUse().Files()...) // a later reload needs to know their writers
	soon, ofMissing := w.checkMissing(ctx)
	again, ofInUse := w.checkInUse(ctx)
	unfinished := cmp.Or(ofMissing, ofInUse)
	if unfinished != nil && !w.isWaiting {
		w.options.Log.Warn("changed files are not used until their writer closes them",
			"files", "secrets", "err", unfinished)
	}
	w.isWaiting = unfinished != nil
	return soon || again
}

// checkMissing repeats a refused reload if a file has changed that it needs.
func (w *Watcher) checkMissing(ctx context.Context) (soon bool, unfinished error) {
	o := &w.options
	missing := o.Missing()
	if missing == nil {
		return false, nil
	}
	_, ready, soon := w.missing.next(*missing)
	if !ready {
		return soon, w.missing.unfinished
	}
	if !w.isWaiting {
		o.Log.Info("reloading the configuration", "because", "a file with secrets has changed that it needs")
	}
	if err := o.Reload(ctx); errors.Is(err, wholefile.ErrUnfinished) { // it logs all other errors
		w.missing.retry()
		return false, err
	}
	return false, nil
}

// checkInUse applies the changed files of the current configuration.
func (w *Watcher) checkInUse(ctx context.Context) (soon bool, unfinished error) {
	known := w.options.InUse().SecretFiles()
	now, ready, soon := w.inUse.next(known)
	switch {
	case ready:
		applied, err := w.options.Use(ctx, now)
		if errors.Is(err, wholefile.ErrUnfinished) {
			w.inUse.retry()
			return false, err
		}
		if applied {
			w.done.Inc()
		}
		w.record(err)
	case now.Equal(known) && w.inUse.unfinished == nil:
		w.record(nil)
	}
	return soon, w.inUse.unfinished
}

// record reports refused files in the log and in /health; err is nil if there are none.
func (w *Watcher) record(err error) {
	switch {
	case err == nil:
		w.refused.Store(nil)
		w.logged = ""
		return
	case errors.Is(err, context.Canceled):
		return
	}
	why := w.options.Summary(err)
	w.refused.Store(&why)
	if w.logged != err.Error() {
		w.logged = err.Error()
		w.failed.Inc()
		w.options.Log.Error("reloading changed files failed, the previous ones stay in use",
			"files", "secrets", "err", err)
	}
}
