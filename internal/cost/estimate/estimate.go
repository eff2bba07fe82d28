package estimate

import (
	"cmp"
	"context"
	"errors"
	"math/bits"
	"slices"

	"rookery/internal/cost/estimate/logs"
	"rookery/internal/cost/savings"
)

const (
	// maxEntries limits the entries of the caches that are simulated at the same time. Each takes about 80 bytes.
	maxEntries = 1_500_000
	// maxReads limits the reads of all simulated clusters, unless the logs are very long. Each takes up to a
	// microsecond.
	maxReads = 16_000_000
)

// ErrNoReads says that the logs have nothing to simulate.
var ErrNoReads = errors.New("the logs have no reads or listings")

// Run reads the logs and returns the estimate. With ErrNoReads, the report has only Input and Gaps.
func Run(ctx context.Context, o Options, files logs.Files) (*Report, error) {
	o.entries, o.run = cmp.Or(o.entries, maxEntries), cmp.Or(o.run, runRecords)
	o.NodeLoad = cmp.Or(o.NodeLoad, DefaultNodeLoad)
	if o.Progress == nil {
		o.Progress = func(int64, float64) {}
	}
	disks, perChunk := len(o.Disks)+o.MoreDisks, 0
	for _, l := range o.Layouts {
		perChunk = max(perChunk, l.entriesPerChunk()*disks)
	}
	in := newIntake(&o, newSample(o.entries/perChunk, int64(maxReads/disks/len(o.Layouts))))
	defer in.spool.close()
	input, err := in.read(ctx, files)
	if err != nil {
		return nil, err
	}
	report := &Report{Input: input, Gaps: in.gaps}
	if len(in.prefixes.all) == 0 {
		return report, ErrNoReads
	}
	s := simulation{intake: in, listed: in.prefixes.sorted()}
	if s.timeline, err = in.measureTimeline(); err != nil {
		return nil, err
	}
	if o.AddNodes {
		o.Layouts = withEnoughNodes(o.Layouts, s.peak.nodesFor(o.NodeLoad))
	}
	s.listed = s.listed[:min(len(s.listed), o.Prefixes)]
	s.grid = newGrid(in.first, in.last, s.listed)
	s.demand = newSums[savings.Counts](&s.grid)
	for i := range o.Layouts {
		if err := s.replay(ctx, i); err != nil {
			return nil, err
		}
	}
	s.complete(report)
	return report, nil
}

// simulation replays the records for one layout after the other.
type simulation struct {
	*intake
	timeline
	listed  []*prefix
	grid    grid
	demand  sums[savings.Counts] // see countDemand
	results []result
}

// result is what remains of a simulated cluster.
type result struct {
	Layout
	diskBytes int64
	usage     sums[usage]
}

// replay simulates the layout with that index, with all disks. The first replay also counts the demand.
func (s *simulation) replay(ctx context.Context, layout int) error {
	o := s.options
	var clusters []*cluster
	for _, disk := range diskSizes(o, s.sample.workingSet()) {
		clusters = append(clusters, newCluster(o, o.Layouts[layout], disk, &s.grid, s.sample.widestStride() == 1))
	}
	p := &replay{grid: s.grid, sample: s.sample, policies: s.policies, objects: map[uint64]objectState{}}
	done := 0
	err := s.spool.each(func(r *record) error {
		if layout == 0 && r.kind != logs.Write {
			at := p.cellOf(r)
			countDemand(&s.demand.months[at.month], r)
			countDemand(&s.demand.prefixes[at.prefix], r)
		}
		if q := p.prepare(r); q != nil {
			for _, c := range clusters {
				c.serve(q)
			}
		}
		if done++; done%4096 != 1 {
			return nil
		}
		o.Progress(s.readBytes, (float64(layout)+float64(done)/float64(s.spool.count))/float64(len(o.Layouts)))
		return ctx.Err()
	})
	s.gaps.FormerSizes = p.formerSizes
	for _, c := range clusters {
		s.results = append(s.results, c.result)
	}
	return err
}

// diskSizes returns the sizes to simulate, the smallest first. The largest added one holds all that was read, and each
// other one is a quarter of the next.
func diskSizes(o *Options, workingSet int64) []int64 {
	const smallest, largest = 1 << 30, 16 << 40
	sizes := slices.Clone(o.Disks)
	size := max(smallest, int64(1)<<bits.Len64(uint64(min(workingSet+workingSet/8, largest-1))))
	for n := 0; n < o.MoreDisks && size >= smallest; n, size = n+1, size/4 {
		sizes = append(sizes, size)
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}
