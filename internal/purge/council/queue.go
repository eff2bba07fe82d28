package council

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"rookery/internal/purge"
)

// queue holds the purges that wait for a quorum, on the disk and in memory.
type queue struct {
	disk Disk
	// waiting is the number of queued purges, for /health and the metrics. The field is atomic so that readers need not
	// wait for mu, which is held during disk writes.
	waiting atomic.Int64

	mu     sync.Mutex
	orders map[string]purge.Order
	ids    []string // the ids of the queued purges, oldest first
	bytes  int      // the total size of the queued orders
}

// maxQueued limits the number of queued purges. Further purges are refused.
const maxQueued = 100_000

// maxQueuedBytes limits the memory of the queued purges.
const maxQueuedBytes = 64 << 20

func openQueue(d Disk) (*queue, error) {
	k := &queue{disk: d, orders: make(map[string]purge.Order)}
	keys := span(queueKeys)
	var broken error
	err := d.Scan(keys[0], keys[1], func(_, value []byte) bool {
		var orders []purge.Order
		orders, broken = decodeAny(value)
		for _, o := range orders {
			k.orders[o.ID] = o
			k.ids = append(k.ids, o.ID)
			k.bytes += sizeOf(&o)
		}
		return broken == nil
	})
	if err == nil {
		err = broken
	}
	if err != nil {
		return nil, fmt.Errorf("read queued purges: %w", err)
	}
	k.waiting.Store(int64(len(k.ids)))
	return k, nil
}

// add queues purges and stores them on the disk. It returns ErrConflict if a queued purge has the same id as a new one,
// but different content.
func (k *queue) add(orders []purge.Order) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	var set [][2][]byte
	added := make(map[string]purge.Order)
	for i := range orders {
		o := &orders[i]
		old, ok := k.orders[o.ID]
		if !ok {
			old, ok = added[o.ID]
		}
		if ok {
			if sumOf(&old) != sumOf(o) {
				return ErrConflict
			}
			continue
		}
		set = append(set, pair(queueKeys+o.ID, encodeOrders(orders[i:i+1])))
		added[o.ID] = *o
	}
	size := 0
	for _, o := range added {
		size += sizeOf(&o)
	}
	if len(added) > 0 && (len(k.ids)+len(added) > maxQueued || k.bytes+size > maxQueuedBytes) {
		return fmt.Errorf("too many purges: %d already wait for a quorum", len(k.ids))
	}
	if len(set) == 0 {
		return nil
	}
	if err := k.disk.Write(nil, set); err != nil {
		return fmt.Errorf("store a queued purge: %w", err)
	}
	k.bytes += size
	for _, o := range orders {
		if _, ok := k.orders[o.ID]; !ok {
			k.orders[o.ID] = o
			k.ids = append(k.ids, o.ID)
		}
	}
	k.waiting.Store(int64(len(k.ids)))
	return nil
}

// remove deletes committed purges (the first argument) from the queue, and queues the purges in the second argument. It
// makes both changes in one disk write.
func (k *queue) remove(orders, again []purge.Order) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	var drop, set [][2][]byte
	for _, o := range orders {
		if _, ok := k.orders[o.ID]; ok {
			key := []byte(queueKeys + o.ID)
			drop = append(drop, [2][]byte{key, append(slices.Clone(key), 0)})
		}
	}
	for i := range again {
		set = append(set, pair(queueKeys+again[i].ID, encodeOrders(again[i:i+1])))
	}
	if len(drop) == 0 && len(set) == 0 {
		return nil
	}
	if err := k.disk.Write(drop, set); err != nil {
		return fmt.Errorf("delete a queued purge: %w", err)
	}
	for _, o := range orders {
		if old, ok := k.orders[o.ID]; ok {
			k.bytes -= sizeOf(&old)
			delete(k.orders, o.ID)
		}
	}
	for _, o := range again {
		k.bytes += sizeOf(&o)
		k.orders[o.ID] = o
		k.ids = append(k.ids, o.ID)
	}
	k.ids = slices.DeleteFunc(k.ids, func(id string) bool { _, ok := k.orders[id]; return !ok })
	k.waiting.Store(int64(len(k.ids)))
	return nil
}

func (k *queue) find(id string) (purge.Order, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	o, ok := k.orders[id]
	return o, ok
}

// next returns the oldest orders, as many as fit into one entry.
func (k *queue) next() []purge.Order {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []purge.Order
	for _, id := range k.ids[:min(len(k.ids), maxEntryOrders)] {
		all = append(all, k.orders[id])
	}
	if len(all) == 0 {
		return nil
	}
	return batches(all)[0]
}

func (k *queue) count() int { return int(k.waiting.Load()) }
