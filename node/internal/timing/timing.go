// Package timing defines every duration of the read path, and gives the reason for each. The timeouts of a single
// request are not here: they belong to the packages origin and peer, and come from the configuration.
package timing

import (
	"time"

	"rookery/internal/retry"
)

// Waits of a reader before its first byte.
const (
	// SmallBodyWait is how long the readers of a small object wait for all of the object's bytes, so that each reader
	// wakes only once. If the bytes take longer, the readers get the object's size and headers first, and read the
	// bytes as they arrive.
	SmallBodyWait = 5 * time.Millisecond
	// Hesitation is how long a reader of an open-ended range (bytes=N-) waits before it fetches the first bytes that
	// are not cached, because its client may disconnect meanwhile. It is about as long as S3 needs to send a first
	// byte.
	Hesitation = 25 * time.Millisecond
	// PrecautionWait limits the wait for an optional request to S3 that confirms a cached version, so that a slow or
	// failing S3 does not hold back cached bytes. After the wait, the request continues in the background.
	PrecautionWait = 3 * time.Second
	// PrecautionPause is how long the ranges of an object need no such request after one has failed.
	PrecautionPause = 10 * time.Second
	// DocumentMemoryWait is how long a query to S3, such as a listing, may wait for the memory to hold its response.
	// After that the client gets 503, and can try another node.
	DocumentMemoryWait = 2 * time.Second
	// SlowDocument is how long a query to S3, such as a listing, keeps the memory reserved for its response while S3
	// has not responded. After that the query frees the memory, and reserves it again when S3 responds.
	SlowDocument = 250 * time.Millisecond
	// RecordMemoryWait is how long a read from or a write to a tier (an external store such as Redis) waits for room in
	// the memory budget for fetches. A tier is optional, so the read or write is skipped if no memory becomes free in
	// time.
	RecordMemoryWait = time.Second
)

// Confirming a version with S3.
const (
	// JustConfirmed is how long after S3 has confirmed a version the node answers clients' HEADs without asking S3
	// again, so that a burst of HEADs costs one request to S3.
	JustConfirmed = time.Second
	// MaxExpiring applies when a cached object is about to expire. In the last tenth of the object's lifetime, S3 must
	// confirm a client's HEAD, and MaxExpiring caps the length of that period. Without the cap, each HEAD in the last
	// hours of a long lifetime would go to S3.
	MaxExpiring = time.Minute
	// RecheckEvery limits how often clients' failed preconditions make the node revalidate a key: at most once in this
	// interval. Otherwise any client could force all its requests through to S3.
	RecheckEvery = time.Second
	// RecentGet lets a new reader rely on a GET to S3 that was sent shortly before the reader arrived. If the GET is at
	// most this old, it confirms the version for that reader too. This applies only if the GET covers all bytes that
	// the reader needs from the extent. Without this allowance, each of many concurrent readers would open a GET for a
	// further extent just to confirm the version.
	RecentGet = time.Second
	// ExpectFor is how long a GET for uncached bytes waits for a reader that is still reading earlier bytes of the
	// object from another node. The wait ends sooner if the reader's node reports that the read has ended.
	ExpectFor = 30 * time.Second
	// HoldFor is how long the GET for a far gap stays open after its last reader has left, so that a tool which opens a
	// file again and again costs few such GETs. It is short, because an open GET delays an upload of its object at
	// MinIO.
	HoldFor = 1500 * time.Millisecond
	// ShareFor is the age of such a GET up to which HoldFor applies. Without it, repeated opens would keep one GET open
	// for ever. It is half of the default timeout for S3, so that an upload which waits for the GET still succeeds.
	ShareFor = 10 * time.Second
	// ExpectCheck is how often a paused fetch checks whether ExpectFor or HoldFor has passed. It must poll, because the
	// node's clock has no timers.
	ExpectCheck = 250 * time.Millisecond
)

