//go:build linux

package speed

import (
	"fmt"
	"io"

	"rookery/bench/harness"
)

// cost is the result of a row that measures something other than requests per CPU second. Lower is better.
type cost struct {
	Figure  float64
	Bar     float64 // the highest figure allowed
	Details string
	Fault   string `json:",omitempty"` // why the row fails whatever its figure is
}

func (c *cost) met() bool { return c.Fault == "" && c.Figure <= c.Bar }

func costTable(w io.Writer) harness.Table { return harness.Table{Out: w, Widths: []int{46, 8, 7, 6}} }

func printCostHead(w io.Writer, what string) { costTable(w).Head(what, "measured", "at most", "", "") }

// printCosts prints a table, unless it has no rows.
func printCosts(w io.Writer, what string, all ...*result) {
	if len(all) == 0 {
		return
	}
	printCostHead(w, what)
	for _, r := range all {
		printCost(w, r)
	}
	fmt.Fprintln(w)
}

func printCost(w io.Writer, r *result) {
	c := r.Cost
	details := c.Details
	if c.Fault != "" {
		details = c.Fault + "; " + details
	}
	figure, bar := fmt.Sprintf("%.2f", c.Figure), fmt.Sprintf("%.2f", c.Bar)
	costTable(w).Row(r.Title, figure, bar, harness.Outcome(c.met()), details)
}
