//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rookery/bench/rounds"
)

// result is the result of a row.
type result struct {
	Row     string
	Title   string
	Bar     float64  `json:",omitempty"`
	Columns []column `json:",omitempty"`
	Fault   string   `json:",omitempty"` // why the columns cannot be compared
	Warning string   `json:",omitempty"`
	Cost    *cost    `json:",omitempty"` // in place of Bar and Columns
	// ReleaseBar is the bar for the ratio of the first column to the third, which is a release.
	ReleaseBar float64 `json:",omitempty"`
	// AnswerBytes is the length of each body, in rows that are printed as CPU seconds per GiB.
	AnswerBytes int64 `json:",omitempty"`
}

// column is one contender's part of a result: the requests for each second of CPU time, and the latencies in
// milliseconds.
type column struct {
	Name           string
	Rates          []float64 // in the order of the rounds
	Median         float64
	Low, High      float64
	P50, P99, P999 float64
	Misses         float64 // requests to the origin for each answer
}

// ratio returns how many times as many requests for each second of CPU time a column has as another. It is the
// median of the ratios in the single rounds, because other programs affect all servers of a round alike.
func (r *result) ratio(column, to int) float64 {
	ratios := slices.Clone(r.Columns[column].Rates)
	for i, other := range r.Columns[to].Rates {
		ratios[i] /= other
	}
	return rounds.Median(ratios)
}

// met reports whether the row is valid and reaches its bars. Bar is for the ratio of the first two columns.
func (r *result) met() bool {
	if r.Cost != nil {
		return r.Cost.met()
	}
	reaches := func(bar float64, to int) bool { return bar == 0 || len(r.Columns) <= to || r.ratio(0, to) >= bar }
	return r.Fault == "" && reaches(r.Bar, 1) && reaches(r.ReleaseBar, 2)
}

const (
	// hitsPerMiss is the lowest number of answers for each request to the origin in a row of hits.
	hitsPerMiss = 1000
	// fewDiskBytes for each answer do not change a figure. More mean that the kernel has evicted a server's files.
	fewDiskBytes = 256
)

// checkHits sets Fault or Warning if a contender's answers were not all hits from memory or from the page cache.
func (r *result) checkHits(all []*contender) {
	for i, c := range all {
		m, isOfBar := c.measured, i < 2
		if m.fetches*hitsPerMiss > m.answers {
			misses := fmt.Sprintf("%s had %d misses in %d requests", c.name, m.fetches, m.answers)
			if isOfBar {
				r.Fault = "invalid: " + misses
			} else {
				r.Warning += "; " + misses
			}
		}
		if isOfBar && m.diskBytes > fewDiskBytes*m.answers {
			r.Warning += fmt.Sprintf("; %s read %d bytes from the disk for each hit",
				c.name, m.diskBytes/max(1, m.answers))
		}
	}
}

// noteMisses adds to Warning the share of misses of each column that also had hits.
func (r *result) noteMisses() {
	for _, c := range r.Columns {
		if c.Misses < 0.99 {
			r.Warning += fmt.Sprintf("; %s missed %.0f %%", c.Name, 100*c.Misses)
		}
	}
}

// checkAskedOnce sets Fault unless the origin had one request for each answer, in each column that a bar can refer
// to. The request may be a HEAD or a GET. checkAskedOnce leaves 1 % for hedges.
func (r *result) checkAskedOnce() {
	for _, c := range r.Columns[:min(3, len(r.Columns))] {
		if c.Misses < 0.99 || c.Misses > 1.01 {
			r.Fault = fmt.Sprintf("invalid: %s asked the origin %.2f times for each answer", c.Name, c.Misses)
		}
	}
}

// measure runs interleaved rounds of all contenders, after a round to warm up.
func (r *row) measure(ctx context.Context, servers []*server, o *options) (*result, error) {
	all, err := r.contenders(ctx, servers, o.clients)
	defer closeAll(all)
	if err != nil {
		return nil, err
	}
	ways := make([]rounds.Way, len(all))
	for i, c := range all {
		warm := false
		ways[i] = func(ctx context.Context) (float64, error) {
			rate, err := r.round(ctx, c, o)
			if err != nil {
				return 0, fmt.Errorf("%s, %s: %w", r.title, c.name, err)
			}
			if !warm {
				warm = true
				c.load.latencies.Reset()
				c.measured = traffic{}
			}
			return rate, nil
		}
	}
	rates, err := rounds.Compare(ctx, o.rounds, ways...)
	if err != nil {
		return nil, err
	}
	found := &result{Row: r.name, Title: r.title, Bar: r.bar, ReleaseBar: r.releaseBar}
	if o.against != "" {
		found.Bar, found.ReleaseBar = againstBar, 0
	}
	if o.profiles != "" { // a node is slower meanwhile
		found.Bar, found.ReleaseBar = 0, 0
	}
	for i, c := range all {
		found.Columns = append(found.Columns, c.column(rounds.Column(rates, i)))
	}
	switch {
	case r.asksOnce:
		found.checkAskedOnce()
	case r.misses:
		found.noteMisses()
	default:
		found.checkHits(all)
	}
	return found, nil
}

func (c *contender) column(rates []float64) column {
	waited := func(percentile float64) float64 {
		return float64(c.load.latencies.ValueAtPercentile(percentile)) / 1000
	}
	return column{
		Name: c.name, Rates: rates, Median: rounds.Median(rates), Low: slices.Min(rates), High: slices.Max(rates),
		P50: waited(50), P99: waited(99), P999: waited(99.9),
		Misses: float64(c.measured.fetches) / float64(max(1, c.measured.answers)),
	}
}

// round returns the number of answers for each second of the servers' CPU time.
func (r *row) round(ctx context.Context, c *contender, o *options) (float64, error) {
	if c.prepare != nil {
		if err := c.prepare(ctx); err != nil {
			return 0, err
		}
	}
	profiled := make(chan error, 1)
	go func() { profiled <- r.profile(ctx, c, o) }()
	answered, used, err := r.run(ctx, c, o)
	if err = errors.Join(err, <-profiled); err != nil {
		return 0, err
	}
	return float64(answered) / used.Seconds(), nil
}

// run sends requests for the length of a round. It returns the number of answers and the servers' CPU time.
func (r *row) run(ctx context.Context, c *contender, o *options) (answered int64, used time.Duration, err error) {
	before, err := c.cpu()
	if err != nil {
		return 0, 0, err
	}
	fetched, read := o.fetches(), c.diskBytes()
	switch {
	case c.job != nil:
		answered, err = c.repeatJob(ctx, o.duration)
	case r.open:
		answered, err = c.load.runAt(ctx, o.rate, o.duration)
	default:
		answered, err = c.load.run(ctx, o.duration)
	}
	if err != nil {
		return 0, 0, err
	}
	after, err := c.cpu()
	c.measured.answers += answered
	c.measured.fetches += o.fetches() - fetched
	c.measured.diskBytes += c.diskBytes() - read
	return answered, after - before, err
}

// diskBytes returns how many bytes the servers have read from the disk.
func (c *contender) diskBytes() (sum int64) {
	for _, s := range c.servers {
		read, _ := sumOf(s.pids, storageBytes) // another user's processes do not tell; it is only for a warning
		sum += read
	}
	return sum
}

func (c *contender) cpu() (sum time.Duration, err error) {
	for _, s := range c.servers {
		used, err := s.cpu()
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
