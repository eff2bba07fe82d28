package fleet

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"rookery/bench/harness"
	"rookery/bench/s3sim"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/nodes"
)

// trialSettleTime lets the last changes of the ring reach all nodes before the first read.
const trialSettleTime = 2 * time.Second

// build is a program that the fan-out part measures.
type build struct {
	name, program string
	isRelease     bool // it has no bars
}

// trial is one line in the table of the fan-out part. It has its own cluster and file.
type trial struct {
	fanoutOptions
	row   fanoutRow
	size  int
	build build
}

// testbed has the running parts of a trial.
type testbed struct {
	trial
	lan     *harness.LAN
	s3      *s3sim.Server
	cluster *cluster
	file    pattern.Object
}

// run starts the network, S3 and the nodes, and measures the row.
func (t trial) run(ctx context.Context) (measured fanoutResult, err error) {
	key := fmt.Sprintf("%s-%d-%d", t.row.name, t.size, t.seed)
	bed := testbed{trial: t, cluster: newCluster(t.build.name)}
	err = harness.UseLAN(ctx, t.size, func(lan *harness.LAN) (err error) {
		bed.lan = lan
		link := s3sim.Link{PerSecond: math.Inf(1)} // unlike no limit, this also counts the bytes of unfinished bodies
		if bed.s3, err = s3sim.Start(harness.BridgeIP+":0", s3sim.Options{Link: link}); err != nil {
			return err
		}
		defer bed.s3.Close()
		bed.file = bed.s3.Put(key, t.fileBytes())
		return harness.InMemoryDir(func(dir string) error {
			return bed.cluster.use(ctx, bed.nodeOptions(dir), func() (err error) {
				if err = bed.prepare(ctx); err == nil {
					measured, err = bed.measure(ctx)
				}
				return err
			})
		})
	})
	return measured, err
}

func (b testbed) nodeOptions(dir string) nodes.Options {
	o := nodes.Options{
		Program: b.build.program, Nodes: b.size, Dir: filepath.Join(dir, "nodes"),
		MemoryMiB: b.memoryMiB, DiskMiB: b.diskMiB, Buckets: openBuckets(b.s3.URL), Logs: b.logs,
		Weightless: b.weightless,
	}
	for _, h := range b.lan.Hosts {
		o.Hosts = append(o.Hosts, h.Host)
	}
	return o
}

// prepare fills the cache if the row needs that, and then slows the links down.
func (b testbed) prepare(ctx context.Context) error {
	if err := nodes.Pause(ctx, trialSettleTime); err != nil {
		return err
	}
	if b.row.cached {
		ctx, cancel := context.WithTimeout(ctx, b.timeout())
		defer cancel()
		first := b.newReader(0)
		if first.read(ctx, false); len(first.failures) > 0 {
			return fmt.Errorf("fill the cache: %w", first.failures[0])
		}
		b.s3.Reset()
	}
	if b.delay > 0 {
		if err := b.lan.Delay(ctx, b.delay); err != nil {
			return err
		}
	}
	return b.lan.Limit(ctx, b.bytesPerSecond())
}

// timeout is long enough for a single node to send the file to all others.
func (t trial) timeout() time.Duration { return time.Minute + time.Duration(t.size)*t.linkTime()*3/2 }

func (b testbed) newReader(node int) *reader {
	return newReader(b.lan.Hosts[node], b.cluster.nodes[node], b.file)
}

// measure lets all nodes read the file. The killed nodes count in none of the figures.
func (b testbed) measure(ctx context.Context) (fanoutResult, error) {
	before, err := b.readNodeCounters(ctx)
	if err != nil {
		return fanoutResult{}, err
	}
	readers, err := b.readAtOnce(ctx)
	if err != nil {
		return fanoutResult{}, err
	}
	after, err := b.readNodeCounters(ctx)
	if err != nil {
		return fanoutResult{}, err
	}
	measured := fanoutResult{s3Sent: float64(b.s3.Counts().Bytes) / float64(b.file.Size)}
	for i, counters := range after {
		measured.slowest = max(measured.slowest, readers[i].took.Seconds()/b.linkTime().Seconds())
		measured.mostSent = max(measured.mostSent, float64(counters.sent-before[i].sent)/float64(b.file.Size))
		measured.parentsLeft += counters.parentsLeft - before[i].parentsLeft
		measured.cut += len(readers[i].failures)
		if failures := readers[i].failures; len(failures) > 0 {
			fmt.Fprintf(os.Stderr, "%s: %d failed, first %v\n", b.cluster.nodes[i].Name, len(failures), failures[0])
		}
	}
	return measured, nil
}

// readAtOnce runs a reader on each node, and returns the readers when all have ended.
func (b testbed) readAtOnce(ctx context.Context) (readers []*reader, err error) {
	reading, cancel := context.WithTimeout(ctx, b.timeout())
	defer cancel()
	var running sync.WaitGroup
	for i := range b.size {
		r := b.newReader(i)
		readers = append(readers, r)
		running.Go(func() { r.read(reading, b.row.ranges) })
	}
	if b.row.kill {
		if err = b.killQuarter(reading, readers); err != nil {
			cancel()
		}
	}
	running.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return readers, err
}

// killQuarter kills a quarter of the nodes, once the readers together have a third of their bytes or have all ended.
func (b testbed) killQuarter(ctx context.Context, readers []*reader) error {
	isRunning := func(r *reader) bool { return !r.ended.Load() }
	for totalReceived(readers) < int64(b.size)*b.file.Size/3 && slices.ContainsFunc(readers, isRunning) {
		if err := nodes.Pause(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("wait for a third of the bytes: %w", err)
		}
	}
	for _, i := range b.victims() {
		b.cluster.killed = append(b.cluster.killed, i)
		if err := b.cluster.nodes[i].Kill(); err != nil {
			return fmt.Errorf("kill %s: %w", b.cluster.nodes[i].Name, err)
		}
	}
	return nil
}

// victims returns the indexes of the nodes to kill: a quarter, rounded up.
func (t trial) victims() []int {
	return rand.New(rand.NewPCG(t.seed, 0)).Perm(t.size)[:(t.size+3)/4]
}

// nodeCounters has a node's totals since its start.
type nodeCounters struct {
	sent        int64 // bytes over its link
	parentsLeft float64
}

// readNodeCounters returns the counters of the nodes that have not been killed, by their indexes.
func (b testbed) readNodeCounters(ctx context.Context) (map[int]nodeCounters, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	all := map[int]nodeCounters{}
	for i, n := range b.cluster.nodes {
		if slices.Contains(b.cluster.killed, i) {
			continue
		}
		parentsLeft, err := n.Metric(ctx, "rookery_tree_parents_left_total")
		if err != nil {
			return nil, fmt.Errorf("read the metrics of %s: %w", n.Name, err)
		}
		sent, err := b.lan.Hosts[i].Sent()
		if err != nil {
			return nil, err
		}
		all[i] = nodeCounters{sent: sent, parentsLeft: parentsLeft}
	}
	return all, nil
}
