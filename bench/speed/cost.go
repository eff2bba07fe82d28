package main

import (
	"fmt"
	"io"
)

// cost is the result of a row that measures something other than requests per CPU second. Lower is better.
type cost struct {
	Figure  float64
	Bar     float64 // the highest figure allowed
	Details string
	Fault   string `json:",omitempty"` // why the row fails whatever its figure is
}

func (c *cost) met() bool { return c.Fault == "" && c.Figure <= c.Bar }

const costForm = "| %-46s | %-8s | %-7s | %-6s | %s |\n"

func printCostHead(w io.Writer, what string) {
	fmt.Fprintf(w, costForm, what, "measured", "at most", "", "")
	fmt.Fprintf(w, costForm, "---", "---", "---", "---", "---")
}

func printCost(w io.Writer, r *result) {
	c, verdict := r.Cost, "met"
	if !c.met() {
		verdict = "missed"
	}
	details := c.Details
	if c.Fault != "" {
		details = c.Fault + "; " + details
	}
	fmt.Fprintf(w, costForm, r.Title, fmt.Sprintf("%.2f", c.Figure), fmt.Sprintf("%.2f", c.Bar), verdict, details)
}
