package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"rookery/internal/cli/terminal"
	"rookery/internal/cost/estimate"
	"rookery/internal/cost/estimate/logs"
)

// estimateTable is a table of the estimate, for the terminal and the page. Its cells have no control characters.
type estimateTable struct {
	Title  string
	Header []string
	Rows   [][]string
	Marked int // the index of the recommended row, or -1
}

func estimateText(r *estimate.Report) string {
	var out strings.Builder
	terminal.Fprintf(&out, "%s\n\n%s\n\n", r.Recommendation.Text, r.Lifetime)
	fmt.Fprintf(&out, "%s%s\n", inputText(&r.Input), demandText(r))
	recommended := &r.Scenarios[r.Recommendation.Scenario]
	for _, t := range []estimateTable{wayTable(r), scenarioTable(r), monthTable(recommended), prefixTable(r)} {
		fmt.Fprintf(&out, "\n%s\n\n", t.Title)
		table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, strings.ToUpper(strings.Join(t.Header, "\t")))
		for i, row := range t.Rows {
			if i == t.Marked {
				row[len(row)-1] += "  <- best"
			}
			fmt.Fprintln(table, strings.Join(row, "\t"))
		}
		_ = table.Flush() // a strings.Builder returns no errors
	}
	return out.String() + listText("Prices and assumptions", r.Assumptions) + listText("Notes", r.Caveats) +
		problemsText(&r.Input)
}

var formatNames = map[logs.Format]string{
	logs.S3: "S3", logs.CloudTrail: "S3 in CloudTrail", logs.CloudFront: "CloudFront", logs.Rookery: "Rookery",
}

func inputText(in *logs.Summary) string {
	var parts []string
	for format, n := range in.Requests {
		parts = append(parts, countOf(n, "request")+" to "+formatNames[format])
	}
	slices.Sort(parts)
	if in.OtherLines > 0 {
		parts = append(parts, fmt.Sprintf("%d without a request", in.OtherLines))
	}
	parts = append(parts, fmt.Sprintf("%d unreadable", in.Unreadable))
	return fmt.Sprintf("Read %s in %s: %s.\n",
		countOf(in.Lines, "line"), countOf(in.Files, "file"), strings.Join(parts, ", "))
}

func countOf(n int64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

func demandText(r *estimate.Report) string {
	const at = "2006-01-02 15:04 MST"
	total := &r.Scenarios[0].Total
	return fmt.Sprintf("From %s to %s, clients read %s. All that they read fits into about %s.",
		r.From.Format(at), r.To.Format(at), size(int64(total.SentBytes)), size(r.WorkingSet))
}

func problemsText(in *logs.Summary) string {
	if in.Unreadable == 0 {
		return ""
	}
	var out strings.Builder
	out.WriteString("\nUnreadable lines, with the first of each kind\n\n")
	for _, p := range in.Problems {
		terminal.Fprintf(&out, "%s:%d: %s (%s)\n    %s\n", p.File, p.Line, p.Cause, countOf(p.Lines, "line"), p.Text)
	}
	return out.String()
}

func layoutText(l estimate.Layout) string {
	if l.Zones == 1 {
		return countOf(int64(l.Nodes), "node")
	}
	return fmt.Sprintf("%d nodes in %d zones, spread: %s", l.Nodes, l.Zones, l.Spread)
}

func scenarioText(s *estimate.Scenario) string {
	return layoutText(s.Layout) + ", " + size(s.DiskBytes) + " of disk per node"
}

func hitsText(f *estimate.Figures) string {
	if f.Reads == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f %%", 100*f.HitRatio)
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

func peakText(s *estimate.Scenario) string {
	text := fmt.Sprintf("%.0f/s, %.2f Gbit/s", s.NodePeak.Requests, s.NodePeak.Gbit)
	if s.Overloaded {
		text += " (too much)"
	}
	return text
}

func wayTable(r *estimate.Report) estimateTable {
	t := estimateTable{
		Title: "An average month for each way into nodes in AWS, with " +
			scenarioText(&r.Scenarios[r.Recommendation.Scenario]),
		Header: []string{"Readers come", "Price of a GB", "Cost of the way", "Saved", "Pays"}, Marked: -1,
	}
	for _, w := range r.Ways {
		pays := "no"
		if w.Pays {
			pays = "yes"
		}
		price := fmt.Sprintf("%.4f", w.PricePerGB)
		t.Rows = append(t.Rows, []string{w.Text, price, money(w.Cost), money(w.Saved), pays})
	}
	return t
}

func scenarioTable(r *estimate.Report) estimateTable {
	alone := &r.Scenarios[0].PerMonth
	t := estimateTable{
		Title: fmt.Sprintf("An average month of %d hours, in %s", estimate.HoursPerMonth, terminal.Escape(r.Currency)),
		Header: []string{
			"Nodes", "Zones", "Spread", "Disk", "Node's peak", "Hits", "S3 requests",
			"From S3", "Between zones", "Paid", "Node cost", "Saved",
		},
		Rows: [][]string{{
			"S3 alone", "-", "-", "-", "-", "-", decimal(alone.Requests),
			size(int64(alone.SentBytes)), "-", money(alone.S3Alone), "-", "-",
		}},
		Marked: -1,
	}
	if r.Recommendation.Pays {
		t.Marked = 1 + r.Recommendation.Scenario
	}
	for i := range r.Scenarios {
		s, f := &r.Scenarios[i], &r.Scenarios[i].PerMonth
		t.Rows = append(t.Rows, []string{
			strconv.Itoa(s.Nodes), strconv.Itoa(s.Zones), s.Spread,
			size(s.DiskBytes), peakText(s), hitsText(f), decimal(f.S3Requests),
			size(int64(f.S3Bytes)), size(int64(f.ZoneBytes)), money(f.Paid), money(f.NodeCost), money(f.Saved),
		})
	}
	return t
}

var figureHeader = []string{"Requests", "Hits", "Sent", "S3 requests", "From S3", "S3 alone", "Paid"}

func figureCells(f *estimate.Figures) []string {
	return []string{
		decimal(f.Requests), hitsText(f), size(int64(f.SentBytes)), decimal(f.S3Requests),
		size(int64(f.S3Bytes)), money(f.S3Alone), money(f.Paid),
	}
}

func monthTable(s *estimate.Scenario) estimateTable {
	t := estimateTable{
		Title:  "The months of the logs, with " + scenarioText(s),
		Header: slices.Concat([]string{"Month", "Hours"}, figureHeader, []string{"Node cost", "Saved"}), Marked: -1,
	}
	for _, m := range s.Months {
		t.Rows = append(t.Rows, slices.Concat([]string{m.Month, fmt.Sprintf("%.1f", m.Hours)},
			figureCells(&m.Figures), []string{money(m.NodeCost), money(m.Saved)}))
	}
	return t
}

func prefixText(p *estimate.Prefix) string {
	if p.Rest {
		return "(other prefixes)"
	}
	return terminal.Escape(p.Bucket + "/" + p.Prefix)
}

func prefixTable(r *estimate.Report) estimateTable {
	t := estimateTable{
		Title:  "The prefixes that cost most in an average month, with the same nodes but without their cost",
		Header: slices.Concat([]string{"Prefix"}, figureHeader, []string{"Saved"}), Marked: -1,
	}
	for _, p := range r.Prefixes {
		t.Rows = append(t.Rows,
			slices.Concat([]string{prefixText(&p)}, figureCells(&p.Figures), []string{money(p.Saved)}))
	}
	return t
}
