package status

import (
	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
	"rookery/store"
)

// Cache is the view of this node's cache.
type Cache struct {
	Node    *node.Node
	Store   *store.Store
	Purges  *purge.State
	Current Current
	// IsFollowed reports whether the TTLs of a bucket with the profile followed hold now.
	IsFollowed func(bucket string, origin uint64) bool
}

// Stats returns the cache's size and its reads since the node started.
func (c *Cache) Stats() admin.Stats {
	s := c.Store.Stats()
	count, bytes := c.Node.Flights()
	v := admin.Stats{
		Disk: admin.Disk{
			CapacityBytes: s.Capacity, UsedBytes: s.Used, Segments: s.Segments, Full: s.Full,
			Evictions: s.EvictedRecords, ReclaimedBytes: s.ReclaimedBytes,
			ReinsertedBytes: s.ReinsertedBytes, CorruptRecords: s.CorruptRecords,
		},
		Hot:     admin.Hot{CapacityBytes: s.HotCapacity, UsedBytes: s.HotBytes, Entries: s.HotEntries},
		Flights: admin.Flights{Count: count, Bytes: bytes},
		Buckets: make(map[string]admin.Reads),
		Disks:   disksView(c.Store.Disks()),
	}
	for _, r := range c.Store.Reserves() {
		v.Reserves = append(v.Reserves,
			admin.Reserve{Bucket: r.Bucket, Match: r.Match, SizeBytes: r.Bytes, UsedBytes: r.Used})
	}
	_, origins := c.Current()
	for bucket, r := range c.Node.Reads() {
		o := origins[bucket]
		if o == nil { // a reload is adding or removing the bucket
			continue
		}
		requests, received := o.Counts()
		reads := readsView(r)
		reads.Origin = admin.Origin{Requests: requests, Bytes: received}
		v.Buckets[bucket] = reads
		v.Reads = addReads(v.Reads, reads)
	}
	return v
}

// disksView returns nil for a node with one disk.
func disksView(disks []store.DiskStats) (all []admin.DiskShare) {
	if len(disks) == 1 {
		return nil
	}
	for _, d := range disks {
		v := admin.DiskShare{Path: d.Dir, CapacityBytes: d.Capacity, UsedBytes: d.Used, State: "ok"}
		if d.Fault != nil {
			v.State, v.Reason = "paused", d.Fault.Error()
		}
		if d.GivenUp {
			v.State = "given up"
		}
		all = append(all, v)
	}
	return all
}

// readsView converts a node's counters into tiers. The misses of one tier are the requests to
// the next.
func readsView(r node.Reads) admin.Reads {
	below := r.Redis + r.Misses + r.Bypassed
	return admin.Reads{
		Hot:   admin.Tier{Hits: r.Hot, Misses: r.Disk + below},
		Disk:  admin.Tier{Hits: r.Disk, Misses: below},
		Peer:  admin.Tier{Hits: r.PeerHits, Misses: r.PeerMisses},
		Redis: admin.Tier{Hits: r.Redis, Misses: r.RedisMisses},

		Bypassed: r.Bypassed, Collapsed: r.Collapsed,
	}
}

func addReads(a, b admin.Reads) admin.Reads {
	tier := func(a, b admin.Tier) admin.Tier {
		return admin.Tier{Hits: a.Hits + b.Hits, Misses: a.Misses + b.Misses}
	}
	return admin.Reads{
		Hot: tier(a.Hot, b.Hot), Disk: tier(a.Disk, b.Disk), Peer: tier(a.Peer, b.Peer), Redis: tier(a.Redis, b.Redis),
		Origin: admin.Origin{Requests: a.Origin.Requests + b.Origin.Requests, Bytes: a.Origin.Bytes + b.Origin.Bytes},

		Bypassed: a.Bypassed + b.Bypassed, Collapsed: a.Collapsed + b.Collapsed,
	}
}

// Held returns this node's cached data of an object, in memory and on disk.
func (c *Cache) Held(key object.Key) (admin.Held, bool) {
	key = c.Node.WithOriginID(key)
	hot, inMemory := c.Store.Hot(key)
	info, onDisk := c.Store.Info(key)
	switch {
	case !inMemory && !onDisk:
		return admin.Held{}, false
	case !onDisk:
		info = hot.Info
	}
	cfg, _ := c.Current()
	settings := cfg.Bucket(key.Bucket)
	if settings == nil { // a reload has removed the bucket
		settings = &config.Bucket{}
	}
	freshness := *settings.Rules.For(key.Name, &settings.Freshness)
	if settings.IsFollowed() && !c.IsFollowed(settings.Name, settings.OriginID()) {
		freshness = freshness.Unfollowed()
	}
	fresh := freshness.Lifetime(&info).Fresh
	tags := info.Tags(settings.TagHeaders)
	switch c.Purges.Judge(key, tags, info.PurgeIndex) {
	case purge.Dead: // it is still on the disk, but never served
		return admin.Held{}, false
	case purge.Stale, purge.Suspect: // it is revalidated first
		fresh = 0
	}
	// The hot set may have only the info, another version, or bytes from before a purge.
	isHot := inMemory && hot.Info.Version == info.Version && int64(len(hot.Body)) == info.Size &&
		c.Purges.Judge(key, tags, hot.Info.PurgeIndex) != purge.Dead
	return admin.Held{Info: info, Hot: isHot, Fresh: fresh, HasChunk: c.hasChunk(key, info.Pin(), tags)}, true
}

// hasChunk returns a function that reports whether this node has a chunk of a version. A purge leaves its chunks on the
// disk, and they stay invalid even if S3 has confirmed the same version since.
func (c *Cache) hasChunk(key object.Key, pin object.Pin, tags purge.Tags) func(chunk int64) bool {
	mark := c.Purges.PurgeMark(c.Node.WithOriginID(key), tags)
	return func(chunk int64) bool { return c.Node.HasChunk(key, pin, chunk, mark) }
}