// Purges and lists.
const (
	// PurgeWait is how long this node waits to apply a purge that another node has already applied. The wait can be
	// short, because the council commits a purge in milliseconds.
	PurgeWait = 500 * time.Millisecond
	// PurgeAgain is the pause before the node repeats a purge of its own that must not be lost.
	PurgeAgain = 5 * time.Second
	// LaggingFor applies after another node has failed to apply a purge in time. For this long, requests that require
	// the purge are not sent to that node. As a result, only one read per second waits for the lagging node.
	LaggingFor = time.Second
	// ReplacedWait applies when a reader has found a new version at S3. It limits how long the reader waits for the
	// purge of the old version to complete. A healthy cluster needs less time. Without this limit, one failing node
	// would delay the reader by a whole lease period.
	ReplacedWait = 250 * time.Millisecond
	// RenewEvery is how often the revalidation of an unchanged object without a TTL is written to the disk. The ledger
	// compares an object's age with an hour, so a minute is exact enough.
	RenewEvery = time.Minute
	// DistrustHeadsFor is how long conditional GETs replace a bucket's HEADs after several have had false responses.
	DistrustHeadsFor = time.Minute
	// KeepWait limits the wait for the HEAD that confirms the new version after the purge of the old version. If the
	// HEAD times out, the reader still gets the bytes, but they are not stored.
	KeepWait = time.Second
	// PreviousListWait applies when a query, such as a listing, cannot share an identical query that is in progress.
	// The new query waits up to this long for the earlier query to finish, so that more clients can gather and share
	// the new request. Without a limit, these clients would wait twice as long for a slow listing.
	PreviousListWait = time.Second
	// JoinListFor is the age up to which a list request to S3 accepts new clients that want to share its response.
	// Without the limit, clients that retry would keep joining a request that hangs.
	JoinListFor = 30 * time.Second
	// SweepLists is the minimum interval between two sweeps for expired lists. Each sweep visits all compressed lists.
	SweepLists = time.Second
	// CompareAfter is how long the background comparison of a list with the cache is delayed, so that the client
	// receives the list first.
	CompareAfter = 10 * time.Millisecond
	// MinRenewal applies when a listing from S3 confirms a cached object. The listing renews the object's freshness
	// only if it is at least this much newer than the cached info. Each renewal is a write to the index, and some
	// clients list many times a second.
	MinRenewal = 100 * time.Millisecond
	// ListSpread bounds the time between two nodes applying the same listing to their caches, provided that both do so
	// before a client gets the listing. It is twice the time that node.Announcer waits for the nodes.
	ListSpread = 500 * time.Millisecond
)

// Other nodes.
const (
	// HandOffFor applies after a change of the ring has moved keys to this node. For this long, the node asks a key's
	// former owner before it asks S3. Most objects that are read again are read again within a day.
	HandOffFor = 24 * time.Hour
	// HandOffWait is how long a key's former owner may take to begin its response. The former owner only checks its own
	// store, so a longer delay means that it is overloaded.
	HandOffWait = time.Second
	// InventoryWait is how long a node may take to report which data it has stored. It exceeds HandOffWait, because a
	// node that responds too late counts as empty, which can mean fetching a whole ML model from S3 again.
	InventoryWait = 2 * time.Second
	// OwnerWait applies when this node serves a key in place of the key's owner, and asks that owner. It is how long
	// the owner may take to begin its response. OwnerWait is shorter than HandOffWait, because the reader or another
	// node has already waited for this owner in vain.
	OwnerWait = 250 * time.Millisecond
	// SkippedFor applies after a node was unreachable, so that other nodes skipped it and its successors stored the
	// objects that were read. For this long, the other nodes tell the skipped node in each request that they have
	// skipped it. For the same time after the last such request, the skipped node asks its successors before it asks
	// S3.
	SkippedFor = time.Hour
	// LongPart decides where a broken transfer from another node is retried. A transfer that has lasted this long is
	// retried at the same node, instead of at the next node. Such a late break need not mean that the node has failed:
	// a node also closes the connection of a reader that pauses for a long time.
	LongPart = time.Minute
	// ShortBusyWait is how long a request to a busy node is retried if the response to the client has not begun yet.
	// This time is enough for four retries.
	ShortBusyWait = 750 * time.Millisecond
	// FirstBusyPause is the first pause before a busy node is asked again.
	FirstBusyPause = 50 * time.Millisecond
	// LastBusyPause caps the pause before a busy node is asked again. The pause doubles with each attempt, so that
	// waiting readers add little to the busy node's load.
	LastBusyPause = time.Second
	// AheadTimeout limits a request that asks an owner to make a variant (such as a resized image) in advance. The
	// owner responds at once.
	AheadTimeout = 5 * time.Second
)

// Distribution trees, in which nodes that read the same object relay its bytes to each other.
const (
	// TreeFor is how long an owner keeps an idle distribution tree (see package trees). The time counts from the tree's
	// last request, or from the end of its last response body. Nodes that read an object together start less than
	// TreeFor apart.
	TreeFor = 10 * time.Second
	// RootWait applies when an object's owner tells another node to use the owner itself as its parent in a
	// distribution tree. The owner then keeps its own read of the object open for this long. Otherwise the GET to S3
	// behind that read might end before the other node's next request arrives.
	RootWait = time.Second
	// RelayWait is how long a parent in a distribution tree holds a child's request while the parent waits for its own
	// referral (the owner's answer that says where to get the bytes). The child's request may arrive before that
	// referral.
	RelayWait = 500 * time.Millisecond
	// ParentWait is how long a child in a distribution tree waits for the next bytes from its parent. The wait must
	// allow for the start of a transfer, when all ancestors may still be opening their connections. The limit also ends
	// the wait of nodes that were referred to each other in a cycle.
	ParentWait = 3 * time.Second
	// LagCredit is how long a slow reader may delay the other readers of a relay (a transfer that a node passes on to
	// its children) before the relay drops the slow reader. LagCredit is longer than the pauses that a busy machine
	// causes.
	LagCredit = 1500 * time.Millisecond
	// CrawlAfter detects a relay (a transfer that a node passes on to its children) whose readers are all slow. Once
	// the relay has waited this long in total for its fastest reader, it refuses new readers.
	CrawlAfter = 500 * time.Millisecond
	// CrawledFor applies to a relay (a transfer that a node passes on to its children) that had only slow readers. For
	// this long after it has ended, the relay keeps refusing new readers. The object's owner is not told that a relay
	// has ended, and may still refer nodes to that relay.
	CrawledFor = time.Minute
	// Linger is how long a finished relay (a transfer that a node passes on to its children) keeps its last bytes in
	// memory, for children that come late.
	Linger = 2 * time.Second
	// LoadedFor applies after a node has dropped a slow child from a distribution tree. For this long, the node asks
	// owners not to send it new children, because the child may have been slow only because the node's own network link
	// is saturated.
	LoadedFor = 10 * time.Second
	// ReportEvery is how often a node that relays an object to other nodes reports its progress to the object's owner.
	// On a fast network most transfers end before their first report.
	ReportEvery = time.Second
	// FarBehind is how far a node in a distribution tree must be behind another node before it is worth giving the
	// slower node a new parent. The distance is measured as the time that the slower node needs to receive the bytes in
	// between.
	FarBehind = 2 * time.Second
	// TrialFrom applies to a distribution tree that has only one branch. If the transfer will still take longer than
	// this, the owner starts a second branch, which shows whether the first branch is slow.
	TrialFrom = 5 * time.Second
)

