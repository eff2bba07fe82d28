package run

import (
	"rookery/admin"
	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
)

// Joined returns a channel that is closed when the node is ready for clients for the first
// time.
func (n *Node) Joined() <-chan struct{} { return n.ready }

// adminOptions returns the functions through which the admin listener reads this node's state.
func (n *Node) adminOptions() admin.Options {
	return admin.Options{
		Settings: func() *admin.Settings { return n.current().admin }, Operators: n.operatorTokens, Reload: n.tryReload,
		Health: n.health, Ready: n.readiness, WriteMetrics: n.metricsPage().ServeHTTP, Cluster: n.clusterView,
		Owners: n.node.Owners,
		Stats:  n.stats, Held: n.held, Log: n.log, Metrics: n.metrics, Audit: n.audit,
		Council: operatorCouncil{&n.council, n}, LeaseEnd: n.purges.LeaseEnd, Drain: n.options.Drain, Savings: n.savings, Forecasts: n.forecasts,
		Nodes: n.nodesView, Copies: n.copiesOf, Hottest: n.hottestView, Prewarm: n.prewarm.Load(),
	}
}

func (n *Node) clusterView() admin.Cluster {
	v := admin.Cluster{Fingerprint: n.options.fingerprint, Generation: n.current().number, Reload: n.reloads.ended.Load()}
	for _, m := range n.cluster.Members() {
		v.Members = append(v.Members, memberView(m))
	}
	return v
}

func memberView(m cluster.Member) admin.Member {
	return admin.Member{
		Name: m.Name, State: m.State.String(), Zone: m.Zone, PeerAddress: m.PeerAddress, Version: m.Version, Unfit: m.Unfit,
	}
}

func (n *Node) stats() admin.Stats {
	s := n.store.Stats()
	count, bytes := n.node.Flights()
	v := admin.Stats{
		Disk: admin.Disk{
			CapacityBytes: s.Capacity, UsedBytes: s.Used, Segments: s.Segments, Full: s.Full,
			Evictions: s.EvictedRecords, ReclaimedBytes: s.ReclaimedBytes, ReinsertedBytes: s.ReinsertedBytes, CorruptRecords: s.CorruptRecords,
		},
		Hot:     admin.Hot{CapacityBytes: s.HotCapacity, UsedBytes: s.HotBytes, Entries: s.HotEntries},
		Flights: admin.Flights{Count: count, Bytes: bytes},
		Buckets: make(map[string]admin.Reads),
	}
	origins := n.current().origins
	for bucket, r := range n.node.Reads() {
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

// readsView converts a node's counters into tiers. The misses of one tier are the requests to
// the next.
func readsView(r node.Reads) admin.Reads {
	below := r.Misses + r.Bypassed
	return admin.Reads{
		Hot:  admin.Tier{Hits: r.Hot, Misses: r.Disk + below},
		Disk: admin.Tier{Hits: r.Disk, Misses: below},
		Peer: admin.Tier{Hits: r.PeerHits, Misses: r.PeerMisses},

		Bypassed: r.Bypassed, Collapsed: r.Collapsed,
	}
}

func addReads(a, b admin.Reads) admin.Reads {
	tier := func(a, b admin.Tier) admin.Tier {
		return admin.Tier{Hits: a.Hits + b.Hits, Misses: a.Misses + b.Misses}
	}
	return admin.Reads{
		Hot: tier(a.Hot, b.Hot), Disk: tier(a.Disk, b.Disk), Peer: tier(a.Peer, b.Peer),
		Origin: admin.Origin{Requests: a.Origin.Requests + b.Origin.Requests, Bytes: a.Origin.Bytes + b.Origin.Bytes},

		Bypassed: a.Bypassed + b.Bypassed, Collapsed: a.Collapsed + b.Collapsed,
	}
}

// held returns this node's cached data of an object, in memory and on disk.
func (n *Node) held(key object.Key) (admin.Held, bool) {
	key = n.node.Placed(key)
	hot, inMemory := n.store.Hot(key)
	info, onDisk := n.store.Info(key)
	switch {
	case !inMemory && !onDisk:
		return admin.Held{}, false
	case !onDisk:
		info = hot.Info
	}
	settings := n.bucketSettings(key.Bucket)
	fresh := settings.Rules.For(key.Name, &settings.Freshness).Lifetime(&info).Fresh
	switch n.purges.Judge(key, info.Tags(settings.TagHeaders), info.Note) {
	case purge.Dead: // it is still on the disk, but never served
		return admin.Held{}, false
	case purge.Stale, purge.Suspect: // S3 is asked first
		fresh = 0
	}
	return admin.Held{
		Info: info, Hot: inMemory, Fresh: fresh,
		HasChunk: func(chunk int64) bool { return n.store.Has(key, info.Version, chunk) },
	}, true
}

// bucketSettings returns the configuration of a bucket; an empty one if a reload has removed it.
func (n *Node) bucketSettings(name string) *config.Bucket {
	if b := n.current().cfg.Bucket(name); b != nil {
		return b
	}
	return &config.Bucket{}
}
