//go:build linux

package speed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"rookery/internal/testkit/releases"
)

// isChosen reports whether -only has a row, or is empty.
func isChosen(only, name string) bool {
	return only == "" || slices.Contains(strings.Split(only, ","), name)
}

// chosen returns the rows of -only.
func chosen(only string, rows []row) []row {
	return slices.DeleteFunc(rows, func(r row) bool { return !isChosen(only, r.name) })
}

// checkRows returns an error if -only has an unknown name.
func checkRows(only string) error {
	names := []string{diskRow, evictionRow, fillRow, victimRow, smallPutRow, wideRows, originRows}
	for _, r := range uncachedRows() {
		names = append(names, r.name)
	}
	for _, r := range coldReads() {
		names = append(names, r.name)
	}
	for _, s := range shardRows() {
		names = append(names, s.name)
	}
	rows := slices.Concat(beyondMemory(), farBeyondMemory(), fullDisk(), new(smallHop).rows(), plain(), hooked(),
		sessionRows(), mirrorRows(nil), encrypted(), new(cluster).rows(), (&cluster{clear: true}).rows(),
		fromFiles(), overHTTP2(), writerRows(), releaseRows(), lightRows(), largeIndexRows(), loggedRows(),
		loggedFromDisk(), wideHits(), widePassed(), warmRows(), purgeRows())
	for _, g := range originGroups() {
		rows = append(rows, g.rows...)
	}
	for _, r := range rows {
		names = append(names, r.name)
	}
	for name := range strings.SplitSeq(only, ",") {
		if name != "" && !slices.Contains(names, name) {
			return fmt.Errorf("-only %s: the rows are %s", name, strings.Join(names, ","))
		}
	}
	return nil
}

// stage measures and prints rows, with servers of its own.
type stage func(context.Context, *options, *setup) ([]*result, error)

// compare runs the stages. The plain rows are measured first, because large answers disturb them, but they are printed
// after the rows for data beyond memory and for cold reads.
func compare(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	var held bytes.Buffer
	quiet := *o
	quiet.out = &held
	if o.only == "" {
		fmt.Fprint(os.Stderr, "The first table follows in 5 to 20 minutes.\n\n")
	}
	plainResults, err := runStages(ctx, &quiet, shared, comparePlain, compareHooks, compareSessions, compareLight,
		compareOriginRows, compareLogged, compareLoggedFromDisk,
		compareWithRelease, compareWriters, compareSmallPuts, compareFromFiles, compareMirror)
	var leading []*result
	if err == nil {
		leading, err = runStages(ctx, o, shared,
			compareWork, compareLarge, compareFull, new(smallHop).compare, compareShards, compareColdReads,
			compareDiskReads, compareEvictions, compareUncached, compareLargeIndex, compareLargeStore)
	}
	fmt.Fprint(o.out, &held)
	if err != nil {
		return nil, err
	}
	last, err := runStages(ctx, o, shared,
		compareEncrypted, compareHTTP2, new(cluster).compare, (&cluster{clear: true}).compare, compareWide)
	return slices.Concat(leading, plainResults, last), err
}

// runStages runs each stage in a directory of its own. It removes the directory afterwards, so that the kernel need not
// write the caches to the disk during the next stage.
func runStages(ctx context.Context, o *options, shared *setup, stages ...stage) (all []*result, err error) {
	for _, run := range stages {
		own, err := shared.inDirectory("stage")
		if err != nil {
			return nil, err
		}
		results, err := run(ctx, o, own)
		if err := errors.Join(err, os.RemoveAll(own.dir)); err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
	return all, nil
}

func comparePlain(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	return compareServers(ctx, o, shared, chosen(o.only, plain()),
		startRookery, startNginx, startVarnish, startTrafficServer)
}

func compareLogged(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	own := *shared
	own.logs = true
	return compareServers(ctx, o, &own, chosen(o.only, loggedRows()), startRookery, startNginx,
		starterOf(releases.Previous))
}

func compareLoggedFromDisk(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	own := *shared
	own.logs, own.memoryMiB = true, 128
	return compareServers(ctx, o, &own, chosen(o.only, loggedFromDisk()), startRookery, startNginx)
}

func compareFromFiles(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	return compareServers(ctx, o, shared, chosen(o.only, fromFiles()),
		startRookery, startNginx, starterOf(gainBaseline), startVarnish, startTrafficServer)
}

// compareWork compares data that does not fit into a node's memory, and signed requests. Varnish and Traffic
// Server keep all of that data in their own memory.
func compareWork(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	small := *shared
	small.memoryMiB = 128
	return compareServers(ctx, o, &small, chosen(o.only, beyondMemory()),
		startRookery, startNginx, startVarnish, startTrafficServer)
}

// compareLarge compares only Rookery and nginx, because each server takes a minute to fill.
func compareLarge(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	return compareServers(ctx, o, shared, chosen(o.only, farBeyondMemory()), startRookery, startNginx)
}

// compareEncrypted leaves out Varnish, which has no TLS.
func compareEncrypted(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	rows := chosen(o.only, encrypted())
	if len(rows) == 0 {
		return nil, nil
	}
	own := *shared
	var err error
	if own.keys, err = newKeys(shared.dir); err != nil {
		return nil, err
	}
	return compareServers(ctx, o, &own, rows, startRookery, startNginx, startTrafficServer)
}

// start starts a server. Where it returns one beside an error, that has ended.
type start func(context.Context, *setup) (*server, error)

func compareServers(
	ctx context.Context, o *options, shared *setup, rows []row, starts ...start,
) (results []*result, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	if shared.against != "" {
		starts = []start{startRookery, startOtherBuild}
	}
	if o.profiles != "" {
		starts = starts[:1]
	}
	err = withServers(ctx, shared, starts, func(servers []*server) (err error) {
		if shared.keys == nil {
			servers = append(servers, o.beside...)
		}
		results, err = measureAll(ctx, o, rows, servers)
		return err
	})
	return results, err
}

// withServers starts the servers, calls use, and stops them.
func withServers(ctx context.Context, shared *setup, starts []start, use func([]*server) error) (err error) {
	var servers []*server
	defer func() {
		for _, s := range servers {
			err = errors.Join(err, s.stop())
		}
	}()
	for _, start := range starts {
		s, err := start(ctx, shared)
		if errors.Is(err, exec.ErrNotFound) {
			err = fmt.Errorf("%w: apt-get install nginx-light varnish trafficserver", err)
		}
		if err != nil {
			return err
		}
		servers = append(servers, s)
	}
	return use(servers)
}

// measureAll measures and prints the rows.
func measureAll(ctx context.Context, o *options, rows []row, servers []*server) ([]*result, error) {
	var results []*result
	for i := range rows {
		r, err := rows[i].measure(ctx, servers, o)
		if err != nil {
			return results, err
		}
		if i == 0 {
			var names []string
			for _, c := range r.Columns {
				names = append(names, c.Name)
			}
			printHead(o.out, "requests per CPU second", names)
		}
		printResult(o.out, r)
		results = append(results, r)
	}
	fmt.Fprintln(o.out)
	printLatencies(o.out, results)
	fmt.Fprintln(o.out)
	return results, nil
}
