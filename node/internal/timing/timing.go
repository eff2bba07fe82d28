// Package timing defines every duration of the read path, and gives the reason for each. The timeouts of a single
// request are not here: packages origin and peer own those, and the configuration sets them.
package timing

import "time"

// Waits of a reader before its first byte.
const (
	// SmallBodyWait is how long the readers of a small object wait for all of its bytes, so that they wake only once.
	// If the bytes take longer, the readers get the info first, and read the bytes as they arrive.
	SmallBodyWait = 5 * time.Millisecond
	// Hesitation is how long a reader of an open-ended range (bytes=N-) waits before it fetches the first bytes that
	// are not cached, because its client may disconnect meanwhile. It is about as long as S3 needs to send a first
	// byte.
	Hesitation = 25 * time.Millisecond
	// PrecautionWait limits the wait for an optional request to S3 that confirms a cached version, so that a slow or
	// failing S3 does not hold back cached bytes. After the wait, the request continues in the background.
	PrecautionWait = 3 * time.Second
	// DocumentMemoryWait is how long a query may wait for memory. After that its client gets 503, and can try another
	// node.
	DocumentMemoryWait = 2 * time.Second
	// SlowDocument is how long a query keeps its reserved memory while S3 has not responded. The query reserves the
	// memory again when S3 responds.
	SlowDocument = 250 * time.Millisecond
	// RecordMemoryWait is how long the read or write of a tier's record waits for room in the memory budget for
	// fetches. A tier is optional, so the record is skipped if no memory becomes free in time.
	RecordMemoryWait = time.Second
)

// Confirming a version with S3.
const (
	// JustConfirmed is how long a confirmation of a version by S3 also counts for later HEADs from clients, so that a
	// burst of HEADs costs one request to S3.
	JustConfirmed = time.Second
	// MaxExpiring caps the period before an info expires in which S3 must confirm a client's HEAD. That period is the
	// last tenth of the info's lifetime. Without the cap, each HEAD in the last hours of a long lifetime would go to
	// S3.
	MaxExpiring = time.Minute
	// RecheckEvery is the minimum interval between two revalidations of a key that are triggered by clients' failed
	// preconditions. Otherwise any client could force all its requests through to S3.
	RecheckEvery = time.Second
	// RecentGet is how long before a reader's arrival a GET to S3 may have been sent, and still confirm the version for
	// that reader. This applies only if the GET covers all bytes that the reader needs from the extent. Without this
	// allowance, each of many concurrent readers would open a GET for a further extent just to confirm the version.
	RecentGet = time.Second
	// ExpectFor is how long a GET for uncached bytes stays open until their reader arrives. The reader may be late
	// because it is still reading earlier bytes of the object from another node.
	ExpectFor = 30 * time.Second
	// ExpectCheck is how often a paused fetch checks whether ExpectFor has passed. It must poll, because the node's
	// clock has no timers.
	ExpectCheck = time.Second
)

// Purges and lists.
const (
	// PurgeWait is how long this node waits for a purge that another node has already applied. The council commits a
	// purge in milliseconds.
	PurgeWait = 500 * time.Millisecond
	// LaggingFor is how long this node stops sending requests that require a purge to a node that has failed to apply
	// that purge in time. As a result, only one read per second waits for the lagging node.
	LaggingFor = time.Second
	// ReplacedWait is how long a reader that has found a new version at S3 waits for the purge of the old version to
	// complete. A healthy cluster needs less. Without this limit, one failing node would delay the reader by a whole
	// lease period.
	ReplacedWait = 250 * time.Millisecond
	// KeepWait limits the wait for the HEAD that confirms the new version after the purge of the old version. If the
	// HEAD times out, the reader still gets the bytes, but they are not stored.
	KeepWait = time.Second
	// PreviousListWait is how long a query that cannot join an identical query in progress waits for it to finish, so
	// that more clients can gather and share the next request. Without a limit, these clients would wait twice as long
	// for a slow list.
	PreviousListWait = time.Second
	// JoinListFor is how long after a list request was sent to S3 new clients may still join it. Without the limit,
	// clients that retry would keep joining a request that hangs.
	JoinListFor = 30 * time.Second
	// SweepLists is the minimum interval between two sweeps for expired lists. Each sweep visits all compressed lists.
	SweepLists = time.Second
	// CompareAfter is how long the background comparison of a list with the cache is delayed, so that the client
	// receives the list first.
	CompareAfter = 10 * time.Millisecond
	// MinRenewal is how much newer than an info a list must be to renew the info. Each renewal is a write to the index,
	// and some clients list many times a second.
	MinRenewal = 100 * time.Millisecond
	// ListSpread is how much later than this node another node may apply the same list, and still do so before a client
	// gets the list. It is twice the time that node.Announcer waits for the nodes.
	ListSpread = 500 * time.Millisecond
)

