// Package demo runs a whole cluster in one process, on loopback: an embedded S3 origin with
// sample objects, and real nodes with gossip, peer connections and a data directory for each.
// New users can try Rookery with it. With Options.Check it tests that a build works.
package demo

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"rookery/internal/cli/s3demo"
	"rookery/internal/config"
	"rookery/internal/run"
)

// Options of Run.
type Options struct {
	Nodes   int    // 1 to 9
	Port    int    // of the first gateway
	Dir     string // where the nodes' data goes; "" is a temporary directory
	Check   bool   // read all samples through every node, then end
	Month   bool   // begin with a synthetic month in the savings
	Version string
	Out     io.Writer // for the greeting and the results
	Log     io.Writer // for the nodes' warnings and errors
}

// The other ports are at these offsets from the port of the first gateway.
const (
	adminOffset  = 1000
	originOffset = 920
	maxNodes     = 9
)

// adminToken need not be secret, because the demo listens only on loopback.
const adminToken = "demo"

var errCheck = errors.New("the check failed")

// Validate checks the options. Its errors name the flags of the command line.
func (o Options) Validate() error {
	if o.Nodes < 1 || o.Nodes > maxNodes {
		return fmt.Errorf("--nodes %d: must be from 1 to %d", o.Nodes, maxNodes)
	}
	if o.Port < 1 || o.Port+adminOffset+o.Nodes > 65536 {
		return fmt.Errorf("--port %d: out of range, because the admin ports start at %d", o.Port, o.Port+adminOffset)
	}
	if o.Month && o.Dir != "" {
		return errors.New("--month cannot be used with --dir: synthetic savings only go into a temporary directory")
	}
	if o.Month && o.Check {
		return errors.New("--month cannot be used with --check, which compares the savings with its own reads")
	}
	return nil
}

