package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/config/secretfiles"
	"rookery/internal/lib/wholefile"
)

var errNoFile = errors.New("this node has no configuration file to reload")

// reloader runs one reload at a time, and records the results. It exists before the admin listener, which shows them.
// Safe for concurrent use.
type reloader struct {
	live *current
	load func() (*config.Config, []config.Warning, error) // Options.Load
	log  *slog.Logger

	// permit has one element while the node runs and no reload does. Closing the node acquires it and keeps it.
	permit      chan struct{}
	generations *generations // guarded by the permit; nil until start

	secrets      secretfiles.Watcher
	done, failed *metrics.Counter
	last         atomic.Int64 // the last success, in seconds since 1970
	ended        atomic.Pointer[admin.LastReload]
	refused      atomic.Pointer[string] // the reason for refusing the last one, for /health; nil if it succeeded
	// missing are the files with secrets because of which the last one was refused.
	missing atomic.Pointer[config.SecretFiles]
}

// newReloader returns a reloader that allows no reload until start.
func newReloader(e env, live *current) *reloader {
	wholefile.Note(e.cfg.Files()...) // a start may take long, and writers can begin meanwhile
	r := &reloader{live: live, load: e.options.Load, log: e.log, permit: make(chan struct{}, 1)}
	r.done = e.metrics.NewCounter(`rookery_config_reloads_total{result="success"}`)
	r.failed = e.metrics.NewCounter(`rookery_config_reloads_total{result="failure"}`)
	r.last.Store(time.Now().Unix())
	e.metrics.NewGauge("rookery_config_generation", func() float64 { return float64(live.get().number) })
	e.metrics.NewGauge("rookery_config_last_reload_success_timestamp_seconds", func() float64 {
		return float64(r.last.Load())
	})
	e.metrics.NewGauge("rookery_config_reload_failed", func() float64 {
		if r.refused.Load() != nil {
			return 1
		}
		return 0
	})
	e.metrics.NewGauge("rookery_admin_token_files_unusable", func() float64 {
		a := &live.config().Admin
		return float64(len(a.Tokens) - len(a.TokensWith(config.TokenFileGood)))
	})
	return r
}

// start allows reloads and watches the files with secrets, until the node closes. Closing waits for a running reload.
func (r *reloader) start(e env, g *generations) {
	r.generations = g
	r.permit <- struct{}{}
	e.life.onStop("reloads", func() {
		<-r.permit // it is never returned
		g.close()
	})
	r.followSecrets(e)
}

// withPermit calls do when no other reload is running.
func (r *reloader) withPermit(ctx context.Context, do func() error) error {
	select {
	case <-r.permit:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { r.permit <- struct{}{} }()
	return do()
}

// reloadInTurn waits for a running reload, and then reloads.
func (r *reloader) reloadInTurn(ctx context.Context, noted wholefile.Versions) error {
	return r.withPermit(ctx, func() error {
		_, err := r.reload(ctx, noted)
		return err
	})
}

// tryReload reloads, or returns admin.ErrReloading if another reload is running.
func (r *reloader) tryReload(ctx context.Context) (admin.Reloaded, error) {
	select {
	case <-r.permit:
	default:
		return admin.Reloaded{}, admin.ErrReloading
	}
	defer func() { r.permit <- struct{}{} }()
	return r.reload(ctx, nil)
}

// reload applies the configuration and records the result, unless one of the noted files is being written.
func (r *reloader) reload(ctx context.Context, noted wholefile.Versions) (admin.Reloaded, error) {
	changed, err := r.applyConfig(ctx, noted)
	if errors.Is(err, wholefile.ErrUnfinished) {
		return admin.Reloaded{}, err
	}
	now := time.Now()
	if err != nil {
		r.failed.Inc()
		r.ended.Store(&admin.LastReload{At: now, Refused: err.Error()})
		r.recordRefusal(err)
		missing := config.Unusable(err)
		r.missing.Store(&missing)
		return admin.Reloaded{}, err
	}
	r.done.Inc()
	r.refused.Store(nil)
	r.missing.Store(nil)
	r.last.Store(now.Unix())
	r.ended.Store(&admin.LastReload{At: now})
	r.log.Info("configuration in use", "generation", r.live.get().number, "changed", changed)
	return admin.Reloaded{Generation: r.live.get().number, Changed: changed}, nil
}

// applyConfig reads the configuration, prepares all of it, and only then puts it into use. The
// caller holds the permit.
func (r *reloader) applyConfig(ctx context.Context, noted wholefile.Versions) (changed []string, err error) {
	if r.load == nil {
		return nil, errNoFile
	}
	cfg, warnings, err := r.load()
	if err = cmp.Or(noted.Check(), err); err != nil {
		return nil, err
	}
	cfg.Admin.KeepTokens(&r.live.config().Admin)
	changed, fixed := config.Compare(r.live.config(), cfg)
	if len(fixed) > 0 {
		return nil, errors.Join(r.revoke(ctx, cfg, noted), restartError(fixed))
	}
	next, err := r.generations.prepare(ctx, cfg, noted)
	if err != nil {
		return nil, err
	}
	LogWarnings(r.log, warnings)
	r.generations.use(next)
	return changed, nil
}

// revoke ends the rights that are gone from a configuration that needs a restart. The caller holds the permit.
func (r *reloader) revoke(ctx context.Context, waiting *config.Config, noted wholefile.Versions) error {
	running := r.live.config()
	cfg := running.RevokedBy(waiting)
	changed, _ := config.Compare(running, cfg)
	if len(changed) == 0 {
		return nil
	}
	next, err := r.generations.prepare(ctx, cfg, noted)
	if err != nil {
		return fmt.Errorf("revoke the removed credentials: %w", err)
	}
	r.generations.use(next)
	r.log.Info("removed credentials are revoked before the restart", "changed", changed)
	return nil
}

// recordRefusal reports a refused configuration in the log and in /health.
func (r *reloader) recordRefusal(err error) {
	why, at := whyRefused(err)
	r.refused.Store(&why)
	fields := []any{"generation", r.live.get().number, "err", err}
	if at != "" {
		fields = append(fields, "at", at)
	}
	r.log.Error("configuration refused, the previous one stays in use", fields...)
}

// restartError lists the keys that a reload cannot change.
type restartError []string

func (e restartError) Error() string {
	return fmt.Sprintf("a reload cannot change %s: restart the node, or restore the old values", strings.Join(e, ", "))
}

// whyRefused summarizes an error, and returns its position in the file if it has one. Everyone who
// can reach the admin listener can read the summary, so it contains no value of the file.
func whyRefused(err error) (why, at string) {
	if wrong := new(config.Error); errors.As(err, &wrong) {
		at = fmt.Sprintf("%s:%d:%d", wrong.File, wrong.Line, wrong.Column)
		return "see " + at, at
	}
	if fixed := restartError(nil); errors.As(err, &fixed) {
		return strings.Join(fixed, ", ") + ": can only be changed by a restart", ""
	}
	return "see the log", ""
}

// LogWarnings logs the warnings about a configuration.
func LogWarnings(log *slog.Logger, warnings []config.Warning) {
	for _, w := range warnings {
		log.Warn("configuration", "at", fmt.Sprintf("%s:%d:%d", w.File, w.Line, w.Column), "warning", w.Message)
	}
}
