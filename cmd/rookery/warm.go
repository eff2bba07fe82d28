package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/cli/terminal"
	"rookery/internal/config"
	"rookery/internal/object/hubname"
	"rookery/internal/prewarm"
)

type warmCmd struct {
	nodeFlags
	Bucket      *string        `help:"The bucket. Without --prefix, --repo, --keys or --manifest, all of its objects are read." placeholder:"NAME"`
	Prefix      *string        `help:"Read the objects whose keys begin with this text." placeholder:"TEXT"`
	Repo        *string        `help:"In a mirror of Hugging Face, read a repository: [datasets/]OWNER/NAME[@REVISION]." placeholder:"REPO"`
	Include     []string       `help:"Read only the files of --repo, or the objects, that match this pattern, such as '*.json'. May be repeated." placeholder:"PATTERN" sep:"none"`
	Exclude     []string       `help:"Leave out the files or objects that match this pattern, such as 'onnx/*'. May be repeated." placeholder:"PATTERN" sep:"none"`
	Keys        *string        `help:"Read the objects that this file names. It can have one key per line, or be a .csv of S3 Batch Operations, a table with a column named key, or an S3 Inventory's manifest.json. With -, keys come from standard input." placeholder:"FILE"`
	Manifest    *string        `help:"Like --keys, for a file in S3: give its key in the bucket, or s3://BUCKET/KEY." placeholder:"KEY"`
	Check       bool           `help:"Fetch no object, but say how much is cached. Exit with 1 unless all is."`
	AllZones    bool           `help:"If each zone caches objects separately, warm or check every zone, not only this node's."`
	Rate        byteRate       `help:"The most that each node reads per second, such as 50MiB; 100MiB if not given." placeholder:"SIZE"`
	Requests    *int           `help:"The most requests that each node sends per second; 200 if not given." placeholder:"N"`
	Concurrency *int           `help:"How many objects each node reads at once; 8 if not given." placeholder:"N"`
	Wait        *time.Duration `help:"How long to wait until the task has ended; without a limit if not given. With 0, only start it." placeholder:"TIME"`
	Task        *string        `help:"Start nothing, but wait for the task with this ID." placeholder:"ID"`
	Cancel      *string        `help:"Cancel the task with this ID. What it has read stays in the cache." placeholder:"ID"`
}

// Help returns the last part of the --help text.
func (warmCmd) Help() string {
	return "The nodes read the objects as clients would, and yield to clients. " +
		"Objects that are cached and fresh cost no request to S3.\n" +
		"The task belongs to the nodes: it goes on if this command ends.\n\n" +
		"Example:\n\n\trookery warm --bucket products --prefix img/2024/ --rate 50MiB\n" +
		"\trookery warm --bucket products --keys popular.txt\n" +
		"\trookery warm --bucket products --manifest s3://lists/products/daily/2024-03-01T01-00Z/manifest.json\n" +
		"\trookery warm --bucket hf --repo acme/tiny@main --exclude '*.bin'\n" +
		"\trookery warm --bucket products --prefix img/2024/ --check --all-zones\n" +
		"\trookery warm --cancel 5KXQ2M7V4JZ3T6YB\n"
}

// byteRate is a number of bytes per second; 0 if it is not given.
type byteRate int64

// UnmarshalText refuses an invalid size, as a usage error.
func (r *byteRate) UnmarshalText(text []byte) error {
	n, err := config.ParseSize(string(text))
	if err == nil && n == 0 {
		err = errors.New("must not be 0")
	}
	*r = byteRate(n)
	return err
}

