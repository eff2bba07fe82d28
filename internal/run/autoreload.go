package run

import (
	"cmp"
	"context"
	"errors"

	"rookery/internal/config"
	"rookery/internal/config/secretfiles"
	"rookery/internal/lib/wholefile"
)

// autoReload implements AutoReload.
func (r *reloader) autoReload(ctx context.Context) error {
	// These checks come before the permit, so that the attempts do not delay an operator's reload.
	noted := wholefile.Note(r.live.config().Path())
	if err := noted.Check(); err != nil {
		return err
	}
	noted = append(noted, wholefile.Note(r.nextFiles()...)...)
	if err := noted.Check(); err != nil {
		return err
	}
	_, err := r.reloadInTurn(ctx, noted)
	return err
}

// nextFiles returns the files that a reload would read. It loads the configuration for their names alone, because
// they must be noted before their contents are read. If that fails, it returns those that may be the reason.
func (r *reloader) nextFiles() []string {
	if r.load == nil {
		return nil
	}
	next, _, err := r.live.config().DespiteMissing(r.load())
	if err != nil {
		return append(r.live.config().Files(), config.Unusable(err).Paths()...)
	}
	return next.Files()
}

// followSecrets watches the files with secrets until the node closes.
func (r *reloader) followSecrets(e env) {
	e.life.goUntilClose("watch of files: secrets", r.secrets.Start(secretfiles.Options{
		Interval: cmp.Or(e.options.FileInterval, fileInterval),
		InUse:    r.live.config,
		Use:      r.useSecrets,
		Missing:  r.missing.Load,
		Reload:   r.autoReload,
		Summary:  func(err error) string { why, _ := whyRefused(err); return why },
		Log:      r.log,
		Metrics:  e.metrics,
	}))
}

// useSecrets implements secretfiles.Options.Use.
func (r *reloader) useSecrets(ctx context.Context, now config.SecretFiles) (applied bool, err error) {
	if err := wholefile.Note(r.live.config().KeyFiles()...).Check(); err != nil {
		return false, err // without the permit, which an operator's reload may need
	}
	select {
	case <-r.permit:
	case <-ctx.Done():
		return false, ctx.Err()
	}
	defer func() { r.permit <- struct{}{} }()
	before := r.live.config()
	next, refused := before.WithSecrets(now)
	if next == before {
		return false, refused
	}
	p, err := r.generations.prepare(ctx, next, wholefile.Note(next.KeyFiles()...))
	if err != nil {
		return false, errors.Join(refused, err)
	}
	r.generations.use(p)
	changed, _ := config.Compare(before, next)
	r.log.Info("changed files are in use", "files", "secrets", "changed", changed)
	if paths := next.SecretFiles().Missing(); len(paths) > 0 {
		r.log.Warn("files with secrets are missing, so their secrets match nothing: "+
			"restore the files, or remove them from the configuration", "paths", paths)
	}
	if names := next.Admin.TokensWith(config.TokenFileUnusable); len(names) > 0 {
		r.log.Warn("the files of limited tokens cannot be used, any former tokens stay in use", "tokens", names)
	}
	return true, refused
}
