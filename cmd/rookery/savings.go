package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"rookery/admin"
	"rookery/internal/cli/terminal"
	"rookery/internal/cost/savings"
)

type savingsCmd struct {
	nodeFlags
	From string `help:"Where to begin: a date such as 2026-12-01, a time such as 2026-12-01T08:00:00Z, or a duration before now such as 7d. The default is thirty days before the end, or one day with --by hour." placeholder:"TIME"`
	To   string `help:"Where to end; a date is included. Now if not given." placeholder:"TIME"`
	By   string `help:"How to group the savings: ${enum}." enum:"bucket,prefix,client,day,hour" default:"bucket"`

	CSV    bool `name:"csv" help:"Print CSV with all counts, for a spreadsheet."`
	Why    bool `help:"Instead of the savings, show why each bucket's requests went to S3, and which settings would avoid them."`
	WhatIf bool `help:"Instead of the savings, show a forecast for smaller and larger disks, and for other settings of cluster.spread."`
}

// Help returns the last part of the --help text.
func (savingsCmd) Help() string {
	return "The prices are those of the configuration (prices).\n\nExamples:\n\n" +
		"\trookery savings --by prefix --from 2026-12-01\n\trookery savings --by client\n" +
		"\trookery savings --by day --from 7d --csv > week.csv\n\trookery savings --why\n\trookery savings --what-if\n"
}

// Validate refuses flags that exclude each other, as a usage error.
func (c *savingsCmd) Validate() error {
	if c.CSV && (c.JSON || c.WhatIf) {
		return errors.New("--csv cannot be used with --json or --what-if")
	}
	if c.Why && (c.CSV || c.WhatIf || c.By != "bucket") {
		return errors.New("--why cannot be used with --csv, --what-if or --by")
	}
	return nil
}

// Run prints what the cluster has saved.
func (c *savingsCmd) Run(ctx context.Context, p *process) error {
	if c.WhatIf {
		return c.runWhatIf(ctx, p)
	}
	query := url.Values{}
	for name, value := range map[string]string{"from": c.From, "to": c.To} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if c.Why {
		return c.runWhy(ctx, p, query)
	}
	query.Set("by", c.By)
	node := c.client()
	defer node.close()
	var answer admin.Savings
	if err := node.get(ctx, "/admin/savings?"+query.Encode(), &answer); err != nil {
		return err
	}
	if c.JSON {
		return printJSON(p.stdout, answer)
	}
	if c.CSV {
		return printCSV(p, &answer)
	}
	_, err := io.WriteString(p.stdout, savingsText(&answer))
	return err
}

// printCSV prints the answer as CSV, and repeats its notes where a user who redirects it sees them.
func printCSV(p *process, s *admin.Savings) error {
	var out strings.Builder
	if err := s.WriteCSV(&out); err != nil {
		return err
	}
	for _, note := range s.Notes() {
		terminal.Fprintf(p.stderr, "%s\n", note)
	}
	text := out.String()
	if terminal.Is(p.stdout) {
		text = terminal.EscapeLines(text)
	}
	_, err := io.WriteString(p.stdout, text)
	return err
}

// savingsText formats the answer as a table with a total.
func savingsText(s *admin.Savings) string {
	var out strings.Builder
	out.WriteString(periodText(s.From, s.To, len(s.Nodes), s.Currency))
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	columns, line := "READS\tHITS\tSENT\tS3 REQUESTS\tFROM S3", savingsLine
	if s.By == "client" {
		columns, line = "REQUESTS\tMISSES\tSENT\tS3 REQUESTS", clientLine
	}
	fmt.Fprintf(table, "%s\t%s\tS3 ALONE\tPAID\tSAVED\n", strings.ToUpper(s.By), columns)
	for i := range s.Rows {
		line(table, savingsName(&s.Rows[i], s.By), &s.Rows[i])
	}
	line(table, "total", &s.Total)
	_ = table.Flush() // a strings.Builder returns no errors
	if s.Total.Cost.Nodes != 0 {
		fmt.Fprintf(&out, "\n%.1f node hours cost %s. After that the cluster has saved %s.\n",
			s.Total.NodeHours, money(s.Total.Cost.Nodes), money(s.Total.Cost.SavedAfterNodes))
	}
	out.WriteString(causesText(&s.Total))
	for _, note := range s.Notes() {
		terminal.Fprintf(&out, "\n%s\n", note)
	}
	return out.String() + listText("Prices and assumptions", s.Assumptions)
}

// periodText returns the line above a table of the ledger.
func periodText(from, to time.Time, nodes int, currency string) string {
	const at = "2006-01-02 15:04 MST"
	return fmt.Sprintf("from %s to %s, %d nodes, in %s\n\n", from.Format(at), to.Format(at), nodes, quoted(currency))
}

// listText returns sentences as a list with a title, or "" if there are none.
func listText(title string, sentences []string) string {
	if len(sentences) == 0 {
		return ""
	}
	return fmt.Sprintf("\n%s\n\n- %s\n", title, terminal.EscapeLines(strings.Join(sentences, "\n- ")))
}

func savingsLine(w io.Writer, name string, r *admin.SavingsRow) {
	reads, hits := r.Requests.Objects(), "-"
	if reads > 0 {
		hits = fmt.Sprintf("%.1f %%", 100*float64(reads-min(r.Requests.Origin+r.Confirmed, reads))/float64(reads))
	}
	fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%d\t%s\t%s\t%s\t%s\n", name, reads, hits, size(int64(r.Bytes.Objects())),
		r.S3.Gets+r.S3.Heads+r.S3.Lists, size(int64(r.S3.Bytes)),
		money(r.Cost.S3Alone), money(r.Cost.Paid), money(r.Cost.Saved))
}

func clientLine(w io.Writer, name string, r *admin.SavingsRow) {
	all := func(s *admin.BySource) uint64 { return s.Objects() + s.Lists + s.Other }
	fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%d\t%s\t%s\t%s\n", name, all(&r.Requests), r.Requests.Origin+r.Confirmed,
		size(int64(all(&r.Bytes))), r.S3.Gets+r.S3.Heads+r.S3.Lists,
		money(r.Cost.S3Alone), money(r.Cost.Paid), money(r.Cost.Saved))
}

// savingsName returns the first cell of a line.
func savingsName(r *admin.SavingsRow, by string) string {
	switch {
	case r.Issuer != "":
		return quoted(r.Client) + " (" + quoted(r.Issuer) + ")"
	case by == "client":
		return cmp.Or(quoted(r.Client), "("+r.Kind+")")
	case r.Time != nil && by == "hour":
		return r.Time.Format("2006-01-02 15:04")
	case r.Time != nil:
		return r.Time.Format("2006-01-02")
	case r.Bucket == "":
		return "(other buckets)"
	case r.Rest && by == "prefix":
		return quoted(r.Bucket) + " (other prefixes)"
	case by == "prefix":
		return quoted(r.Bucket) + "/" + quoted(r.Prefix)
	}
	return quoted(r.Bucket)
}

// quoted returns a text that cannot change the table or the terminal: one with control characters
// is quoted.
func quoted(s string) string {
	if q := strconv.Quote(s); q != `"`+s+`"` {
		return q
	}
	return s
}

func money(x float64) string { return savings.Money(x) }
