package admin

import (
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
)

// SpreadCost is a prediction for a setting of cluster.spread. Each zone's own copies take their part of the disks.
type SpreadCost struct {
	Spread        string  `json:"spread"`
	Today         bool    `json:"today"` // the setting of the node that answers
	S3Gets        uint64  `json:"s3_gets"`
	ZoneBytes     uint64  `json:"zone_bytes"` // between zones
	SavedPerMonth float64 `json:"saved_per_month"`
	// SavedAfterNodesPerMonth is SavedPerMonth minus the price of the nodes. It may be negative.
	SavedAfterNodesPerMonth float64 `json:"saved_after_nodes_per_month"`
}

// spreads lists the settings of cluster.spread, and for which objects zones have owners of their own.
var spreads = []struct {
	name  string
	apart forecast.Spread
}{
	{"cluster", forecast.Spread{}},
	{"zone", forecast.Spread{SmallApart: true, LargeApart: true}},
	{"auto", forecast.Spread{LargeApart: true}},
}

// spreads predicts what each setting would have cost.
func (f *Forecasts) spreads(counted *savings.Counts) (all []SpreadCost) {
	var today forecast.Spread
	for _, s := range spreads {
		if s.name == f.Spread {
			today = s.apart
		}
	}
	now := f.Counts.Predict(f.Zones, today, today)
	for _, s := range spreads {
		c, then := *counted, f.Counts.Predict(f.Zones, today, s.apart)
		if s.name != f.Spread {
			c[savings.S3Gets] = shifted(counted[savings.S3Gets], then.Misses, now.Misses)
			c[savings.S3Bytes] = shifted(counted[savings.S3Bytes], then.Bytes, now.Bytes)
			c[savings.ZoneBytes] = uint64(then.Between)
		}
		saved, afterNodes := f.perMonth(counted, f.Prices.Bill(&c))
		all = append(all, SpreadCost{
			Spread: s.name, Today: s.name == f.Spread, S3Gets: c[savings.S3Gets], ZoneBytes: c[savings.ZoneBytes],
			SavedPerMonth: saved, SavedAfterNodesPerMonth: afterNodes,
		})
	}
	return all
}
