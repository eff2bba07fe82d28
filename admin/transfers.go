package admin

import (
	"cmp"
	"slices"

	"rookery/internal/cost/savings"
)

// TransferRow has the bytes of one bucket that have cost money on one way between the nodes and their readers.
type TransferRow struct {
	Bucket string  `json:"bucket"` // as in BucketCauses
	Way    string  `json:"way"`
	Title  string  `json:"title"`
	Bytes  uint64  `json:"bytes"`
	Cost   float64 `json:"cost"`
	Remedy string  `json:"remedy"` // the same for all rows of a way
}

// transferRows returns the transfers of all buckets, the dearest first.
func transferRows(byBucket map[string]*savings.Counts, p *savings.Prices) []TransferRow {
	rows := []TransferRow{}
	for bucket, counts := range byBucket {
		for _, t := range p.Transfers(counts) {
			rows = append(rows, TransferRow{
				Bucket: bucket, Way: t.Name, Title: t.Title, Bytes: t.Bytes, Cost: rounded(t.Cost), Remedy: t.Remedy,
			})
		}
	}
	slices.SortFunc(rows, func(a, b TransferRow) int {
		return cmp.Or(cmp.Compare(b.Cost, a.Cost), cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Way, b.Way))
	})
	return rows
}
