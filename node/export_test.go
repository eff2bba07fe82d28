package node

import (
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/variants"
)

// Leased returns the purge state of a node that always holds a lease, for tests that are not about
// purges.
func Leased() *purge.State {
	s := purge.NewState()
	s.Join([16]byte{1})
	s.Grant([16]byte{1}, time.Now(), 100*365*24*time.Hour)
	return s
}

// InfoFetchReaders returns how many readers share the key's latest info fetch.
func (n *Node) InfoFetchReaders(key object.Key) int {
	counts := append([]int{0}, n.owner.versions.Readers(key)...)
	return counts[len(counts)-1]
}

// AllInfoFetchReaders returns how many readers share the key's info fetches.
func (n *Node) AllInfoFetchReaders(key object.Key) (readers int) {
	for _, count := range n.owner.versions.Readers(key) {
		readers += count
	}
	return readers
}

// InfoFetches returns how many info fetches are in progress.
func (n *Node) InfoFetches() int { return n.owner.versions.InProgress() }

// QueryClients returns how many clients share the latest fetch of a query.
func (n *Node) QueryClients(q object.Query) int {
	clients, _ := n.lists.Waiting(q)
	return clients
}

// IsQueryQueued reports whether the latest fetch of a query has not been sent yet.
func (n *Node) IsQueryQueued(q object.Query) bool {
	_, isQueued := n.lists.Waiting(q)
	return isQueued
}

// DocumentBytes returns the memory that documents use.
func (n *Node) DocumentBytes() int64 { return n.lists.Bytes() }

// Fetch fetches a whole object of several chunks from S3, without a reader.
func (n *Node) Fetch(key object.Key) error {
	b := n.parts.validity.MatchingBucket(key)
	info, err := b.Origin.Head(n.parts.Tasks.Context, key, object.Attempt{})
	if err == nil {
		n.parts.flights.FetchParts(n.parts.Tasks.Context, flight.Part{S3: b.S3, Key: key, Pin: info.Pin(), To: info.Size})
		n.parts.flights.Await(key, info.Version)
	}
	return err
}

// ChunkFetchReaders returns the number of readers, summed over all chunk fetches.
func (n *Node) ChunkFetchReaders() int { return n.parts.flights.Load().Readers }

// PendingLists returns how many lists are not compared completely.
func (n *Node) PendingLists() int { return n.lists.Pending() }

// JobReaders returns how many readers wait for shared jobs.
func (n *Node) JobReaders() int { return n.variants.Readers() }

// AheadBacklog returns how many requests for variants without a reader are being sent, wait or run.
func (n *Node) AheadBacklog() int { return n.variants.Asking.Len() + n.variants.Making.Len() }

// MaxAhead is the size of each backlog.
const MaxAhead = variants.MaxAhead

// AheadSlots returns how many jobs without a reader may run at once.
func (n *Node) AheadSlots() int { return cap(n.variants.AheadSlots) }

// HeldRecords returns how many records reads are using.
func (n *Node) HeldRecords() int {
	held, _ := n.parts.tiers.Load()
	return held
}

// RecordWrites returns how many records are being written.
func (n *Node) RecordWrites() int {
	_, writing := n.parts.tiers.Load()
	return writing
}

// BucketSettings returns the origin, the freshness and the tier of a bucket in use.
func (n *Node) BucketSettings(name string) Bucket {
	b := n.Buckets().set.Configured(name)
	return Bucket{Origin: b.Origin, OriginID: b.OriginID, Freshness: b.Freshness, Tier: b.Tier, Tiers: b.Tiers}
}

// MaxAsides is how many ranges of a key are fetched beside its first one.
const MaxAsides = 256
