//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

// smallHop compares small objects that are read through one node of three with the same reads through two nginx. The
// CPU time of all processes counts, and they share one core. The nodes encrypt what they send to each other, and
// nginx does not.
//
// The column "nginx" is the usual sharded cache: a first nginx hashes each request to a second one, which has the
// cache. A node owns a third of the objects, and needs no hop for those. So in the column "nginx, own third" the first
// nginx caches a third of the objects too.
type smallHop struct {
	counted [][]*server // by column: the servers whose CPU time counts
}

func (h *smallHop) rows() []row {
	return []row{{name: "8k-hop", title: "8 KiB, one node of three", bar: 0.87, contenders: h.contenders}}
}

// compare starts the servers, measures the row and stops them.
func (h *smallHop) compare(ctx context.Context, o *options, shared *setup) (results []*result, err error) {
	rows := chosen(o.only, h.rows())
	if len(rows) == 0 {
		return nil, nil
	}
	started, err := h.startNodes(ctx, shared)
	defer func() { err = errors.Join(err, nodes.Stop(started)) }()
	if err != nil {
		return nil, err
	}
	entries := []*server{{name: "rookery", endpoint: h.counted[0][0].endpoint}}
	if o.profiles != "" {
		return measureAll(ctx, o, rows, entries)
	}
	if shared.against != "" {
		return h.compareBuilds(ctx, o, shared, entries[0])
	}
	second, err := startNginx(ctx, shared)
	if err != nil {
		return nil, err
	}
	defer func() { err = joinStop(err, second) }()
	first, ownThird, err := startHashingNginx(ctx, shared, second.address)
	if err != nil {
		return nil, err
	}
	defer func() { err = joinStop(err, first) }()
	h.counted = append(h.counted, []*server{first, second}, []*server{first, second})
	return measureAll(ctx, o, rows, slices.Concat(entries, []*server{
		{name: "nginx", endpoint: first.endpoint}, {name: "nginx, own third", endpoint: ownThird},
	}))
}

// compareBuilds measures the row with three nodes of the other build in place of nginx.
func (h *smallHop) compareBuilds(
	ctx context.Context, o *options, shared *setup, entry *server,
) (results []*result, err error) {
	own, err := shared.forOtherBuild()
	if err != nil {
		return nil, err
	}
	started, err := h.startNodes(ctx, own)
	defer func() { err = errors.Join(err, nodes.Stop(started)) }()
	if err != nil {
		return nil, err
	}
	return measureAll(ctx, o, h.rows(), []*server{entry, {name: otherBuild, endpoint: h.counted[1][0].endpoint}})
}

// startNodes starts three nodes with default settings, as the next column. The caller stops them, also after an error.
func (h *smallHop) startNodes(ctx context.Context, shared *setup) (started []*nodes.Process, err error) {
	err = shared.cores.onServerCore(func() (err error) {
		started, err = nodes.Start(ctx, nodes.Options{
			Program: shared.binary, Nodes: 3, Dir: shared.dir,
			OriginURL: "http://" + shared.origin.Address, Bucket: bucket,
			MemoryMiB: 64, DiskMiB: diskMiB,
		})
		return err
	})
	var all []*server
	for _, n := range started {
		all = append(all, serverOf(n))
	}
	h.counted = append(h.counted, all)
	return started, err
}

// contenders reads 60,000 objects at random through each entry.
func (h *smallHop) contenders(ctx context.Context, entries []*server, clients int) ([]*contender, error) {
	all, err := eachAtRandom("8k", 60_000, newWhole)(ctx, entries, clients)
	for i, c := range all {
		c.servers = h.counted[i]
	}
	return all, err
}

// startHashingNginx starts an nginx that passes requests on to a second one. At ownThird it caches a third of the
// objects itself.
func startHashingNginx(ctx context.Context, shared *setup, second string) (s *server, ownThird endpoint, err error) {
	s, dir, err := shared.newServer("hashing-nginx")
	if err != nil {
		return nil, ownThird, err
	}
	if ownThird.address, err = ports.TakeAddress(); err != nil {
		return nil, ownThird, err
	}
	config := fmt.Sprintf(hashingConfig,
		dir, shared.nginxAccessLog(dir), shared.origin.Address, second, s.address, ownThird.address)
	return s, ownThird, s.runNginx(ctx, shared, config)
}

// hashingConfig keeps the connections to the second nginx open, and has buffers that take a small answer in one read.
const hashingConfig = `
daemon off;
user root;
worker_processes 1;
pid %[1]s/nginx.pid;
events { worker_connections 8192; }
http {
	access_log %[2]s;
	sendfile on;
	keepalive_timeout 1h;
	keepalive_requests 1000000000;
	client_body_temp_path %[1]s/body;
	fastcgi_temp_path %[1]s/fastcgi;
	scgi_temp_path %[1]s/scgi;
	uwsgi_temp_path %[1]s/uwsgi;
	proxy_temp_path %[1]s/proxy;
	proxy_cache_path %[1]s/cache levels=1:2 keys_zone=bench:64m max_size=4g inactive=1d
		use_temp_path=off loader_files=1000000 loader_threshold=1m;
	proxy_http_version 1.1;
	proxy_set_header Connection "";
	proxy_buffer_size 16k;
	proxy_buffers 8 16k;
	upstream origin { server %[3]s; keepalive 64; keepalive_timeout 1h; keepalive_requests 1000000000; }
	upstream second {
		hash $request_uri consistent; server %[4]s;
		keepalive 64; keepalive_timeout 1h; keepalive_requests 1000000000;
	}
	split_clients $request_uri $owner { 33.33%% origin; * second; }
	map $owner $zone { origin bench; second off; }
	server {
		listen %[5]s backlog=4096;
		location / { proxy_pass http://second; }
	}
	server {
		listen %[6]s backlog=4096;
		location / {
			proxy_pass http://$owner;
			proxy_cache $zone;
			proxy_cache_valid 200 1d;
		}
	}
}
`
