package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"rookery/internal/config"
	"rookery/internal/run"
)

// oldCLI is the command line of Yatagarasu, which has flags and no commands.
type oldCLI struct {
	Config  string `short:"c" default:"config.yaml" help:"The configuration file of Yatagarasu." placeholder:"FILE"`
	Test    bool   `help:"Check the file and exit."`
	Version bool   `short:"V" help:"Print the version and exit."`
}

// oldFlags begin a command line of Yatagarasu.
var oldFlags = []string{"--config", "-c", "--test", "--version", "-V"}

// isOldCommand reports whether args are a command line of Yatagarasu.
func isOldCommand(args []string) bool {
	if len(args) == 0 {
		return false
	}
	flag, _, _ := strings.Cut(args[0], "=")
	return slices.Contains(oldFlags, flag) || strings.HasPrefix(flag, "-c") && !strings.HasPrefix(flag, "--")
}

// Run starts a node as Yatagarasu did, or checks its file.
func (c *oldCLI) Run(ctx context.Context, p *process) error {
	switch {
	case c.Version:
		fmt.Fprintf(p.stdout, "rookery %s\n", readBuild().Version)
		return nil
	case c.Test:
		return c.test(ctx, p)
	}
	return (&serveCmd{Config: c.Config, load: config.LoadOld}).Run(ctx, p)
}

// test prints the lines that Yatagarasu printed, for scripts that look for them.
func (c *oldCLI) test(ctx context.Context, p *process) error {
	cfg, warnings, err := config.LoadOld(c.Config, p.getenv)
	printWarnings(p.stderr, warnings)
	if err != nil {
		return err
	}
	if err := run.Check(ctx, cfg); err != nil {
		return err
	}
	fmt.Fprintf(p.stdout,
		"Configuration is valid:\n  Version: %s\n  Config file: %s\n"+
			"  Listen address: %s\n  Buckets configured: %d\n  JWT enabled: %t\n",
		readBuild().Version, c.Config, cfg.Server.Listen(), len(cfg.Buckets), cfg.JWT.Enabled)
	return nil
}

// grammar returns the grammar that args are in.
func grammar(args []string) (any, kong.Option) {
	if isOldCommand(args) {
		return &oldCLI{}, kong.Description("The command line of Yatagarasu, which Rookery succeeds. " +
			"See rookery --help for Rookery's own.")
	}
	return &cli{}, kong.Description("Rookery: a clustered cache in front of S3.")
}
