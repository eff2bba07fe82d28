package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/node/flight"
)

// counters are the node's metrics. Safe for concurrent use.
type counters struct{ failedOwners *metrics.Counter }

// bucketCounters count this node's results for one bucket, to its clients and to other nodes.
type bucketCounters struct {
	hot, disk, former, misses, bypassed, collapsed *metrics.Counter
	redis                                          *metrics.Counter
	documentHits, documentMisses, documentsShared  *metrics.Counter
	formerBytes                                    *metrics.Counter // copied from former owners
	replaced                                       *metrics.Counter // versions purged because S3 had replaced them
	listedSuspect, listedRenewed                   *metrics.Counter
	// Results that this node got from other nodes, by whether the other node had the object.
	peerHits, peerMisses *metrics.Counter
}

func newCounters(set *metrics.Set) *counters {
	return &counters{failedOwners: set.NewCounter("rookery_owners_passed_over_total")}
}

func addFlightGauges(set *metrics.Set, f *flight.Table) {
	set.NewGauge("rookery_flights", func() float64 { return float64(f.Load().Runs) })
	set.NewGauge("rookery_flight_bytes", func() float64 { return float64(f.Load().Bytes) })
}

func newBucketCounters(set *metrics.Set, name string) *bucketCounters {
	counter := func(format string) *metrics.Counter { return set.GetOrCreateCounter(fmt.Sprintf(format, name)) }
	return &bucketCounters{
		hot:       counter(`rookery_cache_hits_total{bucket=%q,source="hot"}`),
		disk:      counter(`rookery_cache_hits_total{bucket=%q,source="disk"}`),
		former:    counter(`rookery_cache_hits_total{bucket=%q,source="peer"}`),
		redis:     counter(`rookery_cache_hits_total{bucket=%q,source="redis"}`),
		misses:    counter(`rookery_cache_misses_total{bucket=%q}`),
		bypassed:  counter(`rookery_cache_bypassed_total{bucket=%q}`),
		collapsed: counter(`rookery_collapsed_reads_total{bucket=%q}`),

		documentHits:    counter(`rookery_documents_total{bucket=%q,outcome="hit"}`),
		documentMisses:  counter(`rookery_documents_total{bucket=%q,outcome="miss"}`),
		documentsShared: counter(`rookery_documents_total{bucket=%q,outcome="shared"}`),

		formerBytes: counter(`rookery_handed_over_bytes_total{bucket=%q}`),

		replaced:      counter(`rookery_replaced_versions_total{bucket=%q}`),
		listedSuspect: counter(`rookery_listed_objects_total{bucket=%q,outcome="suspect"}`),
		listedRenewed: counter(`rookery_listed_objects_total{bucket=%q,outcome="renewed"}`),

		peerHits:   counter(`rookery_peer_reads_total{bucket=%q,outcome="hit"}`),
		peerMisses: counter(`rookery_peer_reads_total{bucket=%q,outcome="miss"}`),
	}
}

// result counts a result from this node's memory or disk, or from S3.
func (b *bucketCounters) result(res *object.Result) {
	switch {
	case res.Info.Unchanged: // the read of the source follows
		return
	case res.Outcome == object.Bypass:
		b.bypassed.Inc()
	case res.Outcome == object.Miss: // even if its first bytes were stored
		b.misses.Inc()
	case res.Source == object.SourceHot:
		b.hot.Inc()
	case res.Source == object.SourceDisk:
		b.disk.Inc()
	case res.Source == object.SourcePeer:
		b.former.Inc()
	case res.Source == object.SourceRedis:
		b.redis.Inc()
	default:
		b.misses.Inc()
	}
	if res.Collapsed {
		b.collapsed.Inc()
	}
}

// document counts a result with a document.
func (b *bucketCounters) document(res *object.Result) {
	switch {
	case res.Outcome == object.Hit:
		b.documentHits.Inc()
	case res.Collapsed:
		b.documentsShared.Inc()
	default:
		b.documentMisses.Inc()
	}
}

// peerResult counts another node's result.
func (b *bucketCounters) peerResult(res *object.Result) {
	if res.Info.Unchanged { // the read of the source follows
		return
	}
	if res.Outcome == object.Miss || res.OwnerSource == object.SourceOrigin || res.OwnerSource == object.SourceNone {
		b.peerMisses.Inc()
	} else {
		b.peerHits.Inc()
	}
}

// Reads counts the reads of one bucket since the node started.
type Reads struct {
	Hot, Disk, Misses, Bypassed, Collapsed uint64 // answered by this node, for clients and other nodes
	PeerHits, PeerMisses                   uint64 // answered by other nodes, for this node's clients
	// Redis is like Disk. RedisMisses is Misses for a bucket with a Tier, and 0 for others.
	Redis, RedisMisses uint64
}

// Reads returns the counts of all configured buckets.
func (n *Node) Reads() map[string]Reads {
	buckets := n.validity.buckets.Load().byName
	all := make(map[string]Reads, len(buckets))
	for name, known := range buckets {
		if known.isRemoved {
			continue
		}
		b := known.count
		reads := Reads{
			Hot: b.hot.Get(), Disk: b.disk.Get(), Misses: b.misses.Get(), Bypassed: b.bypassed.Get(),
			Collapsed: b.collapsed.Get(), PeerHits: b.peerHits.Get(), PeerMisses: b.peerMisses.Get(),
			Redis: b.redis.Get(),
		}
		if known.Tier != nil {
			reads.RedisMisses = reads.Misses
		}
		all[name] = reads
	}
	return all
}

// failedOwner counts an owner that did not answer.
func (c *counters) failedOwner(ctx context.Context, err error) {
	if ctx.Err() == nil && errors.Is(err, object.ErrUnreachable) {
		c.failedOwners.Inc()
	}
}
