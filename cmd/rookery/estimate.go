package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"rookery/internal/cli/terminal"
	"rookery/internal/cost/estimate"
	"rookery/internal/cost/estimate/logs"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
)

type estimateCmd struct {
	Logs []string `arg:"" help:"Files, directories, s3://BUCKET/PREFIX, or - for standard input. Files may be packed with gzip."`

	JSON bool   `help:"Print JSON."`
	HTML string `help:"Also write a page with charts." placeholder:"FILE"`
	estimateSettings

	Endpoint  string `help:"For logs in S3: the URL of an S3 other than AWS." placeholder:"URL"`
	Region    string `help:"For logs in S3: the bucket's region."`
	Anonymous bool   `help:"For logs in S3: do not sign requests. Otherwise the credentials are found as by the AWS CLI."`
}

// Help returns the last part of the --help text.
func (estimateCmd) Help() string {
	return "Reads the logs of S3, CloudTrail, CloudFront and Rookery, " +
		"and simulates clusters with these requests.\n\nExamples:\n\n" +
		"\trookery estimate --node-price 0.08 s3://my-logs/products/2026-12\n" +
		"\trookery estimate --prices aws_to_internet --disk 100GiB,1TiB --html estimate.html logs/\n"
}

// estimateMemory is the limit for the Go runtime, which keeps the process below 256 MiB.
const estimateMemory = 176 << 20

// Run prints the estimate.
func (c *estimateCmd) Run(ctx context.Context, p *process) error {
	if limit, _ := p.getenv("GOMEMLIMIT"); limit == "" {
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(estimateMemory))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	options, err := c.options(p)
	if err != nil {
		return err
	}
	if err := c.checkPaths(); err != nil {
		return err
	}
	files, bar := c.files(ctx, p.stdin), newProgressBar(p.stderr)
	if bar != nil {
		bar.measure(files)
		options.Progress = bar.show
	}
	report, err := estimate.Run(ctx, options, logs.Prefetched(files))
	bar.clear()
	if errors.Is(err, estimate.ErrNoReads) {
		fmt.Fprint(p.stderr, inputText(&report.Input)+problemsText(&report.Input))
	}
	if err != nil {
		return err
	}
	if c.JSON {
		err = printJSON(p.stdout, report)
	} else {
		_, err = io.WriteString(p.stdout, estimateText(report))
	}
	if err != nil || c.HTML == "" {
		return err
	}
	return writeEstimatePage(c.HTML, report)
}

// checkPaths fails before the first log is read, which may take long. It also keeps a log from being overwritten,
// as by --html *.log.
func (c *estimateCmd) checkPaths() error {
	for _, name := range c.Logs {
		if name == "-" || strings.HasPrefix(name, "s3://") {
			continue
		}
		if _, err := os.Stat(name); err != nil {
			return err
		}
	}
	if c.HTML == "" {
		return nil
	}
	return checkPagePath(c.HTML)
}

// files returns the logs of all arguments.
func (c *estimateCmd) files(ctx context.Context, stdin io.Reader) logs.Files {
	return func(yield func(logs.File, error) bool) {
		for _, name := range c.Logs {
			files := logs.Local(name)
			if location, ok := strings.CutPrefix(name, "s3://"); ok {
				files = c.filesInS3(ctx, location)
			} else if name == "-" {
				files = logs.Stream("standard input", stdin)
			}
			found := false
			for f, err := range files {
				if found = true; !yield(f, err) || err != nil {
					return
				}
			}
			if !found {
				yield(logs.File{}, fmt.Errorf("%s has no files", terminal.Escape(name)))
				return
			}
		}
	}
}

func (c *estimateCmd) filesInS3(ctx context.Context, location string) logs.Files {
	return func(yield func(logs.File, error) bool) {
		bucket, prefix, _ := strings.Cut(location, "/")
		client, err := s3client.New(ctx, origin.Options{
			Name: bucket, Bucket: bucket, Region: c.Region, Endpoint: c.Endpoint,
			PathStyle: c.Endpoint != "", Anonymous: c.Anonymous,
		})
		if err != nil {
			yield(logs.File{}, fmt.Errorf("s3://%s: %w", terminal.Escape(location), err))
			return
		}
		context.AfterFunc(ctx, client.Close) // files are opened after their list has ended
		logs.Bucket{Name: bucket, Client: client}.Files(ctx, prefix)(yield)
	}
}
