//go:build linux

package speed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"rookery/admin"
	"rookery/internal/testkit/nodes"
)

// firstReads is the number of new objects in each round of first reads.
const firstReads = 384

// cluster is two nodes, each of which owns about half of the objects.
type cluster struct {
	clear   bool // without encryption of the objects' bytes between the nodes
	nodes   []*nodes.Process
	servers []*server
	filled  atomic.Int64 // objects of first reads so far
}

// compare starts the cluster, measures its rows and stops it.
func (c *cluster) compare(ctx context.Context, o *options, shared *setup) (results []*result, err error) {
	rows := chosen(o.only, c.rows())
	if len(rows) == 0 {
		return nil, nil
	}
	defer func() { err = errors.Join(err, nodes.Stop(c.nodes)) }()
	if err := c.start(ctx, shared); err != nil {
		return nil, err
	}
	if shared.against == "" {
		return measureAll(ctx, o, rows, c.servers)
	}
	own, err := shared.forOtherBuild()
	if err != nil {
		return nil, err
	}
	other := &cluster{clear: c.clear}
	defer func() { err = errors.Join(err, nodes.Stop(other.nodes)) }()
	if err := other.start(ctx, own); err != nil {
		return nil, err
	}
	return measureAll(ctx, o, pairRows(rows, chosen(o.only, other.rows())), c.servers)
}

// start starts the nodes. The caller stops them, also after an error.
func (c *cluster) start(ctx context.Context, shared *setup) error {
	keys := ""
	if c.clear {
		keys = "peer_encryption: none"
	}
	err := shared.cores.onServerCore(func() (err error) {
		c.nodes, err = nodes.Start(ctx, nodes.Options{
			Program: shared.binary, Nodes: 2, Dir: shared.dir,
			OriginURL: "http://" + shared.origin.Address, Bucket: bucket,
			MemoryMiB: memoryMiB, DiskMiB: diskMiB, Cluster: keys,
		})
		return err
	})
	for _, n := range c.nodes {
		c.servers = append(c.servers, serverOf(n))
	}
	return err
}

// rows returns the comparisons of reads through the other node with reads from the object's owner.
func (c *cluster) rows() []row {
	if c.clear {
		return []row{{name: "hop-clear", title: "1 MiB, first read in clear", bar: 0.39, contenders: c.first}}
	}
	return []row{
		{name: "hop", title: "1 MiB, other node, popular", bar: 0.82, contenders: c.popular},
		// Without a bar: to encrypt and decrypt 1 MiB alone costs twice as much as the owner's answer.
		{name: "hop-first", title: "1 MiB, other node, first read", contenders: c.first},
	}
}

// popular reads the same objects repeatedly.
func (c *cluster) popular(ctx context.Context, _ []*server, clients int) ([]*contender, error) {
	owned, err := c.owned(ctx, "1m/popular", 32)
	if err != nil {
		return nil, err
	}
	return c.ways(ctx, clients, func(node, _, request int) *target { return owned[node][request%len(owned[node])] })
}

// first reads each object once. Its owner has cached it, and the other node has not read it before.
func (c *cluster) first(ctx context.Context, _ []*server, clients int) ([]*contender, error) {
	var owned [2][]*target
	var taken [2]atomic.Int64
	all, err := c.ways(ctx, clients, func(node, _, _ int) *target {
		if n := taken[node].Add(1); int(n) <= len(owned[node]) {
			return owned[node][n-1]
		}
		return nil
	})
	for _, way := range all {
		way.prepare = func(ctx context.Context) (err error) {
			taken[0].Store(0)
			taken[1].Store(0)
			if owned, err = c.owned(ctx, fmt.Sprintf("1m/first-%d", c.filled.Add(1)), firstReads); err != nil {
				return err
			}
			return c.fill(ctx, owned)
		}
	}
	return all, err
}

// ways opens a load for each way of reading: through the other node, and from the owner. next returns an object
// that the given node owns.
func (c *cluster) ways(
	ctx context.Context, clients int, next func(node, client, request int) *target,
) ([]*contender, error) {
	endpoints := []endpoint{c.servers[0].endpoint, c.servers[1].endpoint}
	var all []*contender
	for away, name := range []string{"owner", "other node"} {
		shifted := func(client, request int) *target { return next((client+away)%2, client, request) }
		l, err := openLoad(ctx, endpoints, clients, shifted)
		if err != nil {
			return all, err
		}
		all = append([]*contender{{name: name, servers: c.servers, load: l}}, all...)
	}
	return all, nil
}

// awaitWrites waits until a node has written what it has fetched. A disk that stays behind would skip objects.
func awaitWrites(ctx context.Context, n *nodes.Process) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		queued, err := n.Metric(ctx, "rookery_flight_bytes")
		if err != nil || queued == 0 {
			return err
		}
		if err := nodes.Pause(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
}

// fill reads all objects through their owners, so that these cache them.
func (c *cluster) fill(ctx context.Context, owned [2][]*target) error {
	for i, s := range c.servers {
		reader, err := dial(ctx, s.address, nil)
		if err != nil {
			return err
		}
		defer reader.conn.Close()
		for n, t := range owned[i] {
			err := errors.Join(ctx.Err(), reader.get(t))
			if err == nil && n%8 == 0 {
				err = awaitWrites(ctx, c.nodes[i])
			}
			if err != nil {
				return fmt.Errorf("fill %s: %w", s.name, err)
			}
		}
	}
	return nil
}

// owned returns objects with new names, grouped by the node that owns them.
func (c *cluster) owned(ctx context.Context, prefix string, objects int) (owned [2][]*target, err error) {
	client := &http.Client{Transport: new(http.Transport)}
	defer client.CloseIdleConnections()
	for i := range objects {
		key := fmt.Sprintf("%s/%d", prefix, i)
		owner, err := c.owner(ctx, client, key)
		if err != nil {
			return owned, err
		}
		owned[owner] = append(owned[owner], newTarget("/"+bucket+"/"+key))
	}
	if len(owned[0]) == 0 || len(owned[1]) == 0 {
		return owned, errors.New("one node owns all objects")
	}
	return owned, nil
}

// owner asks the first node which of the two owns an object.
func (c *cluster) owner(ctx context.Context, client *http.Client, key string) (int, error) {
	at := "http://" + c.nodes[0].Admin + "/admin/ring?key=" + url.QueryEscape(bucket+":"+key)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return 0, err
	}
	request.Header.Set("Authorization", "Bearer bench")
	response, err := client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var ring admin.Ring
	if err := json.NewDecoder(response.Body).Decode(&ring); err != nil {
		return 0, fmt.Errorf("%s: %s: %w", at, response.Status, err)
	}
	for i, n := range c.nodes {
		if n.Name == ring.Owner {
			return i, nil
		}
	}
	return 0, fmt.Errorf("%s: %s is owned by %q", response.Status, key, strings.TrimSpace(ring.Owner))
}
