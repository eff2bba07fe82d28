package yatagarasu

import (
	"fmt"
	"math"
	"slices"
	"time"

	"rookery/internal/obs/readout"
)

// levels are the quantiles that Yatagarasu had.
var levels = []float64{0.5, 0.9, 0.95, 0.99}

// addQuantiles adds the estimated quantiles of a histogram, unless it is empty.
func (s samples) addQuantiles(labels string, h *readout.Histogram) {
	if bounds, counts := h.Counts(); counts != nil {
		for _, q := range levels {
			s[withQuantile(labels, q)] = quantile(q, bounds, counts)
		}
	}
}

func withQuantile(labels string, q float64) string {
	if labels != "" {
		labels += ","
	}
	return fmt.Sprintf(`%squantile="%g"`, labels, q)
}

// quantile interpolates within the bucket that has the quantile, as histogram_quantile of Prometheus does. counts has
// one element more than bounds; a quantile in that last bucket is the last bound.
func quantile(q float64, bounds []float64, counts []uint64) float64 {
	var total uint64
	for _, n := range counts {
		total += n
	}
	if total == 0 {
		return math.NaN()
	}
	rank, before, from := q*float64(total), 0.0, 0.0
	for i, bound := range bounds {
		below := before + float64(counts[i])
		if below >= rank && below > 0 {
			return from + (bound-from)*(rank-before)/(below-before)
		}
		before, from = below, bound
	}
	return from
}

// prewarmTimes returns the quantiles of the durations of the tasks that the node remembers.
func prewarmTimes(p *page) samples {
	var took []time.Duration
	for _, task := range p.Prewarm.All() {
		if task.Ended != nil {
			took = append(took, task.Ended.Sub(task.Created))
		}
	}
	slices.Sort(took)
	all := samples{}
	for _, q := range levels {
		if len(took) > 0 {
			all[withQuantile("", q)] = took[int(q*float64(len(took)-1))].Seconds()
		}
	}
	return all
}
