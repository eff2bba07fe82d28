// Package routing measures what s3.routing: latency gains over priority, if a replica is nearer than the primary.
//
// Both stores are simulated, and have every object. The primary responds after 100 ms, and the replica after 10 ms.
// Over slow links, each response of the primary has 25 MB/s, and each of the replica 100 MB/s. With delay alone,
// neither has a limit.
//
// Each row has a new node, with a bucket for each routing. One client reads whole, uncached objects from the two
// buckets in turn, and checks every byte. The node learns the stores' speeds from ten reads that do not count.
//
// The 95th percentile with latency may be 0.8 times that with priority for large objects over slow links, and 1.2
// times in the other rows, where the node has nothing to gain.
//
// A row reads 100 objects with each routing. The large objects have 20 MiB. `make bench-routing` takes 3 minutes.
package routing

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

const (
	primaryDelay, replicaDelay = 100 * time.Millisecond, 10 * time.Millisecond
	primaryRate, replicaRate   = 25e6, 100e6 // bytes a second
	unmeasured                 = 10
)

// row is one comparison of the two routings.
type row struct {
	name  string
	bytes int64   // of each object
	slow  bool    // the links limit the bandwidth
	bar   float64 // the highest ratio of the 95th percentiles that passes
}

var rows = []row{
	{name: "20 MiB, slow links", bytes: 20 << 20, slow: true, bar: 0.8},
	{name: "256 KiB, slow links", bytes: 256 << 10, slow: true, bar: 1.2},
	{name: "1 MiB, delay alone", bytes: 1 << 20, bar: 1.2},
}

type options struct {
	binary string
	reads  int
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	if o.reads < 1 {
		return errors.New("-reads must be at least 1")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Read from a far primary and a near replica, with routing by priority and by latency"
	return harness.New("routing", summary, func(set *flag.FlagSet, o *options) {
		harness.BinaryFlag(set, &o.binary)
		set.IntVar(&o.reads, "reads", 100, "reads with each routing in each row")
	}, run)
}

func run(ctx context.Context, o options) error {
	table := harness.Table{Out: os.Stdout, Widths: []int{19, 13, 12, 5, 22}}
	table.Head("row", "p95, priority", "p95, latency", "ratio", "bytes from the replica", "bar")
	var missed error
	for _, r := range rows {
		measured, err := r.measure(ctx, o)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		ratio := measured.latency / measured.priority
		met := ratio <= r.bar
		table.Row(r.name, fmt.Sprintf("%.0f ms", 1000*measured.priority), fmt.Sprintf("%.0f ms", 1000*measured.latency),
			fmt.Sprintf("%.2f", ratio), fmt.Sprintf("%.0f %%", 100*measured.fromReplica),
			fmt.Sprintf("%.1f: %s", r.bar, harness.Outcome(met)))
		if !met {
			missed = harness.ErrMissed
		}
	}
	return missed
}

// result has the figures of a row.
type result struct {
	priority, latency float64 // the 95th percentile of a read, in seconds
	fromReplica       float64 // the replica's bytes, as a share of those that the client has read with latency
}

// measure starts the row's stores and its node, and compares the routings.
func (r row) measure(ctx context.Context, o options) (measured result, err error) {
	primary, err := r.startStore(primaryDelay, primaryRate)
	if err != nil {
		return result{}, err
	}
	defer func() { err = errors.Join(err, primary.Close()) }()
	replica, err := r.startStore(replicaDelay, replicaRate)
	if err != nil {
		return result{}, err
	}
	defer func() { err = errors.Join(err, replica.Close()) }()
	const bucket = `
  - name: %[1]s
    s3:
      {bucket: %[2]s, endpoint: %[3]q, anonymous: true, routing: %[1]s,
       replicas: [{name: near, bucket: %[2]s, endpoint: %[4]q, anonymous: true}]}
    auth: {enabled: false}
`
	settings := nodes.Options{Program: o.binary, Nodes: 1, MemoryMiB: 256, DiskMiB: 1024}
	for _, routing := range []string{"priority", "latency"} {
		settings.Buckets += fmt.Sprintf(bucket, routing, s3sim.Bucket, primary.URL, replica.URL)
	}
	err = nodes.Use(ctx, settings, func(all []*nodes.Process) (err error) {
		measured, err = r.compare(ctx, o, all[0].Client, replica)
		return err
	})
	return measured, err
}

// startStore starts an S3 that has an object of the row's size for every key. The caller closes it.
func (r row) startStore(delay time.Duration, rate float64) (*s3sim.Server, error) {
	link := s3sim.Link{FirstByte: delay}
	if r.slow {
		link.PerSecond = rate
	}
	open := func(_ *http.Request, key string) io.ReadSeeker { return s3sim.Object(key, r.bytes).Reader() }
	return s3sim.Start("127.0.0.1:0", s3sim.Options{Link: link, Open: open})
}

// compare reads from both buckets of the node at an address.
func (r row) compare(ctx context.Context, o options, address string, replica *s3sim.Server) (result, error) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	objects := 0
	from := func(bucket string) rounds.Way {
		return func(ctx context.Context) (float64, error) {
			objects++
			began := time.Now()
			err := r.get(ctx, client, "http://"+address+"/"+bucket, fmt.Sprint("object-", objects))
			return time.Since(began).Seconds(), err
		}
	}
	ways := []rounds.Way{from("priority"), from("latency")}
	if _, err := rounds.Compare(ctx, unmeasured-2, ways...); err != nil { // each Compare adds a round to warm up
		return result{}, err
	}
	replica.Reset()
	seconds, err := rounds.Compare(ctx, o.reads, ways...)
	if err != nil {
		return result{}, err
	}
	return result{
		priority:    percentile95(rounds.Column(seconds, 0)),
		latency:     percentile95(rounds.Column(seconds, 1)),
		fromReplica: float64(replica.Counts().Bytes) / float64(int64(o.reads+1)*r.bytes),
	}, nil
}

// get reads an object, and checks its bytes.
func (r row) get(ctx context.Context, client *http.Client, bucketURL, key string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, bucketURL+"/"+key, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err := s3sim.Object(key, r.bytes).CheckReader(response.Body, 0, r.bytes); err != nil {
		return fmt.Errorf("%s: %s: %w", request.URL, response.Status, err)
	}
	return nil
}

// percentile95 returns the lowest value that at least 95 % of the values do not exceed.
func percentile95(values []float64) float64 {
	return slices.Sorted(slices.Values(values))[(len(values)*95+99)/100-1]
}
