package cost

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"rookery/bench/harness"
	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

const (
	clients = 12
	// pipelined is the most reads that a client sends at once.
	pipelined = 32
	// minSaved is the bar for the share of the web site's bill that the cluster saves.
	minSaved = 0.8
	// maxOld is the share of reads that may get a replaced version, while its notification is on its way.
	maxOld = 0.001
	// advisedTTL is the TTL that a node advises for a bucket without one.
	advisedTTL = time.Hour
)

func measureWeb(ctx context.Context, o options) (err error) {
	s3, err := s3sim.Start(nodes.FreePort, s3sim.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s3.Close()) }()
	site := newSite(s3, o.day.sizes())
	freshness := fmt.Sprintf("freshness: {default: %s, stale_while_revalidate: 0s}", o.realLifetime())
	return withCluster(ctx, o.binary, s3.Buckets(freshness), func(c *cluster) error {
		received, err := play(ctx, o, site, c.nodes)
		if err != nil {
			return err
		}
		counts, err := s3.Settle(ctx, time.Second)
		if err != nil {
			return err
		}
		// Without a cluster each read is one GET of the same bytes.
		straight := s3sim.Counts{Gets: received.reads, Bytes: received.bytes}
		r := result{name: "web site", origin: bills{billOf(straight), billOf(counts)}}
		if r.savings, err = c.savings(ctx); err != nil {
			return err
		}
		return reportWeb(o.day, &r, received)
	})
}

// play runs the day. Each step goes to the next free client, and each client uses one node.
func play(ctx context.Context, o options, s *site, all []*nodes.Process) (sum tally, err error) {
	group, ctx := errgroup.WithContext(ctx)
	steps, tallies := make(chan step, clients*pipelined), make([]tally, clients)
	for i := range tallies {
		group.Go(func() (err error) {
			tallies[i], err = follow(ctx, steps, s, all[i%len(all)])
			return err
		})
	}
	group.Go(func() error {
		defer close(steps)
		return feed(ctx, o, steps)
	})
	err = group.Wait()
	for _, t := range tallies {
		sum = tally{sum.reads + t.reads, sum.bytes + t.bytes, sum.old + t.old}
	}
	return sum, err
}

// feed sends the day's steps. With -speed each waits for its time. If the clients fall behind, more objects expire,
// so the saving is then too low, and never too high.
func feed(ctx context.Context, o options, steps chan<- step) error {
	began, hours := time.Now(), 0
	for s := range o.day.steps() {
		if s.at >= time.Duration(hours+1)*time.Hour {
			hours++
			fmt.Fprintf(os.Stderr, "hour %d of %d after %.0f s\n", hours, o.day.hours, time.Since(began).Seconds())
		}
		if o.speed != 0 {
			if err := nodes.Pause(ctx, o.real(s.at)-time.Since(began)); err != nil {
				return err
			}
		}
		select {
		case steps <- s:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// follow does steps through one node until there are no more.
func follow(ctx context.Context, steps <-chan step, s *site, node *nodes.Process) (tally, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", node.Client)
	if err != nil {
		return tally{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	r, admin := newReader(s, conn), &http.Client{Transport: &http.Transport{}}
	defer admin.CloseIdleConnections()
	for next := range steps {
		if next.change {
			err = notify(ctx, admin, node.Admin, s.overwrite(next.object))
		} else {
			r.request(next.object)
		}
		if err == nil && (len(r.expected) == pipelined || len(steps) == 0) {
			err = r.flush()
		}
		if err != nil {
			return r.tally, fmt.Errorf("%s at %s: %w", node.Name, next.at, err)
		}
	}
	err = r.flush()
	return r.tally, err
}

func reportWeb(d day, r *result, received tally) error {
	var stored int64
	for _, size := range d.sizes() {
		stored += size
	}
	fmt.Printf("\nA web site: %d objects with %.2f GiB, fresh for %s; %d reads and %d changes in %s.\n\n",
		d.objects, float64(stored)/gb, d.lifetime, received.reads, d.objects/changedOneIn*d.hours, d.length())
	printHead()
	r.print(1)
	fmt.Printf("\n%d reads got a version that S3 had just replaced.\n", received.old)
	for _, lifetime := range []time.Duration{d.lifetime, advisedTTL} {
		n := d.idealRequests(lifetime)
		fmt.Printf("Calculated for an ideal cache with a lifetime of %s: %d requests, %.1f %% saved in one region.\n",
			lifetime, n, 100-100*float64(n)/float64(received.reads))
	}
	inRegion, withTransfer := r.origin.saved()
	met := min(inRegion, withTransfer) >= minSaved
	fmt.Printf("At least %.0f %% saved: %s\n", 100*minSaved, harness.Outcome(met))
	err := r.check()
	if float64(received.old) > maxOld*float64(received.reads) {
		err = errors.Join(err, fmt.Errorf("more than %g %% of the reads got a replaced version", 100*maxOld))
	}
	if !met {
		err = errors.Join(err, harness.ErrMissed)
	}
	return err
}
