package estimate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"rookery/internal/cost/estimate/logs"
	"rookery/internal/cost/savings"
)

// HoursPerMonth is the length of an average month, as in AWS's prices.
const HoursPerMonth = 730

// Report is an estimate. Its JSON is the output of rookery estimate --json.
type Report struct {
	From           time.Time      `json:"from"`
	To             time.Time      `json:"to"`
	Currency       string         `json:"currency"`
	Recommendation Recommendation `json:"verdict"`
	Ways           []Way          `json:"ways_in"`
	Prices         savings.Prices `json:"prices"`
	Assumptions    []string       `json:"assumptions"` // the prices as sentences
	Lifetime       string         `json:"lifetime"`    // the assumed TTLs of objects, as sentences
	Caveats        []string       `json:"notes"`       // what limits the estimate
	Peak           Load           `json:"peak"`        // of the clients, in their busiest minute
	Input          logs.Summary   `json:"input"`
	Gaps           Gaps           `json:"gaps"`
	// WorkingSet is the size of all chunks that were read, in bytes.
	WorkingSet int64 `json:"working_set_bytes"`
	// Sample is 1 if all chunks were simulated, and otherwise n for at least one in n.
	Sample    int64      `json:"sample"`
	Scenarios []Scenario `json:"scenarios"`
	// Prefixes are for the recommended scenario and an average month. The most expensive without a cache is first.
	Prefixes []Prefix `json:"prefixes"`
}

// Scenario is the estimate for a layout and a size of disk.
type Scenario struct {
	Layout
	DiskBytes  int64   `json:"disk_bytes"` // of each node
	NodePeak   Load    `json:"node_peak"`
	Overloaded bool    `json:"overloaded"` // NodePeak is more than a node carries
	Total      Figures `json:"total"`      // from the first request to the last
	PerMonth   Figures `json:"per_month"`  // the total, scaled to HoursPerMonth
	Months     []Month `json:"months"`
	// Revalidations is how many requests to S3 in Total only revalidate a cached object.
	Revalidations uint64 `json:"revalidations"`
}

// Month is the part of a calendar month in UTC that the logs cover.
type Month struct {
	Month string  `json:"month"` // such as 2026-12
	Hours float64 `json:"hours"`
	Figures
}

// Prefix has the figures of a prefix, without the cost of the nodes.
type Prefix struct {
	Bucket string `json:"bucket"`
	Prefix string `json:"prefix"`
	Rest   bool   `json:"rest"` // stands for all prefixes that are not listed
	Figures
}

// Figures have the meanings that they have in the ledger.
type Figures struct {
	Reads      uint64  `json:"reads"`     // answers with an object or its headers
	HitRatio   float64 `json:"hit_ratio"` // of Reads
	Requests   uint64  `json:"requests"`  // that S3 alone would bill: reads, 404s and lists
	SentBytes  uint64  `json:"sent_bytes"`
	S3Requests uint64  `json:"s3_requests"` // of the nodes
	S3Bytes    uint64  `json:"s3_bytes"`
	ZoneBytes  uint64  `json:"zone_bytes"`

	S3Alone  float64 `json:"s3_alone"`
	Paid     float64 `json:"paid"`      // for requests and transfers
	NodeCost float64 `json:"node_cost"` // with the disks
	Saved    float64 `json:"saved"`     // S3Alone - Paid - NodeCost
}

func figuresOf(c *savings.Counts, prices *savings.Prices, scale float64) Figures {
	scaled := func(n uint64) uint64 { return uint64(min(math.Round(scale*float64(n)), 1<<62)) }
	bill := prices.Bill(c)
	f := Figures{
		Reads:      scaled(c.Reads()),
		Requests:   scaled(c.Reads() + c[savings.NotFoundRequests] + c[savings.ListRequests]),
		SentBytes:  scaled(c.ReadBytes()),
		S3Requests: scaled(c[savings.S3Gets] + c[savings.S3Heads] + c[savings.S3Lists]),
		S3Bytes:    scaled(c[savings.S3Bytes]),
		ZoneBytes:  scaled(c[savings.ZoneBytes]),
		S3Alone:    rounded(scale * bill.S3Alone),
		Paid:       rounded(scale * bill.Paid),
		NodeCost:   rounded(scale * bill.Nodes),
		Saved:      rounded(scale * bill.Saved()),
	}
	if c.Reads() > 0 {
		f.HitRatio = math.Round(1e4*float64(c[savings.DiskRequests])/float64(c.Reads())) / 1e4
	}
	return f
}

