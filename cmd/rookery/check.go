package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"rookery/internal/cli/terminal"
	"rookery/internal/config"
	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/run"
)

type checkCmd struct {
	Config  string `required:"" help:"The configuration file." placeholder:"FILE"`
	Connect bool   `help:"Also ask S3 about each bucket and try the disks and Redis, and print the results in place of the settings."`
	Write   bool   `help:"With --connect: also upload a small object to each bucket with writes, and delete it."`
}

// Validate is kong's hook.
func (c *checkCmd) Validate() error {
	if c.Write && !c.Connect {
		return errors.New("--write needs --connect")
	}
	return nil
}

// Help returns the last part of the --help text.
func (checkCmd) Help() string {
	return "Prints each error to stderr on a line of its own, as file:line:column: message.\n" +
		"A note there names the buckets that state no freshness, in which each read is revalidated.\n" +
		"With --connect it names the setting to change if a bucket cannot be read. " +
		"It also reads one byte of a listed object, " +
		"and warns if it finds none, cannot read it or would not cache it. " +
		"For the profile followed, it subscribes to the origin's events, " +
		"or compares the bucket's notifications with the queue. " +
		"With --write it names each permission that uploads and deletions lack at S3. " +
		"Run it as the node's user, with the node's environment.\n\n" +
		"Example:\n\n\trookery check --config deploy/single.yaml\n" +
		"\trookery check --config deploy/single.yaml --connect\n" +
		"\trookery check --config rookery.yaml --connect --write\n"
}

// Run prints the effective configuration. It warns on stderr about keys without an effect.
func (c *checkCmd) Run(ctx context.Context, p *process) error {
	cfg, warnings, err := config.Load(c.Config, p.getenv)
	printWarnings(p.stderr, warnings)
	if err != nil {
		return err
	}
	if err := run.Check(ctx, cfg); err != nil {
		return err
	}
	if err := run.MissingRevocationList(ctx, cfg); err != nil {
		terminal.Fprintf(p.stderr, "server.tls.client_crl: warning: %s, so its certificates get 403\n", err.Error())
	}
	if err := checkFFmpeg(ctx, cfg, p.stderr); err != nil {
		return err
	}
	if names := unstatedBuckets(cfg); names != "" { // after the results, which would push it off the screen
		defer terminal.Fprintf(p.stderr, "note: each read is revalidated at S3 in %s; %s\n", names, ttlHint)
	}
	if c.Connect {
		return c.checkConnections(ctx, cfg, p)
	}
	for _, f := range run.CheckDisks(cfg) {
		if f.Failed { // only a warning, because the file may be for another machine
			terminal.Fprintf(p.stderr, "%s: warning: %s\n", f.Subject, f.Text)
		}
	}
	for i := range cfg.Buckets {
		if why := run.WhyUnfollowed(cfg, &cfg.Buckets[i]); why != "" {
			terminal.Fprintf(p.stderr, "bucket %s: warning: the profile followed needs events, but %s\n",
				cfg.Buckets[i].Name, why)
		}
	}
	_, err = p.stdout.Write(cfg.Effective())
	return err
}

// checkFFmpeg fails if this machine cannot make a bucket's renditions. For posters it only warns, because
// a bucket with video may never get a request for one.
func checkFFmpeg(ctx context.Context, cfg *config.Config, stderr io.Writer) error {
	withVideo := slices.IndexFunc(cfg.Buckets, func(b config.Bucket) bool { return b.Video.Enabled })
	if withVideo < 0 {
		return nil
	}
	program, err := ffmpeg.Find(ctx)
	if i := slices.IndexFunc(cfg.Buckets, func(b config.Bucket) bool { return len(b.Video.Renditions) > 0 }); i >= 0 {
		if err == nil {
			err = program.CannotEncode
		}
		if err != nil {
			return fmt.Errorf("bucket %s: video.renditions need ffmpeg with libx264: %w", cfg.Buckets[i].Name, err)
		}
	}
	if err != nil {
		name := cfg.Buckets[withVideo].Name
		terminal.Fprintf(stderr, "bucket %s: warning: posters need ffmpeg: %s\n", name, err.Error())
	}
	return nil
}

// checkConnections prints what works to stdout, and warnings and failures to stderr.
func (c *checkCmd) checkConnections(ctx context.Context, cfg *config.Config, p *process) error {
	findings, err := run.Connect(ctx, cfg)
	if err != nil {
		return err
	}
	if c.Write {
		var ofWrites []run.Finding
		ofWrites, err = run.TryWrites(ctx, cfg, findings)
		findings = append(findings, ofWrites...) // also after an interruption, since they name what has stayed
	}
	return errors.Join(printFindings(findings, p), err)
}

// printFindings returns an error if a check has failed.
func printFindings(findings []run.Finding, p *process) error {
	checks, failed := 0, 0
	for _, f := range findings {
		level := "warning"
		switch {
		case f.Failed:
			checks, failed, level = checks+1, failed+1, "failed"
		case !f.IsRemark:
			checks++
			line := f.Subject + ": ok"
			if f.Result != "" {
				line += ": " + f.Result
			}
			if _, err := fmt.Fprintln(p.stdout, line); err != nil {
				return err
			}
		}
		if f.Failed || f.Text != "" {
			terminal.Fprintf(p.stderr, "%s: %s: %s\n", f.Subject, level, f.Text)
		}
		if f.Detail != "" && (f.Failed || f.IsRemark) {
			fmt.Fprintf(p.stderr, "  %.500q\n", f.Detail)
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d checks failed", failed, checks)
	}
	return nil
}

func printWarnings(stderr io.Writer, warnings []config.Warning) {
	for _, w := range warnings {
		terminal.Fprintf(stderr, "%s:%d:%d: warning: %s\n", w.File, w.Line, w.Column, w.Message)
	}
}
