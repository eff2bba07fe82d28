package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rookery/internal/cost/savings"
)

// clientsTimeout limits the wait for the ledgers of clients, so that a node that hangs does not delay a report twice.
const clientsTimeout = 3 * time.Second

const howApportioned = "A request to S3 and all its bytes are charged to the client whose read has started it. " +
	"What has no such client is apportioned by the clients' misses and bytes."

func (h *handler) savingsByClient(ctx context.Context, q savings.Query, now time.Time) (*Savings, error) {
	buckets, err := h.Savings(ctx, savings.Query{From: q.From, To: q.To, By: savings.ByBucket})
	var clients Ledgers
	if err == nil && h.Clients != nil {
		limited, cancel := context.WithTimeout(ctx, clientsTimeout)
		defer cancel()
		clients, err = h.Clients(limited, savings.Query{From: q.From, To: q.To, By: savings.ByPrefix})
	}
	if err != nil {
		return nil, err
	}
	q.From = q.Start(now)
	v := savingsView(q, &buckets)
	v.Rows = []SavingsRow{}
	for payer, counts := range savings.Apportion(buckets.Sum, clients.Sum, sight(ctx)) {
		row := savingsRow(counts, &buckets.Prices)
		row.Kind, row.Client, row.Issuer = string(payer.Kind), payer.Name, payer.Issuer
		row.Rest = payer.Kind == savings.Others
		v.Rows = append(v.Rows, row)
	}
	slices.SortFunc(v.Rows, func(a, b SavingsRow) int {
		return cmp.Or(cmp.Compare(b.Cost.Paid, a.Cost.Paid), cmp.Compare(b.Requests.Objects(), a.Requests.Objects()),
			cmp.Compare(a.Client, b.Client), cmp.Compare(a.Issuer, b.Issuer), cmp.Compare(a.Kind, b.Kind))
	})
	v.Assumptions = append(v.Assumptions, howApportioned, fmt.Sprintf("The %d busiest pairs of a client and a bucket "+
		"are named. The others, and the clients of buckets that you may not list, share a row.", savings.MaxClients))
	for _, m := range nodeFaults(clients.Missing) {
		if buckets.Missing[m.Node] == "" {
			v.Warnings = append(v.Warnings, "The clients of "+m.Node+" are unknown: "+strings.TrimSpace(m.Reason))
		}
	}
	return v, nil
}
