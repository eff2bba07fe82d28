package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// printHead prints the head of a Markdown table.
func printHead(w io.Writer, what string, names []string) {
	cells := append([]string{what}, names...)
	cells = append(cells, "ratio", "bar", "")
	for _, name := range names[min(2, len(names)):] {
		cells = append(cells, "/ "+name)
	}
	printCells(w, len(names), cells)
	printCells(w, len(names), lineOf(len(cells)))
}

func lineOf(cells int) []string {
	all := make([]string, cells)
	for i := range all {
		all[i] = "---"
	}
	return all
}

// printResult prints a row: the medians with their ranges, the ratio of the first two columns with its bar, and the ratios
// of the first column to the others.
func printResult(w io.Writer, r *result) {
	cells := []string{r.Title}
	for _, c := range r.Columns {
		cells = append(cells, fmt.Sprintf("%.0f (%.0f–%.0f)", c.Median, c.Low, c.High))
	}
	ratio, bar, verdict := "", "", ""
	if len(r.Columns) > 1 {
		ratio = fmt.Sprintf("%.2f", r.ratio(0, 1))
	}
	if r.Bar > 0 {
		bar, verdict = fmt.Sprintf("%.2f", r.Bar), "met"
	}
	if !r.met() {
		verdict = cmp.Or(r.Fault, "missed")
	}
	cells = append(cells, ratio, bar, verdict+r.Warning)
	for i := 2; i < len(r.Columns); i++ {
		cells = append(cells, fmt.Sprintf("%.2f", r.ratio(0, i)))
	}
	printCells(w, len(r.Columns), cells)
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
	printCells(w, len(cells)-1, cells)
	printCells(w, len(cells)-1, lineOf(len(cells)))
	for _, r := range results {
		cells := []string{r.Title}
		for _, c := range r.Columns {
			cells = append(cells, fmt.Sprintf("%.2f, %.2f, %.2f", c.P50, c.P99, c.P999))
		}
		printCells(w, len(cells)-1, cells)
	}
}

// printCells prints a line of a Markdown table, with padding to align it in a terminal. The first cell is the title, and
// the next ones are wide.
func printCells(w io.Writer, wide int, cells []string) {
	var line strings.Builder
	fmt.Fprintf(&line, "| %-29s |", cells[0])
	for i, cell := range cells[1:] {
		width := 21
		if i >= wide {
			width = 9
		}
		fmt.Fprintf(&line, " %-*s |", width, cell)
	}
	fmt.Fprintln(w, line.String())
}
