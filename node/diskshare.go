package node

import (
	"sync"
	"sync/atomic"

	"rookery/store"
)

// diskParts is the number of parts that the disk's capacity is divided into, to tell old bytes
// from new ones.
const diskParts = 64

// diskShare limits how much of the disk copies may use. The store evicts the oldest bytes first,
// so the copies on the disk are those among the last bytes that were written, up to the
// capacity. Copies from before the node's start are not counted. Safe for concurrent use.
type diskShare struct {
	max atomic.Int64 // bytes

	mu    sync.Mutex
	parts [diskParts]diskPart
}

// diskPart counts the copied bytes in one stretch of writes, which is 1/diskParts of the capacity long.
type diskPart struct{ number, bytes int64 }

// currentPart returns the number of the part that is being written.
func currentPart(s store.Stats) int64 {
	return int64(s.WrittenBytes+s.ReinsertedBytes) / max(1, s.Capacity/diskParts)
}

// left returns how many more bytes may be copied now.
func (d *diskShare) left(s store.Stats) int64 {
	now, left := currentPart(s), d.max.Load()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.parts {
		if p.number > now-diskParts {
			left -= p.bytes
		}
	}
	return left
}

// add counts bytes that were copied.
func (d *diskShare) add(s store.Stats, bytes int64) {
	now := currentPart(s)
	d.mu.Lock()
	defer d.mu.Unlock()
	p := &d.parts[now%diskParts]
	if p.number != now {
		*p = diskPart{number: now}
	}
	p.bytes += bytes
}
