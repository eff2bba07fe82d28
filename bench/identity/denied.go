package identity

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rookery/bench/rounds"
)

// kinds are the kinds of objects in refused requests, with names of the same length. The node has the first
// kind in memory. Only S3 has the second. The third does not exist, and the node has cached that.
var kinds = [...]struct{ what, name string }{
	{"cached", "cached-"}, {"uncached", "unread-"}, {"absent", absentPrefix},
}

// mayDiffer is the highest allowed difference between two kinds, as a share of the cost of a cached one. The
// whole confidence interval must be above it for an error.
const mayDiffer = 0.02

// deniedPath returns the path of an object that belongs to subject 0.
func deniedPath(kind, n int) string { return fmt.Sprintf("/%s/0/%s%04d", guarded, kinds[kind].name, n) }

// fillDenied sends requests of subject 0 for the cached and the absent objects.
func (l *load) fillDenied(ctx context.Context) error {
	for n := range l.options.objects {
		for kind, status := range map[int]int{0: http.StatusOK, 2: http.StatusNotFound} {
			for range 2 {
				path := deniedPath(kind, n)
				response, err := l.server.send(ctx, path, l.bearer(0))
				if err != nil {
					return err
				}
				if response.StatusCode != status {
					return fmt.Errorf("%s: %d, want %d", path, response.StatusCode, status)
				}
			}
		}
		if err := l.server.hit(ctx, deniedPath(0, n), l.bearer(0), l.options.bytes); err != nil {
			return err
		}
	}
	return nil
}

// compareDenied sends requests of subject 1 for all kinds, and compares their latency and CPU time.
func (l *load) compareDenied(ctx context.Context) error {
	if l.options.subjects < 2 {
		return fmt.Errorf("-denied requires at least two subjects")
	}
	if err := l.fillDenied(ctx); err != nil {
		return err
	}
	var clock, processor [len(kinds)]rounds.Way
	for kind := range kinds {
		clock[kind] = func(context.Context) (float64, error) { return l.latency(ctx, kind) }
		processor[kind] = l.server.cpuTime(func(ctx context.Context) error {
			send := func(n int) error { return l.refused(ctx, kind, n) }
			return rounds.Clients(l.options.clients, l.options.requests, send)
		})
	}
	fmt.Printf("%d rounds of %d refused requests, medians\n", l.options.rounds, l.options.requests)
	took, err := rounds.Compare(ctx, l.options.rounds, clock[:]...)
	if err != nil {
		return err
	}
	used, err := rounds.Compare(ctx, l.options.rounds, processor[:]...)
	if err != nil {
		return err
	}
	if err := reportDenied("µs", 1e6, took); err != nil {
		return err
	}
	if err := reportDenied("CPU µs", 1e6/float64(l.options.requests), used); err != nil {
		return err
	}
	return l.stillUnread(ctx)
}

// latency returns the median latency of a round in seconds, with one request at a time.
func (l *load) latency(ctx context.Context, kind int) (float64, error) {
	all := make([]float64, l.options.requests)
	for n := range all {
		began := time.Now()
		if err := l.refused(ctx, kind, n); err != nil {
			return 0, err
		}
		all[n] = time.Since(began).Seconds()
	}
	return rounds.Median(all), nil
}

// refused sends a request of subject 1 for an object of subject 0, which must be refused.
func (l *load) refused(ctx context.Context, kind, n int) error {
	path := deniedPath(kind, n%l.options.objects)
	response, err := l.server.send(ctx, path, l.bearer(1))
	if err == nil && response.StatusCode != http.StatusForbidden {
		err = fmt.Errorf("%s: %d, want 403", path, response.StatusCode)
	}
	return err
}

// stillUnread checks that the refused requests have not filled the cache.
func (l *load) stillUnread(ctx context.Context) error {
	for n := range l.options.objects {
		path := deniedPath(1, n)
		response, err := l.server.send(ctx, path, l.bearer(0))
		if err != nil {
			return err
		}
		if response.Header.Get("X-Cache") != "MISS" {
			return fmt.Errorf("%s: %d: %s, want a miss", path, response.StatusCode, response.Header.Get("X-Cache"))
		}
	}
	return nil
}

// reportDenied prints the cost of each kind, and its difference from the cost of cached objects.
func reportDenied(unit string, scale float64, costs [][]float64) error {
	base := rounds.Median(rounds.Column(costs, 0))
	var failed error
	for kind := range kinds {
		differences := rounds.Differences(costs, kind, 0)
		low, high := rounds.Interval(differences)
		fmt.Printf("%-8s %8.2f %s, %+.2f %%, 95 %% confidence interval %+.2f to %+.2f %%\n", kinds[kind].what,
			scale*rounds.Median(rounds.Column(costs, kind)), unit,
			100*rounds.Median(differences)/base, 100*low/base, 100*high/base)
		if low/base > mayDiffer || high/base < -mayDiffer {
			failed = fmt.Errorf("refusals for %s objects differ from those for cached ones in %s",
				kinds[kind].what, unit)
		}
	}
	return failed
}