// rounded removes the noise of floating-point sums from an amount of money.
func rounded(money float64) float64 { return math.Round(money*1e9) / 1e9 }

// counts returns what a ledger would have counted.
func (u *usage) counts(demand savings.Counts) savings.Counts {
	whole := func(x float64) uint64 { return uint64(min(math.Round(x), 1<<62)) }
	// A sample may show more misses and HEADs than there were reads.
	misses := min(whole(u.misses), demand[savings.DiskRequests])
	heads := min(whole(u.heads), demand[savings.DiskRequests])
	demand[savings.DiskRequests] -= misses
	demand.Add(&savings.Counts{
		savings.OriginRequests: misses, savings.S3Gets: whole(u.gets),
		savings.S3Heads: heads, savings.S3Lists: whole(u.lists),
		savings.S3Bytes: whole(u.bytes), savings.ZoneBytes: whole(u.zoneBytes),
	})
	return demand
}

// complete adds the results to a report.
func (s *simulation) complete(r *Report) {
	r.From, r.To = time.Unix(s.first/1000, 0).UTC(), time.Unix(s.last/1000+1, 0).UTC()
	r.Currency, r.WorkingSet, r.Sample = s.options.Currency, s.sample.workingSet(), s.sample.widestStride()
	r.Prices, r.Assumptions = s.options.Prices, s.options.Prices.Assumptions()
	r.Peak, r.Gaps = s.peak.ofNode(1), s.gaps
	r.Gaps.IdleDays = s.idleDays
	toMonth := HoursPerMonth / r.To.Sub(r.From).Hours()
	for i := range s.results {
		r.Scenarios = append(r.Scenarios, s.scenario(&s.results[i], r, toMonth))
	}
	recommend(r, s.options)
	r.Caveats = append(append([]string{}, caveatsOfLogs(r, s.options)...), caveatsOfModel(r, s.options)...)
	for i, u := range s.results[r.Recommendation.Scenario].usage.prefixes {
		counts := u.counts(s.demand.prefixes[i])
		p := Prefix{Rest: i == len(s.listed), Figures: figuresOf(&counts, &s.options.Prices, toMonth)}
		if !p.Rest {
			p.Bucket, p.Prefix = s.listed[i].bucket, s.listed[i].name
		}
		if counts != (savings.Counts{}) {
			r.Prefixes = append(r.Prefixes, p)
		}
	}
	slices.SortStableFunc(r.Prefixes[:len(s.listed)],
		func(a, b Prefix) int { return cmp.Compare(b.S3Alone, a.S3Alone) })
	r.Lifetime = ttlText(r.Prefixes, s.options)
}

func (s *simulation) scenario(from *result, r *Report, toMonth float64) Scenario {
	prices := s.options.Prices
	prices.Node += s.options.DiskPrice * float64(from.diskBytes) / (1 << 30) / HoursPerMonth
	v := Scenario{Layout: from.Layout, DiskBytes: from.diskBytes, NodePeak: s.peak.ofNode(from.Nodes)}
	v.Overloaded = v.NodePeak.exceeds(s.options.NodeLoad)
	var total savings.Counts
	for i, u := range from.usage.months {
		start := time.UnixMilli(s.grid.starts[i]).UTC()
		seconds := min(s.grid.starts[i+1]/1000, r.To.Unix()) - max(start.Unix(), r.From.Unix())
		counts := u.counts(s.demand.months[i])
		counts[savings.NodeSeconds] = uint64(seconds) * uint64(from.Nodes)
		total.Add(&counts)
		v.Revalidations += uint64(u.revalidations)
		v.Months = append(v.Months,
			Month{start.Format("2006-01"), float64(seconds) / 3600, figuresOf(&counts, &prices, 1)})
	}
	v.Total, v.PerMonth = figuresOf(&total, &prices, 1), figuresOf(&total, &prices, toMonth)
	return v
}
