package ratio

import (
	"context"
	"fmt"
	"io"
)

// maxBehind is how many percentage points less than the best policy a tier may have.
const maxBehind = 2.0

// shares are the capacities, in percent of the total size of all requested objects. -share replaces them.
var shares = []int64{1, 10, 50}

// comparison has the results of one load, for each of shares.
type comparison struct {
	load       *load
	capacities []int64
	policies   [][]figures // in the order of policies
	memory     []figures
	disk       []figures
}

func compare(ctx context.Context, l *load, dir string) (*comparison, error) {
	c := &comparison{load: l, policies: make([][]figures, len(policies))}
	distinct := l.distinct()
	for _, share := range shares {
		capacity := distinct * share / 100
		c.capacities = append(c.capacities, capacity)
		for i, p := range policies {
			c.policies[i] = append(c.policies[i], simulate(l, p.make(capacity)))
		}
		memory, err := runMemory(ctx, l, dir, capacity)
		if err != nil {
			return nil, fmt.Errorf("memory: %w", err)
		}
		disk, err := runDisk(ctx, l, dir, capacity)
		if err != nil {
			return nil, fmt.Errorf("disk: %w", err)
		}
		c.memory, c.disk = append(c.memory, memory), append(c.disk, disk)
	}
	return c, nil
}

// bar returns the object hit ratio that a tier must have at the n-th capacity.
func (c *comparison) bar(n int) float64 {
	var best float64
	for _, p := range c.policies[1:] {
		best = max(best, p[n].objectRatio())
	}
	lru := c.policies[0][n].objectRatio()
	if c.load.moving {
		return max(lru, best) - maxBehind
	}
	return max(lru, best-maxBehind)
}

// print writes the table and reports whether both tiers meet the bar at every capacity.
func (c *comparison) print(w io.Writer) bool {
	fmt.Fprintf(w, "\n%s: %d requests, %d objects, %.1f MB\n",
		c.load.name, len(c.load.requests), len(c.load.sizes), float64(c.load.distinct())/1e6)
	fmt.Fprintf(w, "%-26s", "capacity")
	for n, share := range shares {
		fmt.Fprintf(w, "%24s", fmt.Sprintf("%d %% = %.1f MB", share, float64(c.capacities[n])/1e6))
	}
	fmt.Fprintf(w, "\n%-26s", "hit ratio in %")
	for range shares {
		fmt.Fprintf(w, "%10s%7s%7s", "objects", "bytes", "")
	}
	fmt.Fprintln(w)
	for i, p := range policies {
		c.row(w, p.name, c.policies[i], false)
	}
	fmt.Fprintf(w, "%-26s", "bar")
	for n := range shares {
		fmt.Fprintf(w, "%10.2f%14s", c.bar(n), "")
	}
	fmt.Fprintln(w)
	memory := c.row(w, "memory tier", c.memory, !c.load.moving)
	disk := c.row(w, "disk tier", c.disk, true)
	c.costs(w, "memory: MB of bodies", func(n int) float64 { return float64(c.memory[n].payload) / 1e6 })
	c.costs(w, "memory: scale", func(n int) float64 { return float64(c.memory[n].scale) })
	c.costs(w, "disk: MB of bodies", func(n int) float64 { return float64(c.disk[n].payload) / 1e6 })
	c.costs(w, "disk: scale", func(n int) float64 { return float64(c.disk[n].scale) })
	c.costs(w, "disk: write amplification", func(n int) float64 { return c.disk[n].writes })
	return memory && disk
}

// row writes the ratios of one cache. If hasBar is true, it also checks the bar and reports whether the cache
// meets it at all capacities.
func (c *comparison) row(w io.Writer, name string, all []figures, hasBar bool) bool {
	ok := true
	fmt.Fprintf(w, "%-26s", name)
	for n, f := range all {
		outcome := ""
		if hasBar {
			outcome = "ok"
			if f.objectRatio() < c.bar(n) {
				outcome, ok = "MISSED", false
			}
		}
		fmt.Fprintf(w, "%10.2f%7.2f %-6s", f.objectRatio(), f.byteRatio(), outcome)
	}
	fmt.Fprintln(w)
	return ok
}

func (c *comparison) costs(w io.Writer, name string, of func(n int) float64) {
	fmt.Fprintf(w, "%-26s", name)
	for n := range shares {
		fmt.Fprintf(w, "%10.2f%14s", of(n), "")
	}
	fmt.Fprintln(w)
}
