package zones

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// each is the number of nodes in a zone.
const each = 2

// cluster is a cluster over all zones.
type cluster struct {
	spread, program, dir string
	network              *network
	s3                   *s3
	nodes                []*node
}

type node struct {
	zone          int
	client, admin string // host and port
	process       *exec.Cmd
}

// start starts all nodes, and waits until they are ready.
func (c *cluster) start(ctx context.Context) error {
	key := make([]byte, 32)
	rand.Read(key)
	for i := range zones * each {
		n := &node{zone: i % zones}
		address, port := c.network.zone(n.zone), 8000+10*(i/zones)
		n.client, n.admin = fmt.Sprintf("%s:%d", address, port), fmt.Sprintf("%s:%d", address, port+1)
		file := filepath.Join(c.dir, fmt.Sprintf("rook-%d", i))
		text := fmt.Sprintf(`
node: {name: rook-%[1]d, zone: z%[2]d, data_dir: %[3]q}
server: {address: %[4]s, port: %[5]d, drain: 0s}
admin: {address: %[4]s, port: %[6]d, token: bench}
cluster:
  bind: "%[4]s:%[7]d"
  peer_bind: "%[4]s:%[8]d"
  join: ["%[9]s:8002"]
  gossip_key: %[10]q
  expect: %[11]d
  spread: %[12]s
cache: {memory: 128MiB, disk: 2GiB}
log: {access: false, level: warn}
buckets:
  - {name: %[13]s, s3: {bucket: %[13]s, region: us-east-1, endpoint: %[14]q, anonymous: true, path_style: true}}
`, i, n.zone, file, address, port, port+1, port+2, port+3, c.network.zone(0),
			base64.StdEncoding.EncodeToString(key), zones*each, c.spread, bucket, c.s3.URL)
		if err := os.WriteFile(file+".yaml", []byte(text), 0o600); err != nil {
			return err
		}
		log, err := os.Create(file + ".log")
		if err != nil {
			return err
		}
		n.process = exec.Command("ip", "netns", "exec", c.network.spaces[n.zone],
			c.program, "serve", "--config", file+".yaml")
		n.process.Stdout, n.process.Stderr = log, log
		n.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
		err = errors.Join(n.process.Start(), log.Close())
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		if err := n.awaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	again := time.NewTicker(100 * time.Millisecond)
	defer again.Stop()
	for {
		if status, _ := get(ctx, "http://"+n.admin+"/ready"); status == http.StatusOK {
			return nil
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w", n.client, ctx.Err())
		}
	}
}

// stop kills all nodes. Their disks are removed afterwards.
func (c *cluster) stop() {
	for _, n := range c.nodes {
		_ = n.process.Process.Kill() // fails if it has ended
		_ = n.process.Wait()         // it was killed
	}
}