// Validate refuses flags that contradict each other, as a usage error. An empty value is invalid too: it
// is often a shell variable that is not set.
func (c *warmCmd) Validate() error {
	if err := cmp.Or(c.repoToPrefix(), c.checkFilter(), c.checkModes()); err != nil {
		return err
	}
	sources := given(c.Prefix, c.Keys, c.Manifest)
	switch {
	case slices.ContainsFunc([]*string{c.Bucket, c.Prefix, c.Keys, c.Manifest, c.Task, c.Cancel},
		func(text *string) bool { return text != nil && *text == "" }):
		return errors.New("--bucket, --prefix, --keys, --manifest, --task and --cancel must not be empty")
	case given(c.Bucket, c.Task, c.Cancel) != 1:
		return errors.New("give one of --bucket, --task and --cancel")
	case sources > 1:
		return errors.New("give one of --prefix, --keys and --manifest")
	case c.Bucket == nil && (sources > 0 || c.Rate != 0 || c.Requests != nil || c.Concurrency != nil):
		return errors.New("--prefix, --keys, --manifest, --rate, " +
			"--requests and --concurrency are for a new task: give --bucket")
	case c.Wait != nil && *c.Wait < 0:
		return errors.New("--wait must not be negative")
	}
	limits := prewarm.DefaultLimits
	c.setLimits(&limits)
	return limits.Check()
}

func (c *warmCmd) checkModes() error {
	switch {
	case c.Bucket == nil && (c.Check || c.AllZones):
		return errors.New("--check and --all-zones are for a new task: give --bucket")
	case c.Check && c.Wait != nil && *c.Wait == 0:
		return errors.New("--check has no result with --wait 0")
	}
	return nil
}

func (c *warmCmd) checkFilter() error {
	if len(c.Include)+len(c.Exclude) > 0 && given(c.Keys, c.Manifest, c.Task, c.Cancel) > 0 {
		return errors.New("--include and --exclude go without --keys, --manifest, --task and --cancel")
	}
	return (&prewarm.Filter{Include: c.Include, Exclude: c.Exclude}).Check()
}

// repoToPrefix replaces --repo by the prefix that stands for it.
func (c *warmCmd) repoToPrefix() error {
	if c.Repo == nil {
		return nil
	}
	id, revision, hasRevision := strings.Cut(strings.TrimPrefix(*c.Repo, hubScheme), "@")
	repo, ok := hubname.ParseRepo(id)
	prefix := repo.Prefix()
	if hasRevision {
		prefix = hubname.Name{Repo: repo, Subject: hubname.Ref, Revision: revision}.String()
	}
	switch {
	case !ok || hasRevision && revision == "":
		return fmt.Errorf("--repo: want OWNER/NAME, datasets/OWNER/NAME or OWNER/NAME@REVISION, not %q", *c.Repo)
	case c.Bucket == nil || given(c.Prefix, c.Keys, c.Manifest) > 0:
		return errors.New("--repo goes with --bucket, and without --prefix, --keys and --manifest")
	}
	c.Prefix, c.Repo = &prefix, nil
	return nil
}

// given returns how many of the flags are on the command line.
func given(flags ...*string) (n int) {
	for _, flag := range flags {
		if flag != nil {
			n++
		}
	}
	return n
}

func (c *warmCmd) setLimits(l *prewarm.Limits) {
	if c.Rate != 0 {
		l.Bytes = int64(c.Rate)
	}
	if c.Requests != nil {
		l.Requests = *c.Requests
	}
	if c.Concurrency != nil {
		l.Concurrency = *c.Concurrency
	}
}

const prewarmPath = "/admin/cache/prewarm"

// Run starts a task, or finds the one of --task or --cancel, and waits until it has ended.
func (c *warmCmd) Run(ctx context.Context, p *process) error {
	node := c.client()
	defer node.close()
	started, err := c.begin(ctx, node, p.stdin)
	if err != nil {
		return err
	}
	warn(p.stderr, started.Warnings...)
	out := warmProgress{w: p.stdout}
	if c.JSON {
		out.w = io.Discard
	}
	task, err := c.follow(ctx, node, started, &out)
	if err != nil {
		return err
	}
	isPrinted := func(warning string) bool { return slices.Contains(started.Warnings, warning) }
	later := slices.DeleteFunc(slices.Clone(task.Warnings), isPrinted)
	isOutcome := func(warning string) bool { return c.Cancel == nil && warning == fmt.Sprint(c.outcome(&task.Task)) }
	warn(p.stderr, slices.DeleteFunc(slices.Clone(later), isOutcome)...)
	if c.JSON {
		err = printJSON(p.stdout, admin.PrewarmTask{Task: task.Task, Warnings: append(started.Warnings, later...)})
	}
	if err != nil || c.Cancel != nil {
		return err
	}
	return c.outcome(&task.Task)
}

