//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"rookery/internal/testkit/nodes"
)

// shardReaders is how many large bodies are read at a time.
const shardReaders = 4

// shards compares large objects that are read through any of three nodes with the same reads through two nginx, of
// which the first relays every read. The CPU time of all processes counts, and they share one core.
type shards struct {
	name, title string
	most        float64 // the highest CPU time for a byte, as a multiple of nginx's; 0 for no bar
	cluster     string  // more keys of the nodes' cluster section
	https       bool    // TLS for clients, and between the two nginx
	data        shardData
}

// shardData is the objects of a row, and how they are read.
type shardData struct {
	kind      string
	objects   int
	readBytes int64 // of one request
	diskMiB   int64 // of each node
}

func shardRows() []shards {
	whole := shardData{kind: "32m", objects: 48, readBytes: 32 << 20, diskMiB: 1 << 10}
	return []shards{
		{name: "shards", title: "32 MiB, encrypted hop", most: 2.6, data: whole},
		{
			name: "shards-clear", title: "32 MiB, hop in clear", most: 1.15, data: whole,
			cluster: "peer_encryption: none",
		},
		{
			name: "shards-unchecked", title: "32 MiB, hop without checksums", most: 0.9, data: whole,
			cluster: "peer_encryption: none, peer_checksums: false",
		},
		{name: "shards-tls", title: "32 MiB, HTTPS, encrypted hop", data: whole, https: true},
		{
			name: "shards-ranges", title: "8 MiB of 1 GiB, encrypted hop",
			data: shardData{kind: "1g", objects: 2, readBytes: 8 << 20, diskMiB: 2 << 10},
		},
	}
}

// compareShards measures each row with servers of its own, and prints one table.
func compareShards(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	var stages []stage
	for _, s := range shardRows() {
		if isChosen(o.only, s.name) && (shared.against == "" || o.only != "") { // the other build may lack their keys
			stages = append(stages, s.compare)
		}
	}
	results, err := runStages(ctx, o, shared, stages...)
	printPerGiB(o.out, results)
	return results, err
}

// sides is the servers of a row's columns, and the functions that stop them.
type sides struct {
	columns []side
	stops   []func() error
}

// side is the servers of one column.
type side struct {
	name    string
	entries []endpoint
	counted []*server
}

func (s *sides) stop() (err error) {
	for _, stop := range slices.Backward(s.stops) {
		err = errors.Join(err, stop())
	}
	return err
}

// compare starts the servers, measures the row and stops them.
func (s shards) compare(ctx context.Context, o *options, shared *setup) (results []*result, err error) {
	if s.https {
		if shared.keys, err = newKeys(shared.dir); err != nil {
			return nil, err
		}
	}
	started := new(sides)
	defer func() { err = joinStop(err, started) }()
	if err := s.start(ctx, o, shared, started); err != nil {
		return nil, err
	}
	r := row{name: s.name, title: s.title}
	if s.most > 0 {
		r.bar = 1 / s.most
	}
	r.contenders = func(ctx context.Context, _ []*server, _ int) ([]*contender, error) {
		return s.data.contenders(ctx, started.columns)
	}
	found, err := r.measure(ctx, nil, o)
	if err != nil {
		return nil, err
	}
	found.AnswerBytes = s.data.readBytes
	return []*result{found}, nil
}

// start starts the nodes, and then what they are compared with.
func (s shards) start(ctx context.Context, o *options, shared *setup, started *sides) error {
	if err := s.startNodes(ctx, shared, "rookery", started); err != nil || o.profiles != "" {
		return err
	}
	if shared.against == "" {
		return startRelay(ctx, shared, started)
	}
	own, err := shared.forOtherBuild()
	if err != nil {
		return err
	}
	return s.startNodes(ctx, own, otherBuild, started)
}

func (s shards) startNodes(ctx context.Context, shared *setup, name string, started *sides) error {
	o := nodes.Options{
		Program: shared.binary, Nodes: 3, Dir: shared.dir, OriginURL: "http://" + shared.origin.Address, Bucket: bucket,
		MemoryMiB: memoryMiB, DiskMiB: s.data.diskMiB, Cluster: s.cluster,
		Server: func(int) string { return shared.nodeTLS() },
		// Ranges would revalidate a large object once a second, and the origin would count that as a miss.
		NoTTL: true, Cache: "freshness: {default: 1h, on_head: never}",
	}
	var processes []*nodes.Process
	started.stops = append(started.stops, func() error { return nodes.Stop(processes) })
	err := shared.cores.onServerCore(func() (err error) {
		processes, err = nodes.Start(ctx, o)
		return err
	})
	column := side{name: name}
	for _, n := range processes {
		column.counted = append(column.counted, serverOf(n))
		column.entries = append(column.entries, shared.endpointAt(n.Client))
	}
	started.columns = append(started.columns, column)
	return err
}

// startRelay starts an nginx with a cache, and one in front of it.
func startRelay(ctx context.Context, shared *setup, started *sides) error {
	second, err := startNginx(ctx, shared)
	if err != nil {
		return err
	}
	started.stops = append(started.stops, second.stop)
	first, err := startRelayingNginx(ctx, shared, second.address)
	if err != nil {
		return err
	}
	started.stops = append(started.stops, first.stop)
	started.columns = append(started.columns, side{"nginx", []endpoint{first.endpoint}, []*server{first, second}})
	return nil
}

// contenders reads all data in epochs, each in a new order, after three that are not measured: a miss, a hit that
// verifies the blocks, and the read from which nodes make copies.
func (d shardData) contenders(ctx context.Context, columns []side) ([]*contender, error) {
	var all []*contender
	for _, column := range columns {
		reads := d.reads()
		var sent atomic.Int64
		next := func(_, _ int) *target {
			n := int(sent.Add(1)) - 1
			order := rand.New(rand.NewPCG(1, uint64(n/len(reads)))).Perm(len(reads))
			return reads[order[n%len(reads)]]
		}
		l, err := openLoad(ctx, column.entries, shardReaders, next)
		if err != nil {
			return all, fmt.Errorf("%s: %w", column.name, err)
		}
		all = append(all, &contender{name: column.name, servers: column.counted, load: l})
	}
	whole := func(_, n int) *target { return newWhole(d.path(n), nil) }
	if err := passInterleaved(ctx, all, d.objects, whole); err != nil {
		return all, err
	}
	return all, passInterleaved(ctx, all, 2*len(d.reads()), nil)
}

func (d shardData) path(n int) string { return fmt.Sprintf("/%s/%s/%d", bucket, d.kind, n) }

// reads returns the requests of one epoch.
func (d shardData) reads() (all []*target) {
	size := sizes[d.kind]
	for n := range d.objects {
		if d.readBytes == size {
			all = append(all, newWhole(d.path(n), nil))
			continue
		}
		for from := int64(0); from < size; from += d.readBytes {
			all = append(all, newRangeAt(d.path(n), from, d.readBytes))
		}
	}
	return all
}