// Other nodes.
const (
	// HandOffFor is how long after a change of the ring this node asks the former owners of its keys before it asks S3.
	// Most objects that are read again are read again within a day.
	HandOffFor = 24 * time.Hour
	// HandOffWait is how long a former owner may take to begin its response. The former owner only checks its own
	// store, so a longer delay means that it is overloaded.
	HandOffWait = time.Second
	// InventoryWait is how long a node may take to report which data it has stored. It exceeds HandOffWait, because a
	// node that responds too late counts as empty, which can mean fetching a whole ML model from S3 again.
	InventoryWait = 2 * time.Second
	// OwnerWait is how long a key's current owner may take to begin its response when this node is serving the key in
	// the owner's place. It is shorter than HandOffWait, because the reader or another node has already waited for this
	// owner in vain.
	OwnerWait = 250 * time.Millisecond
	// SkippedFor is how long other nodes keep telling a node that they skipped it because it was unreachable. It is
	// also how long after the last such message the skipped node asks its successors before it asks S3. The successors
	// have stored the objects that were read while the node was unreachable.
	SkippedFor = time.Hour
	// LongPart is the duration after which a broken transfer of a part is retried at the same node, instead of at the
	// next one. Such a late break need not mean that the node has failed: a node also closes the connection of a reader
	// that pauses for a long time.
	LongPart = time.Minute
	// ShortBusyWait is how long a request to a busy node is retried if the response to the client has not begun yet. It
	// allows four retries.
	ShortBusyWait = 750 * time.Millisecond
	// FirstBusyPause is the first pause before a busy node is asked again.
	FirstBusyPause = 50 * time.Millisecond
	// LastBusyPause caps the pause, which doubles with each attempt, so that waiting readers add little to the busy
	// node's load.
	LastBusyPause = time.Second
	// AheadTimeout limits a request that asks an owner to make a variant in advance. The owner responds at once.
	AheadTimeout = 5 * time.Second
)

// Trees.
const (
	// TreeFor is how long an owner keeps a distribution tree (see package trees) after the tree's last request arrived
	// or its last body ended. Nodes that read an object together start less than TreeFor apart.
	TreeFor = 10 * time.Second
	// RootWait is how long an owner keeps its own read of an object open after it has referred a node to the owner
	// itself as the parent. Otherwise the GET to S3 behind that read might end before the node's next request arrives.
	RootWait = time.Second
	// RelayWait is how long a parent waits for its own referral from the owner, because a child's request may arrive
	// before that referral.
	RelayWait = 500 * time.Millisecond
	// ParentWait is how long a child waits for the next bytes from its parent. At the start, all ancestors may still be
	// opening their connections. This limit also breaks a cycle of referrals.
	ParentWait = 3 * time.Second
	// LagCredit is how long a slow reader may delay the other readers of a relay before the relay drops it. It exceeds
	// the pauses that a busy machine causes.
	LagCredit = 1500 * time.Millisecond
	// CrawlAfter is how long a relay must have waited in total for its fastest reader before the relay refuses new
	// readers. Such a wait means that all of its readers are slow.
	CrawlAfter = 500 * time.Millisecond
	// CrawledFor is how long after its end a relay that had only slow readers keeps refusing new readers. The owner is
	// not told that a relay has ended, and may still refer nodes to that relay.
	CrawledFor = time.Minute
	// Linger is how long a relay keeps its last bytes in memory after its end, for children that come late.
	Linger = 2 * time.Second
	// LoadedFor is how long after dropping a slow child a node asks owners not to refer new children to it. The child
	// may have been slow because this node's own network link is saturated.
	LoadedFor = 10 * time.Second
	// ReportEvery is how often a relay reports its progress to the owner. On a fast network most relays end before
	// their first report.
	ReportEvery = time.Second
	// FarBehind is how far one member of a tree must be behind another for a change of its parent to be worthwhile. The
	// distance is measured as the time that the slower member needs to receive the bytes in between.
	FarBehind = 2 * time.Second
	// TrialFrom is how long a transfer must still take for the owner to start a second branch in a tree that has only
	// one. The second branch shows whether the first one is slow.
	TrialFrom = 5 * time.Second
)