func (c *warmCmd) begin(ctx context.Context, node *client, stdin io.Reader) (*admin.PrewarmTask, error) {
	task := new(admin.PrewarmTask)
	switch {
	case c.Task != nil:
		return task, node.get(ctx, taskPath(*c.Task), task)
	case c.Cancel != nil:
		return task, node.do(ctx, http.MethodDelete, taskPath(*c.Cancel), nil, task)
	}
	limits := prewarm.DefaultLimits
	c.setLimits(&limits)
	body := map[string]any{
		"bucket": *c.Bucket, "requests_per_second": limits.Requests,
		"bytes_per_second": limits.Bytes, "concurrency": limits.Concurrency,
		"check": c.Check, "all_zones": c.AllZones,
	}
	for name, patterns := range map[string][]string{"include": c.Include, "exclude": c.Exclude} {
		if len(patterns) > 0 { // the node refuses null
			body[name] = patterns
		}
	}
	switch {
	case c.Prefix != nil:
		body["prefix"] = *c.Prefix
	case c.Manifest != nil:
		body["manifest"] = *c.Manifest
	case c.Keys != nil:
		return task, sendKeys(ctx, node, body, *c.Keys, stdin, task)
	}
	return task, node.post(ctx, prewarmPath, body, task, http.StatusAccepted)
}

func taskPath(id string) string { return prewarmPath + "/" + url.PathEscape(id) }

// follow polls the task until it has ended or c.Wait has passed, and returns its last state.
func (c *warmCmd) follow(
	ctx context.Context, node *client, task *admin.PrewarmTask, out *warmProgress,
) (*admin.PrewarmTask, error) {
	var expired <-chan time.Time // never, if c.Wait is nil
	if c.Wait != nil {
		expired = time.After(*c.Wait)
	}
	for failures := 0; ; {
		if err := out.show(&task.Task); err != nil || task.State.Ended() || c.Wait != nil && *c.Wait == 0 {
			return task, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("interrupted; task %s goes on: "+
				"wait for it with --task %s, or end it with --cancel %s", task.ID, task.ID, task.ID)
		case <-expired:
			return task, nil
		case <-time.After(pollInterval):
		}
		next := new(admin.PrewarmTask)
		err := node.get(ctx, taskPath(task.ID), next)
		switch {
		case err == nil:
			task, failures = next, 0
		case ctx.Err() == nil && failures == maxFailedPolls:
			return nil, fmt.Errorf("task %s: %w; the task may go on: ask another node with --admin and --task %s",
				task.ID, err, task.ID)
		default:
			failures++
		}
	}
}

// outcome returns an error unless all objects are in the cache, or the command was not to wait.
func (c *warmCmd) outcome(t *prewarm.Task) error {
	switch {
	case t.State == prewarm.Failed:
		return fmt.Errorf("task %s has failed: %s", t.ID, terminal.Escape(t.Reason))
	case t.State == prewarm.Cancelled:
		return fmt.Errorf("task %s was cancelled", t.ID)
	case !t.State.Ended() && *c.Wait > 0:
		return fmt.Errorf("task %s has not ended after %v and goes on: wait for it with --task %s", t.ID, *c.Wait, t.ID)
	case t.Uncached > 0:
		return fmt.Errorf("%d of %d objects are not cached", t.Uncached, t.Listed.Objects)
	case t.OnlyCheck && t.Listed.Objects == 0:
		return errors.New("there are no such objects, so none are cached")
	case t.Failed > 0:
		return fmt.Errorf("%d of %d objects could not be read", t.Failed, t.Listed.Objects)
	}
	return nil
}
