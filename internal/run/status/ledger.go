package status

import (
	"context"
	"log/slog"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/peer/mesh"
	"rookery/store"
)

// LedgerKeeper keeps this node's savings ledger on the disk, and on another node while this one is away.
type LedgerKeeper struct {
	Name   string // SavingsLedger or ClientLedger
	Ledger *savings.Ledger
	Store  *store.Store
	Mesh   *mesh.Mesh
	// InCluster reports whether this node is ready, and has a cluster to send requests to.
	InCluster func() bool
	Log       *slog.Logger
}

// The names of a node's ledgers. Each names a part of the store, and begins the paths for other nodes.
const (
	SavingsLedger = "savings"
	ClientLedger  = "clients"
)

// Start gives the ledger its disk and stores it regularly until stop is called. It works in the background, because a
// disk that fails does not keep a node from serving.
func (k *LedgerKeeper) Start() (stop func()) { return start(k.keepLedger) }

// Backfill puts past hours into a new ledger. If the ledger has a past of its own, the error is savings.ErrNotEmpty.
func (k *LedgerKeeper) Backfill(ctx context.Context, hours []savings.PastHour) error {
	disk, err := k.Store.Durable(ctx, k.Name)
	if err != nil {
		return err
	}
	return k.Ledger.Backfill(disk, hours)
}

// keepLedger stores the ledger regularly until ctx ends, and a last time then. If the disk loses
// the ledger, a new one begins.
func (k *LedgerKeeper) keepLedger(ctx context.Context) {
	for {
		disk, err := k.Store.Durable(ctx, k.Name)
		if err != nil {
			return // ctx has ended
		}
		lost := disk.Lost()
		if err := k.Ledger.Attach(disk); err != nil {
			k.Log.Warn("opening the savings ledger failed, the next attempt is in a minute", "err", err)
			lost = nil
		}
		if !k.storeLedger(ctx, lost) {
			return
		}
	}
}

// storeLedger stores the ledger every savings.FlushInterval. It returns true when the ledger needs a disk: because
// this one has lost its data, or after a minute if lost is nil. It returns false when ctx ends.
func (k *LedgerKeeper) storeLedger(ctx context.Context, lost <-chan struct{}) bool {
	interval := savings.FlushInterval
	if lost == nil {
		interval = time.Minute
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-lost:
			return true
		case <-ctx.Done():
		case <-tick.C:
			if lost == nil {
				return true
			}
		}
		if err := k.Ledger.Flush(); err != nil {
			k.Log.Warn("storing the savings ledger failed", "err", err)
		}
		k.dropOwnCopy(ctx)
		if ctx.Err() != nil {
			return false
		}
	}
}
