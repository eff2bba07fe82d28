package traces

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"rookery/bench/harness"
	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

type options struct {
	binary, dir, only string
	nodes             int
	logs              bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.dir, "dir", "", "`directory` with recorded traces as .csv files, in place of the synthetic ones")
	set.StringVar(&o.only, "only", "", "traces to replay, such as duckdb-count,lance-take; all if empty")
	set.IntVar(&o.nodes, "nodes", 3, "nodes of the cluster")
	set.BoolVar(&o.logs, "logs", false, "print the nodes' logs")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Replay the requests of data tools: straight to S3, cold and warm"
	return harness.New("traces", summary, defineFlags, run)
}

func run(ctx context.Context, o options) error {
	if o.nodes < 1 {
		return errors.New("-nodes must be 1 or more")
	}
	all, err := chooseTraces(o)
	if err != nil {
		return err
	}
	if o.dir == "" {
		fmt.Println("These traces are synthetic. -dir replays recorded ones.")
	}
	printHead(os.Stdout)
	var results []*result
	missed := 0
	for _, t := range all {
		r, err := measure(ctx, o, t)
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		r.print(os.Stdout)
		missed += min(1, len(r.missed()))
		results = append(results, r)
	}
	printAbandoned(os.Stdout, results)
	if missed > 0 {
		return fmt.Errorf("%d of %d traces missed a bar", missed, len(all))
	}
	return nil
}

// chooseTraces returns the traces of -dir and -only.
func chooseTraces(o options) (all []*Trace, err error) {
	if all, err = Load(o.dir); err != nil || o.only == "" {
		return all, err
	}
	var names []string
	for _, t := range all {
		names = append(names, t.name)
	}
	var chosen []*Trace
	for name := range strings.SplitSeq(o.only, ",") {
		at := slices.Index(names, name)
		if at < 0 {
			return nil, fmt.Errorf("-only %s: the traces are %s", name, strings.Join(names, ","))
		}
		chosen = append(chosen, all[at])
	}
	return chosen, nil
}

// measure replays a trace straight, cold and warm.
func measure(ctx context.Context, o options, t *Trace) (r *result, err error) {
	s3, err := t.StartS3()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s3.Close()) }()
	r = &result{
		name: t.name, reads: t.reads(), usedBytes: t.usedBytes(), abandons: t.Abandons(),
		confirmations: t.abandonedWholeGets(), rangedObjects: t.objectsReadInRanges(),
	}
	if r.straight, err = replay(ctx, t, s3, []string{s3.URL}); err != nil {
		return nil, fmt.Errorf("straight: %w", err)
	}
	cluster := nodes.Options{
		Program: o.binary, Nodes: o.nodes, MemoryMiB: 512, DiskMiB: 20 << 10,
		Logs: o.logs, Buckets: s3.Buckets(""),
	}
	err = nodes.Use(ctx, cluster, func(all []*nodes.Process) error { return r.replayThrough(ctx, t, s3, all) })
	if err != nil || !r.abandons {
		return r, err
	}
	cluster.Cache = "finish_abandoned: 0"
	return r, nodes.Use(ctx, cluster, func(all []*nodes.Process) (err error) {
		if r.unfinished, err = replayCold(ctx, t, s3, clientURLs(all)); err != nil {
			return fmt.Errorf("cold, with %s: %w", cluster.Cache, err)
		}
		return nil
	})
}

func clientURLs(all []*nodes.Process) (urls []string) {
	for _, n := range all {
		urls = append(urls, "http://"+n.Client)
	}
	return urls
}

// replayCold replays a trace through nodes that have just started. The requests of their start do not count.
func replayCold(ctx context.Context, t *Trace, s3 *s3sim.Server, urls []string) (pass, error) {
	if _, err := s3.Settle(ctx, idleAfter); err != nil {
		return pass{}, err
	}
	return replay(ctx, t, s3, urls)
}

func (r *result) replayThrough(ctx context.Context, t *Trace, s3 *s3sim.Server, all []*nodes.Process) (err error) {
	urls := clientURLs(all)
	if r.cold, err = replayCold(ctx, t, s3, urls); err != nil {
		return fmt.Errorf("cold: %w", err)
	}
	// Each request now goes to the next node, because a balancer would not choose the same one again.
	if r.warm, err = replay(ctx, t, s3, append(urls[1:], urls[0])); err != nil {
		return fmt.Errorf("warm: %w", err)
	}
	if r.lakehouseBar() == 0 {
		return nil
	}
	if err := useLakehouse(ctx, s3, all); err != nil {
		return err
	}
	if r.lakehouse, err = replay(ctx, t, s3, urls); err != nil {
		return fmt.Errorf("lakehouse: %w", err)
	}
	return nil
}

// useLakehouse gives the nodes the profile lakehouse. They keep their caches.
func useLakehouse(ctx context.Context, s3 *s3sim.Server, all []*nodes.Process) error {
	for _, n := range all {
		if err := n.ReloadBuckets(ctx, s3.Buckets("profile: lakehouse")); err != nil {
			return err
		}
	}
	// For a second after S3 has confirmed an object, its HEADs are not confirmed again. That would flatter the result.
	_, err := s3.Settle(ctx, time.Second)
	return err
}
