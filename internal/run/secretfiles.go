package run

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
)

const (
	// secretsSettle is how long changed files must stay the same before they are used, because they may
	// be written in several steps.
	secretsSettle = 250 * time.Millisecond
	// secretsRetry is after how many checks refused files are tried again, because something else may
	// have been the reason.
	secretsRetry = 30
)

// secretFiles follows the files with secrets that the configuration names. Only the goroutine of
// followSecrets uses the fields without a type for concurrent use.
type secretFiles struct {
	inUse, missing settling
	refused        atomic.Pointer[string] // why changed files are not in use, for /health; nil if all are
	logged         string                 // the last refusal
	done, failed   *metrics.Counter
}

// settling finds changes that are complete.
type settling struct {
	seen, tried config.SecretFiles
	checks      int // since tried
}

// next compares the files with the contents that are known. It reports whether to use the new ones, or
// to check again soon.
func (s *settling) next(known config.SecretFiles) (now config.SecretFiles, ready, soon bool) {
	now = known.Read()
	s.checks++
	switch {
	case now.Equal(known):
		*s = settling{}
	case !now.Equal(s.seen):
		s.seen, soon = now, true
	case !now.Equal(s.tried) || s.checks >= secretsRetry:
		s.tried, s.checks, ready = now, 0, true
	}
	return now, ready, soon
}

// followSecrets checks the files until the node closes.
func (n *Node) followSecrets(context.Context) error {
	n.secrets.done = n.metrics.NewCounter(`rookery_file_reloads_total{files="secrets"}`)
	n.secrets.failed = n.metrics.NewCounter(`rookery_file_reload_errors_total{files="secrets"}`)
	every := cmp.Or(n.options.FileInterval, fileInterval)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		timer := time.NewTimer(every)
		defer timer.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-timer.C:
			}
			if n.checkSecrets(ctx) {
				timer.Reset(min(every, secretsSettle))
			} else {
				timer.Reset(every)
			}
		}
	}()
	n.onClose("watch of files: secrets", func(context.Context) error {
		cancel()
		<-done
		return nil
	})
	return nil
}

// checkSecrets looks for changed files, and uses those that are complete. It reports whether the next
// check should be soon.
func (n *Node) checkSecrets(ctx context.Context) (soon bool) {
	s := &n.secrets
	if missing := n.reloads.missing.Load(); missing != nil {
		_, ready, again := s.missing.next(*missing)
		if ready {
			n.log.Info("reloading the configuration", "because", "a file with secrets has changed that it needs")
			_ = n.Reload(ctx) // it logs its errors
			return false
		}
		soon = again
	}
	known := n.current().cfg.SecretFiles()
	now, ready, again := s.inUse.next(known)
	switch {
	case ready:
		n.recordSecrets(n.useSecrets(ctx, now))
	case now.Equal(known):
		s.refused.Store(nil)
		s.logged = ""
	}
	return soon || again
}

// useSecrets puts the configuration into use with other contents of its files. Files that cannot be used
// keep their former content, and are an error.
func (n *Node) useSecrets(ctx context.Context, now config.SecretFiles) error {
	select {
	case <-n.reloads.turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { n.reloads.turn <- struct{}{} }()
	before := n.current().cfg
	next, refused := before.WithSecrets(now)
	if next == before {
		return refused
	}
	d, err := n.draft(ctx, next)
	if err != nil {
		return errors.Join(refused, err)
	}
	n.use(d)
	changed, _ := config.Compare(before, next)
	n.secrets.done.Inc()
	n.log.Info("changed files are in use", "files", "secrets", "changed", changed)
	return refused
}

// recordSecrets reports refused files in the log and in /health; err is nil if there are none.
func (n *Node) recordSecrets(err error) {
	s := &n.secrets
	switch {
	case err == nil:
		s.refused.Store(nil)
		s.logged = ""
		return
	case errors.Is(err, context.Canceled):
		return
	}
	why, _ := whyRefused(err)
	s.refused.Store(&why)
	if s.logged != err.Error() {
		s.logged = err.Error()
		s.failed.Inc()
		n.log.Error("reloading changed files failed, the previous ones stay in use", "files", "secrets", "err", err)
	}
}
