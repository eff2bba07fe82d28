// Package timing defines every duration of the read path, and gives the reason for each. The timeouts of a single
// request are not here: packages origin and peer own those, and the configuration sets them.
package timing

import "time"

// Waits of a reader before its first byte.
const (
	// SmallBodyWait is how long the readers of a small object wait for all of its bytes, so that they wake only once.
	// After that they get the info, and read the bytes as they arrive.
	SmallBodyWait = 5 * time.Millisecond
	// Hesitation is how long a reader of an open range waits before its first gap is fetched, because its client may
	// leave meanwhile. It is about as long as S3 needs for a first byte.
	Hesitation = 25 * time.Millisecond
	// PrecautionWait limits the wait for an optional confirmation, so that a slow or failing S3 does not delay cached
	// bytes. The request continues in the background.
	PrecautionWait = 3 * time.Second
	// DocumentMemoryWait is how long a query may wait for memory. After that its client gets 503, and can try another
	// node.
	DocumentMemoryWait = 2 * time.Second
	// SlowDocument is how long a query keeps its reserved memory while S3 has not responded. The query reserves the
	// memory again when S3 responds.
	SlowDocument = 250 * time.Millisecond
	// RecordMemoryWait is how long a tier's record waits for its part of the memory for fetches. A tier is optional, so
	// the record is skipped after that.
	RecordMemoryWait = time.Second
)

// Confirming a version with S3.
const (
	// JustConfirmed is how long after a confirmation by S3 a client's HEAD needs no new confirmation, so that a burst
	// of HEADs costs one request.
	JustConfirmed = time.Second
	// MaxExpiring limits the period in which an info counts as expiring soon, which is the last tenth of its lifetime.
	// Otherwise each HEAD in the last hours of a long lifetime would go to S3.
	MaxExpiring = time.Minute
	// RecheckEvery is the minimum interval between two revalidations of a key that are triggered by clients' failed
	// preconditions. Otherwise any client could force all its requests through to S3.
	RecheckEvery = time.Second
	// RecentGet is how long a GET that was sent before the reader arrived still confirms the version. This applies only
	// if the GET covers all bytes that the reader needs of the extent. Otherwise each of many concurrent readers would
	// open a GET for a further extent.
	RecentGet = time.Second
	// ExpectFor is how long the GET of a gap stays open for a reader that is still reading earlier bytes from another
	// node.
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
	// LaggingFor is how long requests that require a purge are withheld from a node that failed to apply this purge in
	// time. So only one read per second waits for that node.
	LaggingFor = time.Second
	// ReplacedWait is how long a result with the new version waits for the purge of the old one. A healthy cluster
	// needs less, and without this limit one failing node would delay the result by a whole lease period.
	ReplacedWait = 250 * time.Millisecond
	// KeepWait limits the wait for the HEAD that confirms the new version after the purge of the old version. If the
	// HEAD times out, the reader still gets the bytes, but they are not stored.
	KeepWait = time.Second
	// PreviousListWait is how long a query waits for an identical query that is in progress, so that more clients can
	// share the next request. Without a limit, these clients would wait twice as long for a slow list.
	PreviousListWait = time.Second
	// JoinListFor is how long clients may join a list request that is in progress. The limit keeps a request that hangs
	// from blocking the clients' retries.
	JoinListFor = 30 * time.Second
	// SweepLists is the minimum interval between two sweeps for expired lists. Each sweep visits all compressed lists.
	SweepLists = time.Second
	// CompareAfter is how long a list waits before it is compared in the background, so that its client gets it first.
	CompareAfter = 10 * time.Millisecond
	// MinRenewal is how much newer than an info a list must be to renew the info. Each renewal is a write to the index,
	// and some clients list many times a second.
	MinRenewal = 100 * time.Millisecond
	// ListSpread is the maximum delay between this node and another node applying the same list, before a client gets
	// the list. It is twice the time that node.Announcer waits for the nodes.
	ListSpread = 500 * time.Millisecond
)

