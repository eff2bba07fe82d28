package forecast

import "rookery/internal/lib/eviction"

// diskSegments is the number of segments of a simulated store. More change its hits by less than a sample does.
const diskSegments = 32

// diskCache simulates a store. Not safe for concurrent use.
type diskCache struct{ *eviction.Model[struct{}] }

func newDiskCache(capacity int64) *diskCache {
	return &diskCache{eviction.NewModel[struct{}](capacity, capacity/diskSegments)}
}

// read simulates a read. stored says whether the chunk was in the cache, and known whether it was there lately.
func (d *diskCache) read(hash uint64, bytes int64) (stored, known bool) {
	if d.Read(hash) {
		return true, true
	}
	known = d.HasGhost(hash)
	d.Put(eviction.Chunk{Hash: hash, Bytes: bytes, Weight: 1}, struct{}{}, true)
	return false, known
}
