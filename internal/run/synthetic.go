package run

import (
	"context"

	"rookery/internal/savings"
)

// ReplaySynthetic puts synthetic hours into the savings ledger of a node whose data directory is new and temporary.
// Until the node closes, its reports of savings say that they are synthetic. A ledger with a past of its own is
// not changed: then the error is savings.ErrNotEmpty.
func (n *Node) ReplaySynthetic(ctx context.Context, hours []savings.PastHour) error {
	disk, err := n.store.Durable(ctx, "savings")
	if err == nil {
		err = n.ledger.Backfill(disk, hours)
	}
	if err == nil {
		n.histories.synthetic.Store(true)
	}
	return err
}
