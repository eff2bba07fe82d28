package faults

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const (
	members  = 3 // the nodes that always run
	maxNodes = 4 // includes the node that joins and leaves
)

// names returns the names of the first count nodes.
func names(count int) []string {
	var all []string
	for i := range count {
		all = append(all, nodeName(i))
	}
	return all
}

func nodeName(index int) string { return fmt.Sprintf("rook-%d", index) }

// options configures a test's cluster.
type options struct {
	program  string
	lease    string // cluster.lease
	buckets  string // the nodes' buckets in YAML, with %[1]q for the endpoint of S3, and %[2]q for its replica
	volumes  bool   // each node has a file system of its own, which can be filled
	twoDisks bool   // half of each node's cache is on a second file system
	loopback bool   // no namespaces: partitions are impossible, and root is not needed
}

// cluster consists of the network, an S3 in this process, and the nodes.
type cluster struct {
	options
	network   *network
	s3        *s3test.Server
	replica   *s3test.Server // never fails, and has only the first version of each object in purgedBucket
	gossipKey string
	dir       string // configurations, disks and logs
	machines  []*machine
	balancer  *balancer
}

// newCluster builds the network and starts three nodes. The caller closes it, even after an error.
func newCluster(ctx context.Context, o options) (*cluster, error) {
	c := &cluster{options: o}
	key := make([]byte, 32)
	rand.Read(key)
	c.gossipKey = base64.StdEncoding.EncodeToString(key)
	var err error
	if c.dir, err = os.MkdirTemp("", fmt.Sprintf("%s%d-", prefix, os.Getpid())); err != nil {
		return c, err
	}
	if o.loopback {
		c.network = loopback()
	} else if c.network, err = newNetwork(ctx, maxNodes); err != nil {
		return c, err
	}
	if c.s3, err = s3test.Listen(c.network.host() + ":0"); err != nil {
		return c, err
	}
	if c.replica, err = s3test.Listen(c.network.host() + ":0"); err != nil {
		return c, err
	}
	for i := range maxNodes {
		m, err := newMachine(c, i)
		if err != nil {
			return c, err
		}
		c.machines = append(c.machines, m)
	}
	c.balancer = newBalancer(c.machines)
	for _, m := range c.machines[:members] {
		if o.volumes {
			if err := c.mountVolumes(ctx, m); err != nil {
				return c, err
			}
		}
		if err := m.start(); err != nil {
			return c, err
		}
	}
	return c, c.settled(ctx, members)
}

// close stops everything and removes the nodes' disks. If keep is set, the configurations and logs remain.
func (c *cluster) close(keep bool) error {
	if c.balancer != nil {
		c.balancer.close()
	}
	for _, m := range c.machines {
		m.kill()
	}
	for _, s := range []*s3test.Server{c.s3, c.replica} {
		if s != nil {
			s.Close()
		}
	}
	var errs []error
	if c.network != nil {
		errs = append(errs, c.network.remove())
	}
	errs = append(errs, removeDisks(c.dir))
	if !keep {
		errs = append(errs, os.RemoveAll(c.dir))
	}
	return errors.Join(errs...)
}

// removeDisks removes what the nodes of a directory have cached.
func removeDisks(dir string) error {
	var errs []error
	for _, name := range names(maxNodes) {
		for _, disk := range []string{filepath.Join(dir, name), secondDisk(dir, name)} {
			_ = detach(disk) // fails unless it is a volume
			errs = append(errs, os.RemoveAll(disk))
		}
	}
	return errors.Join(errs...)
}

// settled waits until exactly count nodes run, and each is ready and sees all the others as ready.
func (c *cluster) settled(ctx context.Context, count int) error {
	return patiently.Poll(ctx, fmt.Sprintf("%d nodes ready, each seeing all", count), func() bool {
		running := 0
		for _, m := range c.machines {
			if !m.running() {
				continue
			}
			running++
			if !m.ready(ctx) || m.sees(ctx) != count || !c.balancer.has(m) {
				return false
			}
		}
		return running == count
	})
}

// heal undoes every fault. Afterwards no packets are lost, three nodes run, and the fourth has left.
func (c *cluster) heal(ctx context.Context) error {
	if err := join(ctx, c, nil); err != nil {
		return err
	}
	for i, m := range c.machines {
		switch {
		case i >= members:
			m.kill()
		case m.running():
			_ = m.signal(syscall.SIGCONT) // if the process has exited meanwhile, settled reports it
		default:
			if err := m.start(); err != nil {
				return err
			}
		}
	}
	return c.settled(ctx, members)
}

// awaitTimeout is how long the harness waits for an expected event.
const awaitTimeout = time.Minute

// patiently waits for other processes.
var patiently = testkit.Wait{Patience: awaitTimeout, Every: 50 * time.Millisecond}
