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
	// onlyRestartWaits is true if the last refused one has applied all keys that need no restart.
	onlyRestartWaits atomic.Bool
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
		unusable := len(a.Tokens) - len(a.TokensWith(config.TokenFileGood))
		if a.TokenFile != "" && a.Token == "" {
			unusable++
		}
		return float64(unusable)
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

// reloadInTurn waits for a running reload, and then reloads.
func (r *reloader) reloadInTurn(ctx context.Context, noted wholefile.Versions) (admin.Reloaded, error) {
	select {
	case <-r.permit:
	case <-ctx.Done():
		return admin.Reloaded{}, ctx.Err()
	}
	defer func() { r.permit <- struct{}{} }()
	return r.reload(ctx, noted)
}

// reloadOnRequest is for an operator's reload, which does not wait for files that are being written.
func (r *reloader) reloadOnRequest(ctx context.Context) (admin.Reloaded, error) {
	return r.reloadInTurn(ctx, nil)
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
	cfg, warnings, err := r.live.config().DespiteMissing(r.load())
	if err = cmp.Or(noted.Check(), err); err != nil {
		return nil, err
	}
	cfg.Admin.KeepTokens(&r.live.config().Admin)
	changed, fixed := config.Compare(r.live.config(), cfg)
	if len(fixed) > 0 {
		isRestApplied, err := r.applyUntilRestart(ctx, cfg, noted)
		return nil, errors.Join(err, restartError{keys: fixed, isRestApplied: isRestApplied})
	}
	next, err := r.generations.prepare(ctx, cfg, noted)
	if err != nil {
		return nil, err
	}
	LogWarnings(r.log, warnings)
	r.generations.use(next)
	return changed, nil
}

// applyUntilRestart applies the reloadable keys of a configuration that needs a restart, and reports whether it has.
// If that is unsafe or fails, it only ends the rights that are gone from it. The caller holds the permit.
func (r *reloader) applyUntilRestart(
	ctx context.Context, waiting *config.Config, noted wholefile.Versions,
) (applied bool, err error) {
	running := r.live.config()
	if cfg := running.UntilRestart(waiting); cfg != nil {
		if err = r.usePart(ctx, cfg, noted, "the keys that need no restart are in use"); err == nil {
			return true, nil
		}
	}
	const revoked = "removed credentials are revoked before the restart"
	return false, errors.Join(err, r.usePart(ctx, running.RevokedBy(waiting), noted, revoked))
}

// usePart puts cfg into use and logs the message, unless cfg equals the running configuration.
func (r *reloader) usePart(ctx context.Context, cfg *config.Config, noted wholefile.Versions, message string) error {
	changed, _ := config.Compare(r.live.config(), cfg)
	if len(changed) == 0 {
		return nil
	}
	next, err := r.generations.prepare(ctx, cfg, noted)
	if err != nil {
		return fmt.Errorf("apply changes before the restart: %w", err)
	}
	r.generations.use(next)
	r.log.Info(message, "changed", changed)
	return nil
}

// recordRefusal reports a refused configuration in the log and in /health.
func (r *reloader) recordRefusal(err error) {
	why, at := whyRefused(err)
	restart, _ := errors.AsType[restartError](err)
	r.onlyRestartWaits.Store(restart.isRestApplied)
	r.refused.Store(&why)
	fields := []any{"generation", r.live.get().number, "err", err}
	if at != "" {
		fields = append(fields, "at", at)
	}
	if restart.isRestApplied {
		r.log.Error("the configuration needs a restart", fields...)
		return
	}
	r.log.Error("configuration refused, the previous one stays in use", fields...)
}

// restartError lists the keys that a reload cannot change.
type restartError struct {
	keys          []string
	isRestApplied bool // all other keys are in use
}

func (e restartError) Error() string {
	text := "a reload cannot change " + strings.Join(e.keys, ", ") + ": restart the node, or restore the old values"
	if e.isRestApplied {
		text += "; all other changes are in use"
	}
	return text
}

// whyRefused summarizes an error, and returns its position in the file if it has one. Everyone who
// can reach the admin listener can read the summary, so it contains no value of the file.
func whyRefused(err error) (why, at string) {
	if wrong := new(config.Error); errors.As(err, &wrong) {
		at = fmt.Sprintf("%s:%d:%d", wrong.File, wrong.Line, wrong.Column)
		return "see " + at, at
	}
	if restart, ok := errors.AsType[restartError](err); ok {
		return strings.Join(restart.keys, ", ") + ": can only be changed by a restart", ""
	}
	return "see the log", ""
}

// LogWarnings logs the warnings about a configuration.
func LogWarnings(log *slog.Logger, warnings []config.Warning) {
	for _, w := range warnings {
		log.Warn("configuration", "at", fmt.Sprintf("%s:%d:%d", w.File, w.Line, w.Column), "warning", w.Message)
	}
}
