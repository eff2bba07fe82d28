package slow

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"rookery/bench/rounds"
	"rookery/internal/testkit/nodes"
)

// bench has the node, its normal client, and the results.
type bench struct {
	options options
	node    *nodes.Process
	trusted *tls.Config
	good    *good

	calm, crowded figures
	held          []float64 // open connections of the node, in each round with slow clients
	closed        map[string]int64
	before, most  int64 // resident memory
	sockets       nodes.SocketMemory
}

// figures are the latencies of the rounds with or without slow clients, in seconds.
type figures struct{ p50, p99 []float64 }

// measure runs both parts of the benchmark, and prints their results.
func (b *bench) measure(ctx context.Context) (err error) {
	if b.before, err = nodes.ResidentBytes(b.node.Pid()); err != nil {
		return err
	}
	var readers arrivals
	ofReaders, err := nodes.WatchSocketMemory(func() (err error) {
		readers, err = b.arrive(ctx)
		return err
	})
	if err != nil {
		return err
	}
	late := readers.report(b.options)
	fmt.Printf("memory of sockets    %s\n\n", ofReaders)
	if err := b.settle(ctx, isCalm); err != nil {
		return errors.Join(late, err)
	}
	b.sockets, err = nodes.WatchSocketMemory(func() error {
		_, err := rounds.Compare(ctx, b.options.rounds, b.with, b.without)
		return err
	})
	if err == nil {
		err = b.report()
	}
	return errors.Join(late, err)
}

// isCalm reports whether only the normal client is connected.
func isCalm(open float64) bool { return open <= 1 }

// round runs the requests of the normal client and returns their p99.
func (b *bench) round(ctx context.Context, f *figures) (float64, error) {
	took, err := b.good.round(ctx, b.options.requests)
	if err != nil {
		return 0, err
	}
	p99 := took[len(took)*99/100].Seconds()
	f.p50, f.p99 = append(f.p50, took[len(took)/2].Seconds()), append(f.p99, p99)
	return p99, nil
}

func (b *bench) without(ctx context.Context) (float64, error) {
	if err := b.settle(ctx, isCalm); err != nil {
		return 0, err
	}
	return b.round(ctx, &b.calm)
}

func (b *bench) with(ctx context.Context) (took float64, err error) {
	c := gather(ctx, b.node.Client, b.trusted, b.options.slow)
	defer c.disperse()
	want := float64(b.options.slow)
	if b.options.connections > 0 {
		want = min(want, float64(b.options.connections))
	}
	// A quarter of the clients announce bodies, so their connections are often closed.
	if err := b.settle(ctx, func(open float64) bool { return open >= want*0.8 }); err != nil {
		return 0, err
	}
	// This is long enough for the kernel's buffers of the slow readers to fill.
	for range 3 {
		pause(ctx)
	}
	if took, err = b.round(ctx, &b.crowded); err != nil {
		return 0, err
	}
	open, err := b.node.Metric(ctx, "rookery_connections")
	if err != nil {
		return 0, err
	}
	b.held = append(b.held, open)
	for i, k := range c.kinds {
		b.closed[k.name] += c.closed[i].Load()
	}
	b.most, err = nodes.PeakBytes(b.node.Pid())
	return took, err
}

// settle waits until is returns true for the node's number of connections.
func (b *bench) settle(ctx context.Context, is func(open float64) bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		open, err := b.node.Metric(ctx, "rookery_connections")
		if err != nil || is(open) {
			return err
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return fmt.Errorf("the node has %.0f connections: %w", open, ctx.Err())
		}
	}
}

// report prints the results. It returns an error if the p99 with slow clients is too high.
func (b *bench) report() error {
	for _, f := range []*figures{&b.calm, &b.crowded} {
		f.p50, f.p99 = f.p50[1:], f.p99[1:] // without the warm-up round
	}
	calm, crowded := rounds.Median(b.calm.p99), rounds.Median(b.crowded.p99)
	ratios := make([]float64, len(b.calm.p99))
	for i := range ratios {
		ratios[i] = b.crowded.p99[i] / b.calm.p99[i]
	}
	low, high := rounds.Interval(ratios)
	fmt.Printf("%d pairs of rounds of %d hits of %d bytes, one after the other, medians\n",
		len(ratios), b.options.requests, smallBytes)
	fmt.Printf("without slow clients p50 %7.3f ms   p99 %7.3f ms\n", 1e3*rounds.Median(b.calm.p50), 1e3*calm)
	fmt.Printf("with %-5d of them    p50 %7.3f ms   p99 %7.3f ms\n",
		b.options.slow, 1e3*rounds.Median(b.crowded.p50), 1e3*crowded)
	fmt.Printf("p99 with / without   %.2f, 95 %% confidence interval %.2f to %.2f\n", rounds.Median(ratios), low, high)
	fmt.Printf("open connections     %.0f\n", rounds.Median(b.held))
	fmt.Printf("closed by the node   %v\n", b.closed)
	fmt.Printf("resident memory      %d MiB before, %d MiB at the most\n", b.before>>20, b.most>>20)
	fmt.Printf("memory of sockets    %s\n", b.sockets)
	if ratio := rounds.Median(ratios); ratio >= b.options.bar {
		return fmt.Errorf("the p99 with slow clients is %.2f times the p99 without them, above %.1f",
			ratio, b.options.bar)
	}
	return nil
}
