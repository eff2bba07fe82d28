package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"rookery/admin"
	"rookery/internal/cli/terminal"
)

// runWhatIf prints what the cluster would save with disks of other sizes, and with other owners of its zones.
func (c *savingsCmd) runWhatIf(ctx context.Context, p *process) error {
	if c.From != "" || c.To != "" {
		return errors.New("--what-if always uses the last seven days: leave out --from and --to")
	}
	node := c.client()
	defer node.close()
	var body json.RawMessage // printed as the node has sent it
	if err := node.get(ctx, "/admin/savings/what-if", &body); err != nil {
		return err
	}
	if c.JSON {
		return printJSON(p.stdout, body)
	}
	var answer admin.WhatIf
	if err := json.Unmarshal(body, &answer); err != nil {
		return fmt.Errorf("read the node's prediction: %w", err)
	}
	_, err := io.WriteString(p.stdout, whatIfText(&answer))
	return err
}

func whatIfText(v *admin.WhatIf) string {
	var out strings.Builder
	fmt.Fprintf(&out, "predicted from %d reads since %s, %d nodes, in %s\n\n",
		v.Reads, v.From.Format("2006-01-02 15:04 MST"), len(v.Nodes), quoted(v.Currency))
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	titles, cells := savedColumns(v)
	fmt.Fprintln(table, "DISKS\tSIZE\tHITS\tS3 GETS\t"+titles)
	for _, c := range v.Capacities {
		fmt.Fprintf(table, "x %g\t%s\t%.1f %%\t%d\t%s\n",
			c.Factor, size(c.DiskBytes), 100*(c.HitRatio-c.ConfirmedRatio), c.S3Gets,
			cells(c.SavedPerMonth, c.SavedAfterNodesPerMonth))
	}
	_ = table.Flush() // a strings.Builder returns no errors
	if len(v.Spreads) > 0 {
		fmt.Fprintln(table, "\nCLUSTER.SPREAD\tS3 GETS\tBETWEEN ZONES\t"+titles)
		for _, s := range v.Spreads {
			name := s.Spread
			if s.Today {
				name += " (today)"
			}
			fmt.Fprintf(table, "%s\t%d\t%s\t%s\n", name, s.S3Gets, size(int64(s.ZoneBytes)),
				cells(s.SavedPerMonth, s.SavedAfterNodesPerMonth))
		}
		_ = table.Flush()
	}
	for _, warning := range v.Warnings {
		terminal.Fprintf(&out, "\n%s\n", warning)
	}
	for _, m := range v.Missing {
		terminal.Fprintf(&out, "\nThe figures of %s are missing: %s\n", m.Node, m.Reason)
	}
	return out.String()
}

// savedColumns returns the titles and the format of the columns with savings. The saving after nodes is left out if
// nodes have no price.
func savedColumns(v *admin.WhatIf) (titles string, cells func(saved, afterNodes float64) string) {
	hasNodePrice := slices.ContainsFunc(v.Capacities, func(c admin.Capacity) bool {
		return c.SavedAfterNodesPerMonth != c.SavedPerMonth
	})
	if !hasNodePrice {
		return "SAVED PER MONTH", func(saved, _ float64) string { return money(saved) }
	}
	return "SAVED PER MONTH\tAFTER NODES", func(saved, afterNodes float64) string {
		return money(saved) + "\t" + money(afterNodes)
	}
}
