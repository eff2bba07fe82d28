package prefetch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rookery/bench/rounds"
	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

const (
	delay = 30 * time.Millisecond
	// listPrice is the price of a list in GETs, as at AWS.
	listPrice = 12.5
)

// result has the figures of one way.
type result struct{ seconds, waits, price float64 }

// trial is the measurement of one row, with its own S3 and clusters.
type trial struct {
	row
	s3      *s3sim.Server
	client  client
	folders []string // one for each round, so that each is cold
}

// measure returns the medians of the baseline, and those with prefetching.
func (r row) measure(ctx context.Context, o options) (base, with result, err error) {
	s3, err := s3sim.Start(nodes.FreePort, s3sim.Options{Link: s3sim.Link{FirstByte: delay}})
	if err != nil {
		return base, with, err
	}
	defer func() { err = errors.Join(err, s3.Close()) }()
	t := &trial{row: r, s3: s3, client: &script{python: o.python, name: r.name}}
	if r.loader != nil {
		t.client = r.loader
	}
	if r.hasOneRound {
		o.rounds = 1
	}
	for round := range o.rounds {
		t.folders = append(t.folders, fmt.Sprint("round", round))
	}
	if err := t.client.put(ctx, s3, t.folders); err != nil {
		return base, with, err
	}
	compare := t.compareReads
	if r.isWarm {
		compare = t.compareHits
	}
	err = t.useWays(ctx, o.binary, func(ways [2]*way) (err error) {
		base, with, err = compare(ctx, ways)
		return err
	})
	return base, with, err
}

// useWays starts the baseline and a cluster with prefetching, and passes them to use in that order.
func (t *trial) useWays(ctx context.Context, binary string, use func([2]*way) error) error {
	return useCluster(ctx, binary, t.s3.Buckets("prefetch: true"), func(with *way) error {
		useBoth := func(base *way) error { return use([2]*way{base, with}) }
		if t.baseline == withoutKey {
			return useCluster(ctx, binary, t.s3.Buckets(""), useBoth)
		}
		return (&way{handler: t.s3}).listen(useBoth)
	})
}

// compareReads lets each way be the first one in turn. Unlike rounds.Compare, it has no round to warm up.
func (t *trial) compareReads(ctx context.Context, ways [2]*way) (base, with result, err error) {
	if t.baseline == calculated {
		with, err = t.round(ctx, ways[1], t.folders[0])
		gets, lists := float64(t.loader.objects), float64(t.loader.objects/1000)
		return result{(gets + lists) * delay.Seconds(), gets + lists, gets + lists*listPrice}, with, err
	}
	var figures [2][][]float64
	for round, folder := range t.folders {
		for _, i := range []int{round % 2, 1 - round%2} {
			r, err := t.round(ctx, ways[i], folder)
			if err != nil {
				return base, with, err
			}
			figures[i] = append(figures[i], []float64{r.seconds, r.waits, r.price})
		}
	}
	medians := func(all [][]float64) result { return result{median(all, 0), median(all, 1), median(all, 2)} }
	return medians(figures[0]), medians(figures[1]), nil
}

func median(all [][]float64, column int) float64 { return rounds.Median(rounds.Column(all, column)) }

// round reads a folder. The price includes the guesses that end after the reader.
func (t *trial) round(ctx context.Context, w *way, folder string) (result, error) {
	if _, err := t.s3.Settle(ctx, 3*delay); err != nil {
		return result{}, err
	}
	w.reset()
	if err := t.client.read(ctx, w.url, folder); err != nil {
		return result{}, err
	}
	counts, err := t.s3.Settle(ctx, 3*delay)
	seen, price := w.reset(), float64(counts.Requests()-counts.Others)+listPrice*float64(counts.Others)
	return result{seen.ended.Sub(seen.began).Seconds(), float64(seen.waits), price}, err
}

// compareHits reads one folder in many short rounds. The round that warms up fills the caches. The time with
// prefetching is that of the baseline times the median ratio within a round, which other programs disturb least.
func (t *trial) compareHits(ctx context.Context, ways [2]*way) (base, with result, err error) {
	cpuOf := func(w *way) rounds.Way {
		return func(ctx context.Context) (float64, error) {
			before, errBefore := nodes.TotalCPU(w.nodes)
			err := t.client.read(ctx, w.url, t.folders[0])
			after, errAfter := nodes.TotalCPU(w.nodes)
			return (after - before).Seconds() / float64(w.reset().requests), errors.Join(errBefore, err, errAfter)
		}
	}
	all, err := rounds.Compare(ctx, 20*len(t.folders), cpuOf(ways[0]), cpuOf(ways[1]))
	if err != nil {
		return base, with, err
	}
	var ratios []float64
	for _, round := range all {
		ratios = append(ratios, round[1]/round[0])
	}
	base.seconds = median(all, 0)
	return base, result{seconds: base.seconds * rounds.Median(ratios)}, nil
}
