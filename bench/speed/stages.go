package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// chosen returns the rows of -only, or all rows if it is empty.
func chosen(only string, rows []row) []row {
	if only == "" {
		return rows
	}
	names := strings.Split(only, ",")
	return slices.DeleteFunc(rows, func(r row) bool { return !slices.Contains(names, r.name) })
}

// checkRows returns an error if -only has an unknown name.
func checkRows(only string) error {
	var names []string
	for _, r := range slices.Concat(beyondMemory(), farBeyondMemory(), plain(), encrypted(), new(smallHop).rows(), new(cluster).rows(), (&cluster{clear: true}).rows()) {
		names = append(names, r.name)
	}
	for name := range strings.SplitSeq(only, ",") {
		if name != "" && !slices.Contains(names, name) {
			return fmt.Errorf("-only %s: the rows are %s", name, strings.Join(names, ","))
		}
	}
	return nil
}

// compare measures the rows in stages, each with servers of its own.
func compare(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	var all []*result
	stages := []func(context.Context, *options, *setup) ([]*result, error){
		comparePlain, compareWork, new(smallHop).compare, compareEncrypted, new(cluster).compare, (&cluster{clear: true}).compare,
	}
	for _, stage := range stages {
		results, err := stage(ctx, o, shared)
		if err != nil {
			return all, err
		}
		all = append(all, results...)
	}
	return all, nil
}

func comparePlain(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	rows := chosen(o.only, plain())
	starts := []start{startRookery, startNginx, startVarnish}
	return compareServers(ctx, o, shared, "plain", rows, starts)
}

// compareWork compares Rookery and nginx for data that does not fit into a node's memory, and for signed requests.
// Varnish would keep all data in memory, and pass signed requests on to the origin.
func compareWork(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	starts, small := []start{startRookery, startNginx}, *shared
	small.memoryMiB = 128
	results, err := compareServers(ctx, o, &small, "work", chosen(o.only, beyondMemory()), starts)
	if err != nil {
		return results, err
	}
	more, err := compareServers(ctx, o, shared, "large", chosen(o.only, farBeyondMemory()), starts)
	return append(results, more...), err
}

// compareEncrypted compares only Rookery and nginx, because Varnish has no TLS.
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
	return compareServers(ctx, o, &own, "tls", rows, []start{startRookery, startNginx})
}

// start starts a server. Where it returns one beside an error, that has ended.
type start func(context.Context, *setup) (*server, error)

func compareServers(ctx context.Context, o *options, shared *setup, name string, rows []row, starts []start) (results []*result, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	own := *shared
	own.dir = filepath.Join(shared.dir, name)
	if err := os.Mkdir(own.dir, 0o755); err != nil {
		return nil, err
	}
	if o.profiles != "" {
		starts = starts[:1]
	}
	var servers []*server
	defer func() {
		for _, s := range servers {
			err = errors.Join(err, s.stop())
		}
	}()
	for _, start := range starts {
		s, err := start(ctx, &own)
		if errors.Is(err, exec.ErrNotFound) {
			err = fmt.Errorf("%w: apt-get install nginx-light varnish", err)
		}
		if err != nil {
			return nil, err
		}
		servers = append(servers, s)
	}
	if own.keys == nil {
		servers = append(servers, o.beside...)
	}
	return measureAll(ctx, o, rows, servers)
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
			printHead(os.Stdout, "requests per CPU second", names)
		}
		printResult(os.Stdout, r)
		results = append(results, r)
	}
	fmt.Println()
	printLatencies(os.Stdout, results)
	fmt.Println()
	return results, nil
}
