package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"

	"rookery/admin"
	"rookery/internal/cli/terminal"
)

// runWhy prints what the cluster pays for, and advice.
func (c *savingsCmd) runWhy(ctx context.Context, p *process, period url.Values) error {
	node := c.client()
	defer node.close()
	var answer admin.Why
	if err := node.get(ctx, "/admin/savings/why?"+period.Encode(), &answer); err != nil {
		return err
	}
	if c.JSON {
		return printJSON(p.stdout, answer)
	}
	_, err := io.WriteString(p.stdout, whyText(&answer))
	return err
}

func whyText(v *admin.Why) string {
	var out strings.Builder
	out.WriteString(periodText(v.From, v.To, len(v.Nodes), v.Currency))
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "BUCKET\tCAUSE\tS3 REQUESTS\tFROM S3\tPAID")
	var total admin.CauseRow
	for _, b := range v.Buckets {
		for _, row := range b.Causes {
			causeLine(table, cmp.Or(quoted(b.Bucket), "(other buckets)"), row)
			total.Requests, total.Bytes = total.Requests+row.Requests, total.Bytes+row.Bytes
			total.Cost += row.Cost
		}
	}
	for _, row := range v.Transfers {
		fmt.Fprintf(table, "%s\t%s %s\t-\t-\t%s\n", cmp.Or(quoted(row.Bucket), "(other buckets)"),
			size(int64(row.Bytes)), quoted(row.Title), money(row.Cost))
		total.Cost += row.Cost
	}
	causeLine(table, "total", total)
	_ = table.Flush() // a strings.Builder returns no errors
	for _, note := range v.Notes() {
		terminal.Fprintf(&out, "\n%s\n", note)
	}
	var sentences []string
	for _, piece := range v.Advice {
		sentences = append(sentences, piece.Text+"\n  What it gives up: "+piece.GivesUp)
	}
	if sentences = append(sentences, v.TooFew...); len(sentences) == 0 {
		sentences = []string{"None. By these counts, no setting would save a twentieth of what a bucket costs at S3."}
	}
	return out.String() + listText("Advice", sentences) + transfersText(v.Transfers)
}

// transfersText returns the remedy for each way of the transfers.
func transfersText(rows []admin.TransferRow) string {
	var remedies []string
	for _, row := range rows {
		if !slices.Contains(remedies, row.Remedy) {
			remedies = append(remedies, row.Remedy)
		}
	}
	if len(remedies) == 0 {
		return ""
	}
	return listText("Advice for transfers", remedies)
}

func causeLine(w io.Writer, bucket string, row admin.CauseRow) {
	paid := money(row.Cost)
	if row.Cause == "write" {
		paid = "as without a cache"
	}
	fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", bucket, quoted(row.Title), row.Requests, size(int64(row.Bytes)), paid)
}

// causesText returns the sentences below the table of the savings: the confirmed reads, and the largest cause.
func causesText(total *admin.SavingsRow) string {
	var out strings.Builder
	if total.Confirmed > 0 {
		fmt.Fprintf(&out, "\n%d reads of cached objects were revalidated at S3 (%.1f %%). "+
			"They waited for a request, so HITS leaves them out.\n",
			total.Confirmed, 100*float64(total.Confirmed)/float64(total.Requests.Objects()))
	}
	if n := expiredRequests(total); n > 0 {
		fmt.Fprintf(&out, "\nExpired objects that were unchanged cost %d requests. "+
			"HITS includes stale reads, which start such a request but do not wait for it.\n", n)
	}
	if all := total.Causes; all != nil && len(*all) > 0 && (*all)[0].Cause != admin.UnknownCause {
		largest := (*all)[0]
		terminal.Fprintf(&out, "\nThe largest cause of requests to S3 is %q: %d requests, which cost %s. "+
			"rookery savings --why has all causes, and advice.\n", largest.Title, largest.Requests, money(largest.Cost))
	}
	return out.String()
}

// expiredRequests returns how many requests have found an object unchanged after its TTL.
func expiredRequests(total *admin.SavingsRow) (n uint64) {
	if total.Causes == nil {
		return 0
	}
	for _, row := range *total.Causes {
		if row.Cause == "expired" || row.Cause == "max_age" {
			n += row.Requests
		}
	}
	return n
}
