package yatagarasu

import (
	"slices"

	"rookery/internal/obs/readout"
)

// filter selects series by a label. nil selects all.
type filter func(m readout.Series) bool

// where selects the series whose label has one of the values.
func where(label string, values ...string) filter {
	return func(m readout.Series) bool {
		is, ok := m.Labels[label]
		return ok && slices.Contains(values, is)
	}
}

// sum adds up the series of one of Rookery's metrics by some of its labels. Each bucket or replica has a value.
func sum(name string, only filter, by ...label) func(p *page) samples {
	return func(p *page) samples {
		all := samples{}
		for _, m := range p.own["rookery_origin_healthy"] {
			if labels, ok := labelsOf(m, by); ok && len(by) > 0 {
				all[labels] = 0
			}
		}
		for _, m := range p.own[name] {
			if labels, ok := labelsOf(m, by); ok && (only == nil || only(m)) {
				all[labels] += m.Value
			}
		}
		return all
	}
}

// none is for what Rookery does not do.
func none(*page) samples { return nil }

// one is a metric with a single value.
func one(value func(p *page) float64) func(p *page) samples {
	return func(p *page) samples { return samples{"": value(p)} }
}

// status counts the answers with a status.
func status(code int) func(p *page) samples {
	return one(func(p *page) float64 { return float64(p.counts.statuses[code].Load()) })
}
