package buckets

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// Counters count the results that this node returns for one bucket, both to its clients and to other nodes. Safe for
// concurrent use.
type Counters struct {
	Hot, Disk, Redis, Misses, Bypassed, Collapsed         *metrics.Counter
	former, documentHits, documentMisses, documentsShared *metrics.Counter
	// FormerBytes counts the bytes that were copied from nodes that owned them before.
	FormerBytes *metrics.Counter
	// Replaced counts the purges that this node has requested because S3 had replaced a cached version.
	Replaced                     *metrics.Counter
	ListedSuspect, ListedRenewed *metrics.Counter
	// PeerHits counts the reads that another node answered from its cache. PeerMisses counts the reads for which the
	// other node did not have the object cached.
	PeerHits, PeerMisses *metrics.Counter
}

// NewCounters returns the counters of the bucket with that name.
func NewCounters(set *metrics.Set, name string) *Counters {
	counter := func(format string) *metrics.Counter { return set.GetOrCreateCounter(fmt.Sprintf(format, name)) }
	return &Counters{
		Hot:       counter(`rookery_cache_hits_total{bucket=%q,source="hot"}`),
		Disk:      counter(`rookery_cache_hits_total{bucket=%q,source="disk"}`),
		former:    counter(`rookery_cache_hits_total{bucket=%q,source="peer"}`),
		Redis:     counter(`rookery_cache_hits_total{bucket=%q,source="redis"}`),
		Misses:    counter(`rookery_cache_misses_total{bucket=%q}`),
		Bypassed:  counter(`rookery_cache_bypassed_total{bucket=%q}`),
		Collapsed: counter(`rookery_collapsed_reads_total{bucket=%q}`),

		documentHits:    counter(`rookery_documents_total{bucket=%q,outcome="hit"}`),
		documentMisses:  counter(`rookery_documents_total{bucket=%q,outcome="miss"}`),
		documentsShared: counter(`rookery_documents_total{bucket=%q,outcome="shared"}`),

		FormerBytes: counter(`rookery_handed_over_bytes_total{bucket=%q}`),

		Replaced:      counter(`rookery_replaced_versions_total{bucket=%q}`),
		ListedSuspect: counter(`rookery_listed_objects_total{bucket=%q,outcome="suspect"}`),
		ListedRenewed: counter(`rookery_listed_objects_total{bucket=%q,outcome="renewed"}`),

		PeerHits:   counter(`rookery_peer_reads_total{bucket=%q,outcome="hit"}`),
		PeerMisses: counter(`rookery_peer_reads_total{bucket=%q,outcome="miss"}`),
	}
}

// Result counts a result from this node's memory or disk, or from S3.
func (b *Counters) Result(res *object.Result) {
	switch {
	// The requested variant is identical to its source object. Count nothing here, because the source object is read
	// next, and that read is counted.
	case res.Info.Unchanged:
		return
	case res.Outcome == object.Bypass:
		b.Bypassed.Inc()
	case res.Outcome == object.Miss: // count a miss even if the object's first bytes were cached
		b.Misses.Inc()
	case res.Source == object.SourceHot:
		b.Hot.Inc()
	case res.Source == object.SourceDisk:
		b.Disk.Inc()
	case res.Source == object.SourcePeer:
		b.former.Inc()
	case res.Source == object.SourceRedis:
		b.Redis.Inc()
	default:
		b.Misses.Inc()
	}
	if res.Collapsed {
		b.Collapsed.Inc()
	}
}

// Document counts the result of a query, such as a list.
func (b *Counters) Document(res *object.Result) {
	switch {
	case res.Outcome == object.Hit:
		b.documentHits.Inc()
	case res.Collapsed:
		b.documentsShared.Inc()
	default:
		b.documentMisses.Inc()
	}
}

// PeerResult counts a result that this node has received from another node.
func (b *Counters) PeerResult(res *object.Result) {
	// The requested variant is identical to its source object. Count nothing here, because the source object is read
	// next, and that read is counted.
	if res.Info.Unchanged {
		return
	}
	if res.Outcome == object.Miss || res.OwnerSource == object.SourceOrigin || res.OwnerSource == object.SourceNone {
		b.PeerMisses.Inc()
	} else {
		b.PeerHits.Inc()
	}
}

// TierCounters count the requests to a bucket's tier, by their outcomes.
type TierCounters struct {
	Found, Missing, Purged, Invalid, ReadsFailed *metrics.Counter
	Written, Dropped, WritesFailed               *metrics.Counter
}

// NewTierCounters returns the counters for the tier of the bucket with that name.
func NewTierCounters(set *metrics.Set, name string) *TierCounters {
	counter := func(kind, outcome string) *metrics.Counter {
		return set.GetOrCreateCounter(fmt.Sprintf(kind+`{bucket=%q,outcome=%q}`, name, outcome))
	}
	const reads, writes = "rookery_tier_reads_total", "rookery_tier_writes_total"
	return &TierCounters{
		Found: counter(reads, "found"), Missing: counter(reads, "missing"), Purged: counter(reads, "purged"),
		Invalid: counter(reads, "invalid"), ReadsFailed: counter(reads, "failed"),
		Written: counter(writes, "written"), Dropped: counter(writes, "dropped"),
		WritesFailed: counter(writes, "failed"),
	}
}