// Chunk fetches.
const (
	// LongPause is how long a fetch must have been paused before other requests may take over the fetch's connection to
	// S3. A reader that keeps up with S3 causes only shorter pauses.
	LongPause = 100 * time.Millisecond
	// SlowChunk is the time that a chunk takes to arrive at 400 MB/s. A fetch whose chunks arrive faster is not split
	// into parallel GETs. Such a fetch would receive all the bytes meant for an additional GET before that GET got its
	// first byte.
	SlowChunk = 2500 * time.Microsecond
	// DiskCheck is how often a fetch that waits for a disk write checks whether the disk hangs or cannot keep up.
	DiskCheck = 100 * time.Millisecond
	// HerdFor is how long a version counts as having concurrent readers (a herd) after two readers have requested the
	// same bytes. During this time, fetches of the version wait for a slow disk instead of skipping writes. Concurrent
	// readers of an object are seldom further apart than HerdFor.
	HerdFor = time.Minute
	// SkipFor applies after a fetch has skipped a write to a slow disk. If a second reader requests the skipped bytes
	// within this time, it counts as a concurrent reader, and fetches then wait for the disk (see HerdFor). A training
	// job that rereads its data in every epoch returns later than SkipFor, and must not be slowed to the speed of the
	// disk.
	SkipFor = 10 * time.Second
	// UnstoredFor is the longest time that a chunk which could not be written to the disk stays in memory for its
	// readers. A slow reader may need minutes for one chunk.
	UnstoredFor = 10 * time.Minute
)

// StallLimit is the default for how long the node retries the rest of a body while S3 delivers no new bytes. It is
// below one minute, because SDKs and load balancers usually give up on a response that sends nothing for a minute.
const StallLimit = 30 * time.Second

// Retries returns the durations of retries and hedges.
func Retries() retry.Timing {
	return retry.Timing{
		// With the default of three attempts, the backoff delays a client's error by less than a second.
		InitialBackoff: 100 * time.Millisecond, MaxBackoff: time.Second,
		// The retry budget does not count the retries of a begun body, so only their backoff limits the load on S3.
		StallLimit: StallLimit, LongBackoff: 2 * time.Second,
		MaxRetryAfter: 3 * time.Second,  // if S3 asks for more, the client gets the error and decides whether to retry
		RetryPeriod:   10 * time.Second, // so the failures of an outage stop limiting retries soon after its end
		// A reader that joins a slow request may be a client that is retrying. WatchEvery is a fraction of AskedLag.
		AskedLag: time.Second, UnaskedLag: 3 * time.Second, WatchEvery: 250 * time.Millisecond,
		AssumedTime: 125 * time.Millisecond, // a request is overdue after eight times this, which equals AskedLag
		LeastTime:   20 * time.Millisecond,  // shorter times come from bytes that were already in the socket's buffer
		// A slow S3 should get few extra requests.
		FirstTrialPause: 2 * time.Second, LastTrialPause: 2 * time.Minute,
	}
}

// Tiers.
const (
	// TierPause applies after a tier (an external store such as Redis) has returned an error. For this long, the node
	// does not fetch the rest of an object from S3 just to write the object to the tier, because that write would
	// probably fail too.
	TierPause = time.Second
	// RewriteUnfresh is how often an object with a freshness lifetime of 0 is written to a tier again, so that its
	// record does not expire in the tier.
	RewriteUnfresh = time.Minute
)

// Sentinel values that are not waits.
const (
	// Expired is the highest TTL that a stale result may have. It is a whole second below zero, because headers carry
	// whole seconds, and a TTL of 0 would look fresh.
	Expired = -time.Second
)
