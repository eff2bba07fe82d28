//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/releases"
)

const (
	smallPutRow = "put"
	// putClients upload at once, each to putNames names in turn.
	putClients, putNames = 96, 64
)

// readyBucket has the object with which each client tests its connection.
const readyBucket = `
  - name: %[1]s
    s3: {bucket: %[1]s, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth: {enabled: false}
`

// compareSmallPuts compares small uploads through three nodes with those of the previous release.
func compareSmallPuts(ctx context.Context, o *options, shared *setup) (_ []*result, err error) {
	if !isChosen(o.only, smallPutRow) {
		return nil, nil
	}
	names, programs := []string{"rookery", otherBuild}, []string{shared.binary, shared.against}
	if o.profiles != "" {
		programs = programs[:1]
	} else if shared.against == "" {
		names[1] = releases.Previous.Number
		programs[1], err = releases.Previous.Program(ctx)
	}
	var all []*contender
	for i := 0; i < len(programs) && err == nil; i++ {
		var started []*nodes.Process
		started, err = startWriters(ctx, shared, programs[i], fmt.Sprint(i))
		defer func() { err = errors.Join(err, nodes.Stop(started)) }()
		all = append(all, &contender{name: names[i]})
		for _, n := range started {
			all[i].servers = append(all[i].servers, serverOf(n))
		}
	}
	if err != nil {
		return nil, err
	}
	open := func(ctx context.Context, _ []*server, _ int) ([]*contender, error) { return openPuts(ctx, all) }
	r := row{name: smallPutRow, title: "PUTs of 2 KiB, three nodes", bar: releaseBar, contenders: open, misses: true}
	return measureAll(ctx, o, []row{r}, nil)
}

// startWriters starts three nodes that accept writes. The caller stops them, also after an error.
func startWriters(ctx context.Context, shared *setup, program, dir string) (started []*nodes.Process, err error) {
	own, err := shared.inDirectory(dir)
	if err != nil {
		return nil, err
	}
	err = shared.cores.onServerCore(func() (err error) {
		started, err = nodes.Start(ctx, nodes.Options{
			Program: program, Nodes: 3, Dir: own.dir, MemoryMiB: memoryMiB, DiskMiB: diskMiB,
			Buckets: fmt.Sprintf(readyBucket+writtenBucket, bucket, shared.origin.Address, secretKey),
		})
		return err
	})
	return started, err
}

// openPuts gives each contender a load for all its nodes, and returns those that have one.
func openPuts(ctx context.Context, all []*contender) (_ []*contender, err error) {
	uploads := make([]*target, putClients*putNames)
	for i := range uploads {
		uploads[i] = newUpload(fmt.Sprint(i), 2<<10)
	}
	next := func(client, request int) *target { return uploads[client*putNames+request%putNames] }
	for i, c := range all {
		var endpoints []endpoint
		for _, s := range c.servers {
			endpoints = append(endpoints, s.endpoint)
		}
		if c.load, err = openLoad(ctx, endpoints, putClients, next); err != nil {
			return all[:i], err
		}
	}
	return all, nil
}