// Chunk fetches.
const (
	// LongPause is how long a fetch must have been paused before other requests may take over its connection to S3. It
	// exceeds the pauses caused by a reader that keeps up with S3.
	LongPause = 100 * time.Millisecond
	// SlowChunk is the time that a chunk takes at 400 MB/s. A fetch whose chunks arrive faster is not split into
	// parallel GETs, because it receives a whole part before a new GET would get its first byte.
	SlowChunk = 2500 * time.Microsecond
	// DiskCheck is how often a fetch that waits for a write checks whether the disk hangs or cannot keep up.
	DiskCheck = 100 * time.Millisecond
	// HerdFor is how long a version counts as having concurrent readers (a herd) after two readers have requested the
	// same bytes. While it does, its fetches wait for a slow disk instead of skipping writes. Concurrent readers of an
	// object are seldom further apart than HerdFor.
	HerdFor = time.Minute
	// SkipFor is how long after a fetch has skipped a disk write a second reader of those bytes counts as a concurrent
	// reader, which makes fetches wait for the disk (see HerdFor). A training job that rereads its data in every epoch
	// returns later than SkipFor, and must not be slowed to the speed of the disk.
	SkipFor = 10 * time.Second
	// UnstoredFor is the longest time that a chunk stays in memory because it could not be stored. A slow reader may
	// need minutes for one chunk.
	UnstoredFor = 10 * time.Minute
)

// Retries of failed requests to S3.
const (
	// InitialBackoff is the default for the longest pause before the second attempt. With the default of three
	// attempts, the pauses delay a client's error by less than a second.
	InitialBackoff = 100 * time.Millisecond
	// MaxBackoff is the default cap on the pause between attempts, which doubles each time.
	MaxBackoff = time.Second
	// MaxRetryAfter is the longest Retry-After that the node waits for. If S3 asks for more, the client gets the error
	// and decides whether to retry.
	MaxRetryAfter = 3 * time.Second
	// RetryPeriod is the length of one period of the retry budget. The budget counts only the requests of the current
	// period and the previous one, so the failures of an outage stop limiting retries soon after the outage has ended.
	RetryPeriod = 10 * time.Second
	// StallLimit is the default for how long the node keeps retrying a body that receives no new bytes, once the
	// response to the client has begun. It is below one minute, after which SDKs and load balancers usually give up on
	// a response that sends nothing.
	StallLimit = 30 * time.Second
	// LongBackoff is the longest pause between the retries of a body that is still being retried after the configured
	// number of attempts. The bucket's MaxBackoff applies instead if it is longer. The retry budget does not count such
	// retries, so only their pauses limit the load on S3.
	LongBackoff = 2 * time.Second
)

// Replacing a request to S3 with a new one when it takes far longer than usual.
const (
	// AskedLag is how far a request to S3 must lag behind its expected progress to be replaced when a new reader
	// arrives. Such a reader may be a client that is retrying. The threshold doubles with each replacement.
	AskedLag = time.Second
	// UnaskedLag is how far a request to S3 must lag behind its expected progress to be replaced even if no new reader
	// arrives. It applies only if the usual speed of requests is known.
	UnaskedLag = 3 * time.Second
	// WatchEvery is how often the lag of a slow request to S3 is checked. It is a fraction of AskedLag.
	WatchEvery = 250 * time.Millisecond
	// AssumedTime stands in for the usual time that S3 needs to send a header or a chunk, until enough times have been
	// measured. A request may take eight times the usual time before it lags, and eight times AssumedTime equals
	// AskedLag.
	AssumedTime = 125 * time.Millisecond
	// LeastTime is a lower bound on the usual time that S3 needs to send a header or a chunk. Shorter measurements come
	// from bytes that were already in the socket's buffer.
	LeastTime = 20 * time.Millisecond
	// FirstTrialPause is the pause between the first trial and the second. While all requests to S3 are slow, the node
	// replaces only one of them at a time, as a trial.
	FirstTrialPause = 2 * time.Second
	// LastTrialPause caps the pause between trials (see FirstTrialPause). The pause doubles each time, so that a slow
	// S3 gets few extra requests.
	LastTrialPause = 2 * time.Minute
)

// Tiers.
const (
	// TierPause is how long after a tier has returned an error the node refrains from fetching the rest of an object
	// from S3 just to write the object to the tier. That write would probably fail too.
	TierPause = time.Second
	// RewriteUnfresh is how often an object with a freshness lifetime of 0 is written to a tier again, so that its
	// record does not expire in the tier.
	RewriteUnfresh = time.Minute
)

// Sentinel values that are not waits.
const (
	// Expired is the highest TTL that a stale result may have. Headers carry whole seconds, and a TTL of 0 would look
	// fresh.
	Expired = -time.Second
	// AnyAge is a value for max-age or max-stale in a request that is so high that every cached object meets it.
	AnyAge = 50 * 365 * 24 * time.Hour
)
