package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime/debug"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/obs/accesslog"
	"rookery/internal/run"
)

type serveCmd struct {
	Config string `help:"The configuration file." placeholder:"FILE"`
	bucketFlags

	load    loadConfig                       // nil: config.Load
	started func(context.Context, *run.Node) // called once the node listens; may be nil

	wrapListener func(net.Listener) net.Listener // run.Options.WrapListener
}

// Validate refuses a command with both a file and a bucket, or with neither, as a usage error.
func (c *serveCmd) Validate() error {
	switch {
	case c.Config == "" && c.Bucket == nil:
		return errors.New("give s3://BUCKET, or --config FILE")
	case c.Config == "":
		return c.check()
	case c.bucketFlags != bucketFlags{}:
		return errors.New("--config goes without a bucket, --endpoint, --region, --profile, --anonymous, --port, " +
			"--all-users, --ttl and --cache-profile: the file has these settings")
	}
	return nil
}

// loadConfig is config.Load or config.LoadOld.
type loadConfig func(path string, getenv config.Getenv) (*config.Config, []config.Warning, error)

// Help is the end of what --help prints.
func (serveCmd) Help() string {
	return "With s3://BUCKET it needs no file: " +
		"it serves that bucket on loopback, with a cache in your cache directory, and prints\n" +
		"what to try next. " +
		"Credentials and region are those of AWS's tools; without any, it reads the bucket as a public one.\n\n" +
		"With hf:// it is a mirror of Hugging Face in the same way. " +
		"hf://OWNER or hf://OWNER/NAME limits it to those\nrepositories, which it then reads with $HF_TOKEN.\n\n" +
		"With --config, it reloads its configuration at SIGHUP or when the file changes. " +
		"An invalid file changes nothing.\n" +
		"A file that needs a restart applies its other changes, unless they may rely on the restart.\n" +
		"SIGINT, SIGTERM and SIGQUIT stop it: " +
		"it leaves the ring, keeps serving for server.drain so that balancers notice,\n" +
		"meanwhile hands over what it owned, finishes what it serves within server.body_drain and exits with 0.\n" +
		"A second signal stops it at once.\n\n" +
		"Example:\n\n\trookery serve s3://acme-products\n" +
		"\trookery serve s3://acme-products --ttl 1h\n" +
		"\trookery serve s3://photos/2024/ --endpoint http://127.0.0.1:9000 --port 8081\n" +
		"\trookery serve hf://\n" +
		"\trookery serve --config /etc/rookery/rookery.yaml\n"
}

// beyondCache is what a node needs beside cache.memory: the program itself, its
// stacks, and room for the collector to work in.
const beyondCache = 80 << 20

// limitMemory tells the Go runtime what the process may use, unless GOMEMLIMIT has. How
// often garbage is collected below that is left to GOGC: a larger heap made hits no
// cheaper.
func limitMemory(cache int64, getenv func(string) (string, bool)) {
	if limit, _ := getenv("GOMEMLIMIT"); limit == "" {
		debug.SetMemoryLimit(cache + beyondCache)
	}
}

// Run serves until ctx ends.
func (c *serveCmd) Run(ctx context.Context, p *process) error {
	surviveClosedPipes()
	var json bool
	var err error
	if c.Bucket != nil {
		err = c.serveBucket(ctx, p)
	} else {
		json, err = c.serve(ctx, p)
	}
	if err == nil {
		return nil
	}
	write := printError
	if json {
		write = logFailure
	}
	inBackground(func() { write(p.stderr, err) })()
	return errLogged
}

// serve also reports whether the log is JSON.
func (c *serveCmd) serve(ctx context.Context, p *process) (json bool, err error) {
	from := c.load
	if from == nil {
		from = config.Load
	}
	load := func() (*config.Config, []config.Warning, error) { return from(c.Config, p.getenv) }
	reloads, was := &reloads{hup: p.hup, changed: make(chan struct{}, 1)}, stateOf(c.Config)
	cfg, warnings, err := load()
	if err != nil {
		return wantsJSON(c.Config), err
	}
	level := new(slog.LevelVar)
	level.Set(cfg.Log.Level)
	set := metrics.NewSet()
	out := accesslog.NewBuffer(p.stderr, set)
	defer out.Close()
	log := newLog(out, cfg.Log, level)
	slog.SetDefault(log) // otherwise net/http and other libraries write to stderr, and block if it has stalled
	if cfg.IsOld() {
		log.Info("the configuration is one of Yatagarasu: rookery migrate prints it as Rookery's own", "file", c.Config)
	}
	run.LogWarnings(log, warnings)
	if names := unstatedBuckets(cfg); names != "" {
		log.Info("each read is revalidated at S3", "buckets", names, "hint", ttlHint)
	}
	limitMemory(cfg.Cache.MemoryBytes, p.getenv)
	ctx, drain := context.WithCancel(ctx)
	defer drain()
	n, err := run.Start(ctx, cfg, run.Options{
		Version: readBuild().Version, Stderr: p.stderr, Metrics: set,
		Level: level, Load: load, Drain: drain, Log: log, CheckBuckets: true, WrapListener: c.wrapListener,
		AccessLog: accesslog.New(accesslog.Options{To: out, JSON: cfg.Log.JSON, Level: level, Node: cfg.Node.Name}),
	})
	if err != nil {
		return cfg.Log.JSON, err
	}
	manager := newSystemd(p.getenv, log)
	manager.whenReady(ctx, n.Joined())
	file := ""
	if cfg.Reload.Watch {
		file = c.Config
	}
	reloads.begin(ctx, n, file, was, log)
	if err := releaseProgramPages(); err != nil {
		log.Debug("releasing the program's pages failed", "err", err)
	}
	if c.started != nil {
		defer inBackground(func() { c.started(ctx, n) })()
	}
	<-ctx.Done()
	out.Hurry() // a second signal ends the process at once
	defer inBackground(manager.stopping)()
	inBackground(reloads.wait)() // n.Close waits for a slower reload
	server := &n.Config().Server
	log.Info("draining", "node", cfg.Node.Name, "for", server.Drain.String())
	n.Drain()
	<-time.After(server.Drain)
	log.Info("ending", "node", cfg.Node.Name, "for", server.BodyDrain.String())
	finish, cancel := context.WithTimeout(context.WithoutCancel(ctx), server.BodyDrain)
	defer cancel()
	return cfg.Log.JSON, n.Close(finish)
}

func newLog(w io.Writer, l config.Log, level slog.Leveler) *slog.Logger {
	o := &slog.HandlerOptions{Level: level}
	if l.JSON {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	return slog.New(slog.NewTextHandler(w, o))
}
