package admin

import (
	"math"
	"net/http"
	"slices"
	"time"

	"rookery/internal/cost/advice"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
)

// Forecasts are the added simulations of the nodes, and what the cluster has counted in the same time.
type Forecasts struct {
	Ledgers
	From      time.Time // when the first simulation began, or seven days ago
	Counts    forecast.Counts
	DiskBytes int64 // of the nodes that answered
	Zones     int   // of the cluster's nodes
	Spread    string
}

// WhatIf is the answer of GET /admin/savings/what-if.
type WhatIf struct {
	From     time.Time   `json:"from"`
	To       time.Time   `json:"to"`
	Currency string      `json:"currency"`
	Nodes    []string    `json:"nodes"`   // whose figures are in the answer
	Missing  []NodeFault `json:"missing"` // whose figures are not
	// Warnings are reasons why the figures may be wrong, as sentences.
	Warnings []string `json:"warnings,omitempty"`
	// Reads is how many clients' reads the prediction is based on.
	Reads      uint64     `json:"reads"`
	Capacities []Capacity `json:"capacities"`
	// Spreads has the settings of cluster.spread; empty if all nodes are in one zone.
	Spreads []SpreadCost `json:"spreads"`
}

// Capacity is a prediction for disks of another size.
type Capacity struct {
	Factor    float64 `json:"factor"` // multiple of today's disks
	DiskBytes int64   `json:"disk_bytes"`
	HitRatio  float64 `json:"hit_ratio"` // share of reads that need no bytes from S3
	S3Gets    uint64  `json:"s3_gets"`
	// ConfirmedRatio is the share of reads that wait for S3 to confirm a cached object. HitRatio includes them.
	ConfirmedRatio float64 `json:"confirmed_ratio"`
	// SavedPerMonth is what the cluster saves in 730 hours, without the cost of its nodes. It is 0 while
	// the nodes have run for less than a second.
	SavedPerMonth float64 `json:"saved_per_month"`
	// SavedAfterNodesPerMonth is SavedPerMonth minus the price of the nodes. It may be negative.
	SavedAfterNodesPerMonth float64 `json:"saved_after_nodes_per_month"`
}

func (h *handler) whatIf(w http.ResponseWriter, r *http.Request) {
	f, err := h.Forecasts(r.Context())
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, codeUnavailable, "cannot read the ledger: "+err.Error())
		return
	}
	writeJSON(w, http.StatusOK, whatIfView(&f, h.Now()))
}

func whatIfView(f *Forecasts, now time.Time) *WhatIf {
	var total savings.Counts
	f.Sum.Each(func(_ time.Time, _ savings.Account, c savings.Counts) { total.Add(&c) })
	v := &WhatIf{
		From: f.From.UTC(), To: now.UTC(), Currency: f.Currency,
		Nodes: slices.Sorted(slices.Values(f.Nodes)), Missing: nodeFaults(f.Missing),
		Warnings: f.Warnings, Reads: total.Reads(), Capacities: []Capacity{}, Spreads: []SpreadCost{},
	}
	if v.Reads == 0 {
		return v
	}
	cached := max(1, v.Reads-total[savings.OriginRequests])
	confirmedShare := min(1, float64(total[savings.ConfirmedRequests])/float64(cached)) // assumed for all sizes
	for i, factor := range forecast.Factors {
		c, missed := predicted(&total, &f.Counts, i)
		bill := f.Prices.Bill(&c)
		p := Capacity{
			Factor: factor, DiskBytes: int64(factor * float64(f.DiskBytes)), S3Gets: c[savings.S3Gets],
			HitRatio: math.Round(1e4*(1-float64(missed)/float64(v.Reads))) / 1e4,
		}
		p.ConfirmedRatio = math.Round(1e4*p.HitRatio*confirmedShare) / 1e4
		p.SavedPerMonth, p.SavedAfterNodesPerMonth = f.perMonth(&total, bill)
		v.Capacities = append(v.Capacities, p)
	}
	if f.Zones > 1 {
		v.Spreads = f.spreads(&total)
	}
	return v
}

// perMonth returns what the cluster saves in a month if it has a bill for the time that it has counted.
func (f *Forecasts) perMonth(counted *savings.Counts, bill savings.Bill) (saved, afterNodes float64) {
	hours := float64(counted[savings.NodeSeconds]) / 3600
	if hours == 0 {
		return 0, 0
	}
	scale := advice.HoursPerMonth * float64(len(f.Nodes)) / hours
	return rounded((bill.S3Alone - bill.Paid) * scale), rounded(bill.Saved() * scale)
}

// predicted returns what the ledger would have counted with disks of another size, and how many reads would
// have needed S3. Each additional miss of a chunk costs as much as a miss does today, and at most one request.
func predicted(now *savings.Counts, f *forecast.Counts, factor int) (c savings.Counts, missed uint64) {
	c = *now
	misses, bytes := &f.Misses, &f.Bytes
	c[savings.S3Gets] = shifted(now[savings.S3Gets], misses[factor], misses[forecast.Today])
	c[savings.S3Bytes] = shifted(now[savings.S3Bytes], bytes[factor], bytes[forecast.Today])
	missed = shifted(now[savings.OriginRequests], misses[factor], misses[forecast.Today])
	return c, min(missed, now.Reads())
}

// shifted returns a figure that changes with the misses, from today's to others.
func shifted(figure uint64, misses, today float64) uint64 {
	each := 1.0
	if today > 0 {
		each = min(each, float64(figure)/today)
	}
	return uint64(max(0, math.Round(float64(figure)+(misses-today)*each)))
}
