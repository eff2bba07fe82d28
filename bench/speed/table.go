package speed

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"rookery/bench/harness"
)

// printHead prints the head of a Markdown table.
func printHead(w io.Writer, what string, names []string) {
	cells := append([]string{what}, names...)
	cells = append(cells, "ratio", "bar", "")
	for _, name := range names[min(2, len(names)):] {
		cells = append(cells, "/ "+name)
	}
	tableOf(w, len(names)).Head(cells...)
}

// printResult prints a row: the medians with their ranges, the ratio of the first two columns with its bar, and
// the ratios of the first column to the others.
func printResult(w io.Writer, r *result) {
	cells := []string{r.Title}
	for _, c := range r.Columns {
		cells = append(cells, fmt.Sprintf("%.0f (%.0f–%.0f)", c.Median, c.Low, c.High))
	}
	ratio, bar, outcome := "", "", ""
	if len(r.Columns) > 1 {
		ratio = fmt.Sprintf("%.2f", r.ratio(0, 1))
	}
	if r.Bar > 0 {
		bar, outcome = fmt.Sprintf("%.2f", r.Bar), "met"
	}
	if !r.met() {
		outcome = cmp.Or(r.Fault, "missed")
	}
	cells = append(cells, ratio, bar, outcome+r.Warning)
	for i := 2; i < len(r.Columns); i++ {
		cells = append(cells, fmt.Sprintf("%.2f", r.ratio(0, i)))
	}
	tableOf(w, len(r.Columns)).Row(cells...)
}

// printLatencies prints the latencies of all rounds of each row.
func printLatencies(w io.Writer, results []*result) {
	if len(results) == 0 {
		return
	}
	cells := []string{"ms: p50, p99, p99.9"}
	for _, c := range results[0].Columns {
		cells = append(cells, c.Name)
	}
	tableOf(w, len(cells)-1).Head(cells...)
	for _, r := range results {
		cells := []string{r.Title}
		for _, c := range r.Columns {
			cells = append(cells, fmt.Sprintf("%.2f, %.2f, %.2f", c.P50, c.P99, c.P999))
		}
		tableOf(w, len(cells)-1).Row(cells...)
	}
}

// tableOf returns a table whose first column has titles. It is followed by a number of wide columns, and then by
// narrow ones, of which there are at most three more.
func tableOf(w io.Writer, wide int) harness.Table {
	widths := slices.Concat([]int{29}, slices.Repeat([]int{21}, wide), slices.Repeat([]int{9}, wide+3))
	return harness.Table{Out: w, Widths: widths}
}
