package s3event

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

var errNoQuorum = errors.New("the council has no quorum")

// Council commits purges.
type Council interface {
	// PurgeMany is council.Council.PurgeMany.
	PurgeMany(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error)
}

// Commit commits the batch's purges, calls Stored, and returns the number of the last purge in the council's log. A
// purge that is only queued on the node's disk is an error, because that disk may be lost. Commit leaves out the purges
// that writes through the cluster have made already.
func (b *Batch) Commit(ctx context.Context, c Council) (number uint64, err error) {
	var reports []*council.Report
	if due := slices.DeleteFunc(slices.Clone(b.Purges), func(p Purge) bool { return p.isDone }); len(due) > 0 {
		if reports, err = c.PurgeMany(ctx, Orders(due), 0); err != nil {
			return 0, fmt.Errorf("commit purges: %w", err)
		}
	}
	for _, report := range reports {
		if report.Number == 0 {
			return 0, fmt.Errorf("commit purges: %w", errNoQuorum)
		}
		number = max(number, report.Number)
	}
	b.Stored()
	return number, nil
}
