package harness

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Table prints a Markdown table line by line, so that each result appears as soon as it is measured.
type Table struct {
	Out    io.Writer
	Widths []int // of the first columns, to align them in a terminal
}

// Head prints the titles of the columns, and the line below them.
func (t Table) Head(titles ...string) {
	t.Row(titles...)
	t.Row(slices.Repeat([]string{"---"}, len(titles))...)
}

// Row prints one line.
func (t Table) Row(cells ...string) {
	var line strings.Builder
	for i, cell := range cells {
		width := 0
		if i < len(t.Widths) {
			width = t.Widths[i]
		}
		fmt.Fprintf(&line, "| %-*s ", width, cell)
	}
	fmt.Fprintln(t.Out, line.String()+"|")
}

// Outcome returns the word that a table shows beside a bar.
func Outcome(met bool) string {
	if met {
		return "met"
	}
	return "missed"
}
