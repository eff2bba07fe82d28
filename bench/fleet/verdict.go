package fleet

import (
	"fmt"

	"rookery/bench/harness"
	"rookery/bench/rounds"
)

// barNodes is the size of the cluster to which the bars apply.
const barNodes = 48

// bar is an upper limit for a figure. The zero value means that there is none.
type bar struct {
	most      float64
	relative  bool    // most limits the ratio to the release, and not the figure itself
	tolerance float64 // the share of most by which a result may exceed it
}

func (b bar) String() string {
	if b.relative {
		return fmt.Sprint("ratio ", b.most)
	}
	return fmt.Sprint(b.most)
}

// result has the measurements of both builds with one number of nodes.
type result struct {
	size             int
	current, release figures
}

// ratio returns the median of the rounds' ratios of this build to the release.
func (m result) ratio(f figure) float64 {
	ratios := make([]float64, len(m.current[f]))
	for i, value := range m.current[f] {
		ratios[i] = value / m.release[f][i]
	}
	return rounds.Median(ratios)
}

func (m result) hasBar(r row) bool { return m.size == barNodes && r.bar != bar{} }

// limited returns the value that a row's bar limits.
func (m result) limited(r row) float64 {
	if r.bar.relative {
		return m.ratio(r.figure)
	}
	return rounds.Median(m.current[r.figure])
}

// met reports whether a row meets its bar or has none.
func (m result) met(r row) bool {
	return !m.hasBar(r) || m.limited(r) <= r.bar.most*(1+r.bar.tolerance)
}

// outcome returns the last cell of a row; "" without a bar.
func (m result) outcome(r row) string {
	switch {
	case !m.hasBar(r):
		return ""
	case m.met(r) && m.limited(r) > r.bar.most:
		return fmt.Sprintf("within %.0f %%", 100*r.bar.tolerance)
	}
	return harness.Outcome(m.met(r))
}