// Other nodes.
const (
	// HandOffFor is how long this node asks the former owners of its keys before S3, after its ring has changed. Most
	// objects that are read again are read within a day.
	HandOffFor = 24 * time.Hour
	// HandOffWait is how long a former owner may take to begin its response. The former owner only checks its own
	// store, so a longer delay means that it is overloaded.
	HandOffWait = time.Second
	// InventoryWait is how long a node may take to report which data it has stored. It exceeds HandOffWait, because a
	// missed response can mean fetching a whole ML model from S3 again.
	InventoryWait = 2 * time.Second
	// OwnerWait is how long the current owner may take to begin its response while this node stands in for it. It is
	// shorter than HandOffWait, because the reader or another node has already waited for this owner in vain.
	OwnerWait = 250 * time.Millisecond
	// SkippedFor is how long other nodes tell a node that it was skipped, and how long after that the node asks its
	// successors before S3. The successors have stored the objects that were read while the node was unreachable.
	SkippedFor = time.Hour
	// LongPart is how long a part must have been open so that, if it breaks off, it is requested from the same node
	// again. Such a break need not be a failure: a node closes the connection of a reader that pauses for long.
	LongPart = time.Minute
	// ShortBusyWait is how long a request to a busy node is retried before the client's response has begun. It allows
	// four further attempts.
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
	// TreeFor is how long an owner keeps a tree after its last request or body. Nodes that read an object together
	// start within a shorter time of each other.
	TreeFor = 10 * time.Second
	// RootWait is how long an owner keeps a body open after it has referred a node to itself. Otherwise the body's GET
	// might end before the node's next request arrives.
	RootWait = time.Second
	// RelayWait is how long a parent waits for its own referral from the owner, because a child's request may arrive
	// before that referral.
	RelayWait = 500 * time.Millisecond
	// ParentWait is how long a child waits for the next bytes from its parent. At the start, all ancestors may still be
	// opening their connections. This limit also breaks a cycle of referrals.
	ParentWait = 3 * time.Second
	// LagCredit is how long a reader may delay the other readers of a relay. It exceeds the pauses that a busy machine
	// causes.
	LagCredit = 1500 * time.Millisecond
	// CrawlAfter is how long a relay must have waited for even its fastest reader before it refuses new readers.
	CrawlAfter = 500 * time.Millisecond
	// CrawledFor is how long a relay with only slow readers keeps refusing new readers after it has ended. The owner is
	// not told that a relay has ended, and may still refer nodes to it.
	CrawledFor = time.Minute
	// Linger is how long a relay keeps its last bytes in memory after its end, for children that come late.
	Linger = 2 * time.Second
	// LoadedFor is how long a node asks owners not to send it new children after it has dropped a slow child. The
	// node's own link may have been the cause.
	LoadedFor = 10 * time.Second
	// ReportEvery is how often a relay tells the owner how far it has come. On a fast network most relays end sooner.
	ReportEvery = time.Second
	// FarBehind is the distance between two members of a tree at which changing the parent is worthwhile. It is
	// measured as the time that the slower member needs to cover the distance.
	FarBehind = 2 * time.Second
	// TrialFrom is the minimum remaining transfer time for which the owner tries a second branch in a tree that has
	// only one.
	TrialFrom = 5 * time.Second
)

// Chunk fetches.
const (
	// LongPause is how long a fetch must pause before other requests may take its connection. It exceeds the pauses
	// caused by a reader that keeps up with S3.
	LongPause = 100 * time.Millisecond
	// SlowChunk is the time that a chunk takes at 400 MB/s. Over a faster connection, a whole part arrives before a new
	// request would get its first byte, so the fetch is not split.
	SlowChunk = 2500 * time.Microsecond
	// DiskCheck is how often a fetch that waits for a write checks whether the disk hangs or cannot keep up.
	DiskCheck = 100 * time.Millisecond
	// HerdFor is how long the fetches of a version wait for a slow disk, instead of skipping writes, after two readers
	// have wanted the same bytes. Concurrent readers of an object are seldom further apart.
	HerdFor = time.Minute
	// SkipFor is how long after a skipped write a second reader of the same bytes counts as a herd. A job that reads
	// its data in epochs returns later than this, and must not be slowed to the speed of the disk.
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
	// RetryPeriod is the period of the retry budget, which counts the current period and the last one. So an outage
	// stops limiting retries soon after it has ended.
	RetryPeriod = 10 * time.Second
	// StallLimit is the default for how long a body is retried without progress once its response has begun. It is
	// below one minute, after which SDKs and load balancers usually give up on a silent response.
	StallLimit = 30 * time.Second
	// LongBackoff is the longest pause between the retries of a body that has used up its attempts, unless the bucket's
	// MaxBackoff is longer. Such retries are outside the retry budget, so only their pauses limit the load on S3.
	LongBackoff = 2 * time.Second
)

// Replacing requests to S3 that are far behind.
const (
	// AskedLag is how far a request must be behind to be replaced when a new reader arrives. Such a reader may be a
	// client that is retrying. The threshold doubles with each replacement.
	AskedLag = time.Second
	// UnaskedLag is how far a request must be behind to be replaced although no new reader arrives. It applies only if
	// the usual speed is known.
	UnaskedLag = 3 * time.Second
	// WatchEvery is how often a request that takes long is checked. It is a fraction of AskedLag.
	WatchEvery = 250 * time.Millisecond
	// AssumedTime is used as the usual time for a header or a chunk until there are enough samples. A request may take
	// eight times as long, which equals AskedLag.
	AssumedTime = 125 * time.Millisecond
	// LeastTime is a lower bound on the usual time. Shorter samples come from bytes that were already in the socket.
	LeastTime = 20 * time.Millisecond
	// FirstTrialPause is the pause after the first trial. A trial replaces one request while all requests are slow.
	FirstTrialPause = 2 * time.Second
	// LastTrialPause caps the pause between trials, which doubles each time, so that a slow S3 gets few extra requests.
	LastTrialPause = 2 * time.Minute
)

// Tiers.
const (
	// TierPause is how long after a tier's error the node does not fetch the rest of an object from S3 just to write
	// its record. The write would probably fail too.
	TierPause = time.Second
	// RewriteUnfresh is how often the record of an object that is never fresh is written again. That keeps it from
	// expiring in the tier.
	RewriteUnfresh = time.Minute
)

// Sentinel values that are not waits.
const (
	// Expired is the highest TTL that a stale result may have. Headers carry whole seconds, and a TTL of 0 would look
	// fresh.
	Expired = -time.Second
	// AnyAge is an age limit for a request's cache directives that is so high that every object meets it.
	AnyAge = 50 * 365 * 24 * time.Hour
)
