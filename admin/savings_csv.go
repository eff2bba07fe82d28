package admin

import (
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/cost/savings"
)

// Notes returns what a reader of the figures must know: the warnings, whether they are synthetic, and whose counts are
// missing.
func (v *Savings) Notes() []string {
	notes := slices.Clone(v.Warnings)
	if v.Synthetic {
		notes = append(notes, "These figures are synthetic: rookery demo --month made them up.")
	}
	for _, m := range v.Missing {
		notes = append(notes, "The counts of "+m.Node+" are missing: "+m.Reason)
	}
	return notes
}

// WriteCSV writes the rows, and the total with the notes as the last one. The rows add up to the total.
func (v *Savings) WriteCSV(w io.Writer) error {
	out := csv.NewWriter(w)
	notes := v.Notes()
	write := func(cells []string, _ ...string) error { return out.Write(cells) }
	if v.By == string(savings.ByClient) { // only this table has the columns for clients
		notes = append(notes, howApportioned)
		write = func(cells []string, client ...string) error { return out.Write(append(cells, client...)) }
	}
	err := write([]string{
		"time", "bucket", "prefix", "rest", "requests_hot", "requests_disk",
		"requests_peer", "requests_origin", "requests_lists", "requests_other",
		"bytes_hot", "bytes_disk", "bytes_peer", "bytes_origin", "bytes_lists",
		"bytes_other", "s3_gets", "s3_heads", "s3_lists", "s3_errors", "s3_bytes",
		"zone_bytes", "node_hours", "s3_alone", "paid", "saved",
		"nodes", "saved_after_nodes", "currency", "not_found", "notes", "requests_redis", "bytes_redis",
		"requests_confirmed",
	}, "kind", "client", "issuer")
	for _, row := range v.Rows {
		at := ""
		if row.Time != nil {
			at = row.Time.Format(time.RFC3339)
		}
		err = errors.Join(err,
			write(row.cells(at, v.Currency, ""), row.Kind, cellText(row.Client), cellText(row.Issuer)))
	}
	if row, ok := v.nodesRow(); ok {
		err = errors.Join(err, write(row.cells("nodes", v.Currency, "")))
	}
	err = errors.Join(err, write(v.Total.cells("total", v.Currency, strings.Join(notes, " ")), "", "", ""))
	out.Flush()
	return errors.Join(err, out.Error())
}

// nodesRow returns the hours and the cost of the nodes, if they are in the total but belong to none of the rows.
func (v *Savings) nodesRow() (row SavingsRow, ok bool) {
	byName := v.By == string(savings.ByBucket) || v.By == string(savings.ByPrefix)
	cost := v.Total.Cost.Nodes
	row = SavingsRow{NodeHours: v.Total.NodeHours, Cost: Cost{Nodes: cost, SavedAfterNodes: 0 - cost}} // never -0
	return row, byName && row.NodeHours > 0
}

func (r *SavingsRow) cells(at, currency, notes string) []string {
	cells := []string{at, cellText(r.Bucket), cellText(r.Prefix), strconv.FormatBool(r.Rest)}
	for _, s := range []BySource{r.Requests, r.Bytes} {
		cells = append(cells, digits(s.Hot), digits(s.Disk), digits(s.Peer),
			digits(s.Origin), digits(s.Lists), digits(s.Other))
	}
	cells = append(cells, digits(r.S3.Gets), digits(r.S3.Heads), digits(r.S3.Lists),
		digits(r.S3.Errors), digits(r.S3.Bytes), digits(r.ZoneBytes))
	for _, x := range []float64{
		r.NodeHours, r.Cost.S3Alone, r.Cost.Paid,
		r.Cost.Saved, r.Cost.Nodes, r.Cost.SavedAfterNodes,
	} {
		cells = append(cells, strconv.FormatFloat(x, 'f', -1, 64))
	}
	cells = append(cells, cellText(currency), digits(r.NotFound), cellText(notes))
	return append(cells, digits(r.Requests.Redis), digits(r.Bytes.Redis), digits(r.Confirmed))
}

func digits(n uint64) string { return strconv.FormatUint(n, 10) }

// cellText keeps spreadsheets from taking a text for a formula: they show a text after an
// apostrophe as it is.
func cellText(s string) string {
	if s != "" && strings.ContainsRune("=+-@\t\r", rune(s[0])) {
		return "'" + s
	}
	return s
}