// Run starts the origin and the nodes, and stops them when ctx ends or the check is done. Only
// the data in Options.Dir remains.
func Run(ctx context.Context, o Options) (err error) {
	if err := o.Validate(); err != nil {
		return err
	}
	defer func() {
		if errors.Is(err, syscall.EADDRINUSE) {
			err = fmt.Errorf("%w: choose other ports with --port", err)
		}
	}()
	dir := o.Dir
	if dir == "" {
		if dir, err = os.MkdirTemp("", "rookery-demo-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	origin, err := s3demo.Start(fmt.Sprintf("127.0.0.1:%d", o.Port+originOffset))
	if err != nil {
		return fmt.Errorf("start the S3 origin: %w", err)
	}
	defer func() { err = errors.Join(err, origin.Close()) }()

	nodes, err := startNodes(ctx, o, dir)
	defer func() { err = errors.Join(err, stopNodes(nodes)) }()
	if err != nil {
		return err
	}
	if err := awaitReady(ctx, nodes); err != nil {
		return err
	}
	token, err := tokenOf(s3demo.Subject)
	if err != nil {
		return err
	}
	if o.Check {
		return check(ctx, o, token)
	}
	if o.Month {
		if err := replayMonth(ctx, nodes); err != nil {
			return err
		}
	}
	advice, err := adviceText(ctx, o)
	if err != nil && ctx.Err() == nil {
		return err
	}
	greet(o, token, advice)
	visit(ctx, o)
	fmt.Fprintln(o.Out, "\nstopping")
	return nil
}

func startNodes(ctx context.Context, o Options, dir string) ([]*run.Node, error) {
	key := make([]byte, 32)
	rand.Read(key)
	log := slog.New(slog.NewTextHandler(o.Log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var nodes []*run.Node
	var join []string
	for i := range o.Nodes {
		cfg, err := nodeConfig(o, i, dir, base64.StdEncoding.EncodeToString(key))
		if err != nil {
			return nodes, err
		}
		// Gossip and peer connections use any free ports, because no user connects to them.
		cfg.Cluster.Bind, cfg.Cluster.PeerBind, cfg.Cluster.Join = "127.0.0.1:0", "127.0.0.1:0", join
		n, err := run.Start(ctx, cfg, run.Options{Version: o.Version, Log: log, Loopback: true})
		if err != nil {
			return nodes, fmt.Errorf("start node %s: %w", cfg.Node.Name, err)
		}
		nodes = append(nodes, n)
		join = append(join, n.GossipAddress())
	}
	return nodes, nil
}

func nodeName(i int) string { return fmt.Sprintf("rook-%d", i) }

// nodeConfig returns the configuration of node i. It is parsed from YAML, like a user's.
func nodeConfig(o Options, i int, dir, key string) (*config.Config, error) {
	text := fmt.Sprintf(`
node: {name: %[1]s, data_dir: %[2]q, zone: local}
server: {address: 127.0.0.1, port: %[3]d}
admin: {address: 127.0.0.1, port: %[4]d, token: %[5]s}
cluster: {gossip_key: %[6]q, expect: %[7]d}
cache: {memory: 128MiB, disk: 2GiB, ttl: 1h}
log: {access: false, level: warn}
buckets:
  - name: shop
    anonymous_lists: true
    events: true
    cache: {identity: demo-shop, prefetch: true}
    auth: {enabled: false}
    s3: {bucket: %[15]s, endpoint: "http://127.0.0.1:%[9]d", access_key: %[10]s, secret_key: %[11]s}
    images: {enabled: true, allow: any}
    video: {enabled: true}
  - name: public
    path_prefix: /public
    auth: {enabled: false}
    anonymous_lists: true
    cache: {identity: demo-public, prefetch: true} # the port of S3 may change between runs
    s3: {bucket: %[8]s, region: us-east-1, endpoint: "http://127.0.0.1:%[9]d", access_key: %[10]s, secret_key: %[11]s,
      path_style: true, literal_names: true} # so that samples such as double//slash.bin are cached
  - name: private
    path_prefix: /private
    cache: {identity: demo-private, prefetch: true}
    s3:
      bucket: %[12]s
      region: us-east-1
      endpoint: http://127.0.0.1:%[9]d
      access_key: %[10]s
      secret_key: %[11]s
      path_style: true
    auth: {enabled: true, jwt: {claims: [{path: "/users/${sub}/**"}]}}
  - name: photos
    cache: {identity: demo-photos, prefetch: true}
    auth: {enabled: false}
    s3: {bucket: %[14]s, endpoint: "http://127.0.0.1:%[9]d", access_key: %[10]s, secret_key: %[11]s}
    images:
      enabled: true
      allow: any
      presets: {thumb: {w: 300, h: 300, g: smart, fmt: auto}}
      watermarks:
        - match: previews/*
          marks: [{type: text, text: Rookery, position: tiled, scale: 0.2, rotation: -30, tile_spacing: 40}]
jwt: {enabled: true, algorithm: HS256, secret: %[13]q}
`, nodeName(i), filepath.Join(dir, nodeName(i)), o.Port+i, o.Port+adminOffset+i, adminToken, key, o.Nodes,
		s3demo.Bucket, o.Port+originOffset, s3demo.AccessKey, s3demo.SecretKey, s3demo.Private, tokenSecret,
		s3demo.Photos, s3demo.Shop)
	if o.Month {
		text += monthPrices
	}
	cfg, _, err := config.Parse(fmt.Sprintf("demo node %d", i),
		[]byte(text), func(string) (string, bool) { return "", false })
	return cfg, err
}

func awaitReady(ctx context.Context, nodes []*run.Node) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for _, n := range nodes {
		if err := n.AwaitReady(ctx, len(nodes)); err != nil {
			return fmt.Errorf("wait until the nodes have formed a cluster: %w", err)
		}
	}
	return nil
}

// stopNodes stops the nodes, the last one first.
func stopNodes(nodes []*run.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var errs []error
	for _, node := range slices.Backward(nodes) {
		errs = append(errs, node.Close(ctx))
	}
	return errors.Join(errs...)
}
