//go:build linux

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
	ratio, bar := "", ""
	if len(r.Columns) > 1 {
		ratio = fmt.Sprintf("%.2f", r.ratio(0, 1))
	}
	if r.Bar > 0 {
		bar = fmt.Sprintf("%.2f", r.Bar)
	}
	cells = append(cells, ratio, bar, r.outcome())
	for i := 2; i < len(r.Columns); i++ {
		cell := fmt.Sprintf("%.2f", r.ratio(0, i))
		if i == 2 && r.ReleaseBar > 0 {
			cell += fmt.Sprintf(" (bar %.2f)", r.ReleaseBar)
		}
		cells = append(cells, cell)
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

// printPerGiB prints rows of large answers as CPU seconds for each GiB, with the first column's as a multiple of the
// second's.
func printPerGiB(w io.Writer, results []*result) {
	if len(results) == 0 {
		return
	}
	table, head := tableOf(w, len(results[0].Columns)), []string{"CPU seconds per GiB"}
	for _, c := range results[0].Columns {
		head = append(head, c.Name)
	}
	table.Head(append(head, "ratio", "at most", "")...)
	for _, r := range results {
		cells, answers := []string{r.Title}, float64(1<<30)/float64(r.AnswerBytes)
		for _, c := range r.Columns {
			cells = append(cells, fmt.Sprintf("%.2f (%.2f–%.2f)", answers/c.Median, answers/c.High, answers/c.Low))
		}
		ratio, bar := "", ""
		if len(r.Columns) > 1 {
			ratio = fmt.Sprintf("%.2f", r.ratio(1, 0))
		}
		if r.Bar > 0 {
			bar = fmt.Sprintf("%.2f", 1/r.Bar)
		}
		table.Row(append(cells, ratio, bar, r.outcome())...)
	}
	fmt.Fprintln(w)
}

// outcome returns the last cell of a row.
func (r *result) outcome() string {
	switch {
	case !r.met():
		return cmp.Or(r.Fault, "missed") + r.Warning
	case r.Bar > 0 || r.ReleaseBar > 0:
		return "met" + r.Warning
	}
	return r.Warning
}
