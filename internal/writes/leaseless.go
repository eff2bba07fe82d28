package writes

import (
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// maxPendingNames is the number of names with a pending purge from which a node without a lease takes no writes.
const maxPendingNames = 20_000

func (w *Writer) isLeased() bool { return w.o.State.Leased(w.o.Now()) }

// lacksLease reports whether the node has no lease, and the write needs one.
func (w *Writer) lacksLease(req *object.Write) bool {
	return !w.isLeased() && (w.IsFull() || w.needsPromptPurge(req))
}

// needsPromptPurge reports whether readers could miss a write until its purge. A request that changes nothing, such as
// the upload of a part, is treated like the write that completes it.
func (w *Writer) needsPromptPurge(req *object.Write) bool {
	names := req.Changes
	if len(names) == 0 {
		names = []string{req.Key.Name}
	}
	orders := w.ordersOf(req.Key.Bucket, names, nil)
	return len(orders) == 0 || w.readersRelyOn(orders)
}

// readersRelyOn reports whether some reader of the objects relies on these purges.
func (w *Writer) readersRelyOn(orders []purge.Order) bool {
	return hasScope(orders, w.readersRelyOnScope)
}

func (w *Writer) readersRelyOnScope(s purge.Scope) bool {
	return w.o.ReliesOnPurges(object.Key{Bucket: s.Bucket, Name: s.Name})
}

func hasScope(orders []purge.Order, matches func(purge.Scope) bool) bool {
	return slices.ContainsFunc(orders, func(o purge.Order) bool { return slices.ContainsFunc(o.Scopes, matches) })
}

// IsFull reports whether so many purges are pending that the node takes no writes without a lease.
func (w *Writer) IsFull() bool { return w.pendingNames.Load() >= maxPendingNames }

func countNames(orders []purge.Order) (names int64) {
	for i := range orders {
		names += int64(len(orders[i].Scopes))
	}
	return names
}
