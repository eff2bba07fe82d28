package node

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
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
	n.owner.fetches.mu.Lock()
	defer n.owner.fetches.mu.Unlock()
	f := n.owner.fetches.byKey[key.Hash()].latest
	if f == nil {
		return 0
	}
	return f.refs - 1 // without the info fetch's goroutine
}

// AllInfoFetchReaders returns how many readers share the key's latest info fetch and those before it.
func (n *Node) AllInfoFetchReaders(key object.Key) (readers int) {
	n.owner.fetches.mu.Lock()
	defer n.owner.fetches.mu.Unlock()
	for f := n.owner.fetches.byKey[key.Hash()].latest; f != nil; f = f.prev {
		readers += f.refs - 1
	}
	return readers
}

// AwaitInfoFetches waits until no info fetch is in progress.
func (n *Node) AwaitInfoFetches() {
	for {
		n.owner.fetches.mu.Lock()
		var open *infoFetch
		for _, r := range n.owner.fetches.byKey {
			open = cmp.Or(r.latest, open)
		}
		n.owner.fetches.mu.Unlock()
		if open == nil {
			return
		}
		<-open.done
	}
}

// AwaitCopies waits until no chunks of other nodes' objects are being copied.
func (n *Node) AwaitCopies() {
	for {
		n.copies.mu.Lock()
		var busy chan struct{}
		for _, ended := range n.copies.busy {
			busy = ended
		}
		n.copies.mu.Unlock()
		if busy == nil {
			return
		}
		<-busy
	}
}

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
	b := n.validity.bucketOfRead(context.Background(), key)
	info, err := b.Origin.Head(n.tasks.ctx, key, "")
	if err == nil {
		n.flights.FetchParts(n.tasks.ctx, flight.Part{S3: b.s3, Key: key, Pin: info.Pin(), To: info.Size})
		n.flights.Await(key, info.Version)
	}
	return err
}

// ChunkFetchReaders returns the number of readers, summed over all chunk fetches.
func (n *Node) ChunkFetchReaders() int { return n.flights.Load().Readers }

// AwaitSharing waits until no object is being given to the owner for all zones.
func (n *Node) AwaitSharing() {
	for {
		n.owner.sharing.mu.Lock()
		sharing := n.owner.sharing.active
		n.owner.sharing.mu.Unlock()
		if sharing == 0 {
			return
		}
		runtime.Gosched()
	}
}

// WaitForPurges changes how long answers wait for the purge of a replaced version.
func (n *Node) WaitForPurges(d time.Duration) { n.router.replaced.wait = d }

// PendingLists returns how many lists are not compared completely.
func (n *Node) PendingLists() int { return n.listCheck.pending.Len() }

// JobReaders returns how many readers wait for shared jobs.
func (n *Node) JobReaders() int { return n.variants.jobs.Readers() }

// AheadBacklog returns how many requests for variants without a reader are being sent, wait or run.
func (n *Node) AheadBacklog() (count int) {
	for _, l := range []*backlog{&n.variants.ahead.asking, &n.variants.ahead.making} {
		l.mu.Lock()
		count += len(l.keys)
		l.mu.Unlock()
	}
	return count
}

// MaxAhead is the size of each backlog.
const MaxAhead = maxAhead

// AheadSlots returns how many jobs without a reader may run at once.
func (n *Node) AheadSlots() int { return cap(n.variants.ahead.slots) }

// AwaitTierWrites waits until no record is being written.
func (n *Node) AwaitTierWrites() {
	for {
		if _, writing := n.owner.tiering.Load(); writing == 0 {
			return
		}
		runtime.Gosched()
	}
}

// HeldRecords returns how many records reads are using.
func (n *Node) HeldRecords() int {
	held, _ := n.owner.tiering.Load()
	return held
}

// WaitForRecordMemory changes how long a record waits for its memory.
func (n *Node) WaitForRecordMemory(d time.Duration) { n.owner.tiering.MemoryWait = d }

// BucketSettings returns the settings of a bucket in use.
func (n *Node) BucketSettings(name string) Bucket {
	return n.validity.buckets.Load().configured(name).Bucket
}
