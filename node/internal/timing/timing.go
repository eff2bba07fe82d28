// Package timing has every duration of the read path, each with its reason. The timeouts of a single request are not
// here: packages origin and peer own those, and the configuration sets them.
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
	// PrecautionWait limits the wait for a confirmation that may fail without harm, so that a sick S3 does not hold up
	// cached bytes. Its request goes on in the background.
	PrecautionWait = 3 * time.Second
	// DocumentMemoryWait is how long a query may wait for memory. After that its client gets 503, and can try another
	// node.
	DocumentMemoryWait = 2 * time.Second
	// SlowDocument is how long a query keeps its memory while S3 is silent. It reserves it again when S3 responds.
	SlowDocument = 250 * time.Millisecond
	// RecordMemoryWait is how long a tier's record waits for its part of the memory for fetches. A tier is optional, so
	// the record is skipped after that.
	RecordMemoryWait = time.Second
)

// Confirming a version with S3.
const (
	// JustConfirmed is the age below which no HEAD is confirmed again, so that a burst of HEADs costs one request.
	JustConfirmed = time.Second
	// MaxExpiring limits the period in which an info counts as expiring soon, which is the last tenth of its lifetime.
	// Otherwise each HEAD in the last hours of a long lifetime would go to S3.
	MaxExpiring = time.Minute
	// RecheckEvery is how often clients' failed conditions may make S3 confirm one key. Otherwise any client could send
	// all its requests to S3.
	RecheckEvery = time.Second
	// RecentGet is how long a GET from before the reader's arrival counts as evidence, if it has all the bytes that the
	// reader needs of the extent. Otherwise each reader of a herd would open the GET of a further extent.
	RecentGet = time.Second
	// ExpectFor is how long the GET of a gap stays open for a reader that is still at another node.
	ExpectFor = 30 * time.Second
	// ExpectCheck is how often a paused fetch compares ExpectFor with the node's clock, which has no timers.
	ExpectCheck = time.Second
)

// Purges and lists.
const (
	// PurgeWait is how long this node waits for a purge that another node has already applied. The council commits a
	// purge in milliseconds.
	PurgeWait = 500 * time.Millisecond
	// LaggingFor is how long a node that failed to apply a purge in time gets no requests that name this purge. So only
	// one read per second waits for it.
	LaggingFor = time.Second
	// ReplacedWait is how long a result with the new version waits for the purge of the old one. A healthy cluster
	// needs less, and a sick node would delay the result by a whole lease.
	ReplacedWait = 250 * time.Millisecond
	// KeepWait limits the wait for the HEAD that confirms the new bytes after that purge. Without its response the
	// reader still gets the bytes, but they are not stored.
	KeepWait = time.Second
	// PreviousListWait is how long a query waits for the same one that is at S3, so that its clients share the next
	// request. Without a limit, a slow list would take them twice its time.
	PreviousListWait = time.Second
	// JoinListFor is how long clients may join a list that is at S3. One that hangs must not hold up their retries.
	JoinListFor = 30 * time.Second
	// SweepLists is the least time between two searches for expired lists, each of which visits all compressed ones.
	SweepLists = time.Second
	// CompareAfter is how long a list waits before it is compared in the background, so that its client gets it first.
	CompareAfter = 10 * time.Millisecond
	// MinRenewal is by how much a list must be newer than an info to renew it. Each renewal is a write to the index,
	// and some clients list many times a second.
	MinRenewal = 100 * time.Millisecond
	// ListSpread is the longest time by which another node may apply a list later than this one, before a client gets
	// the list. It is twice the time that node.Announcer waits for the nodes.
	ListSpread = 500 * time.Millisecond
)

// Other nodes.
const (
	// HandOffFor is how long after a change of the ring this node asks the former owners of its keys before it asks S3.
	// Most objects that are read again are read within a day.
	HandOffFor = 24 * time.Hour
	// HandOffWait is how long a former owner may take to begin its response. It only looks into its own store, so a
	// slower one is overloaded.
	HandOffWait = time.Second
	// InventoryWait is how long a node may take to say what it has stored. It exceeds HandOffWait, because a missed
	// response can cost the fetch of a whole model.
	InventoryWait = 2 * time.Second
	// OwnerWait replaces HandOffWait for the current owner, if this node stands in for it. It is short because the
	// reader, or another node, has already waited for this owner in vain.
	OwnerWait = 250 * time.Millisecond
	// SkippedFor is how long other nodes tell a node that it was skipped, and how long after that the node asks its
	// successors before S3. They have stored what was read while it did not answer.
	SkippedFor = time.Hour
	// LongPart is the age from which a part that breaks off is requested from the same node again. A node closes the
	// connection of a reader that pauses for long.
	LongPart = time.Minute
	// ShortBusyWait is how long a busy node is asked again for a read that may still be refused. That allows four
	// further attempts.
	ShortBusyWait = 750 * time.Millisecond
	// FirstBusyPause is the first pause before a busy node is asked again.
	FirstBusyPause = 50 * time.Millisecond
	// LastBusyPause is the limit up to which that pause doubles, so that waiting readers add little to the node's load.
	LastBusyPause = time.Second
	// AheadTimeout limits the sending of a request for a variant that has no reader. The owner answers at once.
	AheadTimeout = 5 * time.Second
)

// Trees.
const (
	// TreeFor is how long an owner keeps a tree after its last request or body. A herd starts closer together.
	TreeFor = 10 * time.Second
	// RootWait is how long an owner keeps a body open for the node that it has told to read from it. Otherwise the
	// body's GET might end before that node is back.
	RootWait = time.Second
	// RelayWait is how long a parent waits for its own referral, which its child's request may have overtaken.
	RelayWait = 500 * time.Millisecond
	// ParentWait is how long a parent may take for a child's next bytes. At first, all nodes above it may still be
	// opening their connections. This limit also ends a cycle of referrals.
	ParentWait = 3 * time.Second
	// LagCredit is how long a reader may hold up the other readers of a relay. A busy machine causes shorter pauses.
	LagCredit = 1500 * time.Millisecond
	// CrawlAfter is how long a relay must have waited for all of its readers before it refuses new ones.
	CrawlAfter = 500 * time.Millisecond
	// CrawledFor is how long such a relay still refuses readers after its end, of which the owner is not told.
	CrawledFor = time.Minute
	// Linger is how long a relay keeps its last bytes in memory after its end, for children that come late.
	Linger = 2 * time.Second
	// LoadedFor is how long a node that has dropped a child asks to get no new ones. Its own link may be the cause.
	LoadedFor = 10 * time.Second
	// ReportEvery is how often a relay tells the owner how far it has come. On a fast network most relays end sooner.
	ReportEvery = time.Second
	// FarBehind is the distance between two members of a tree, at the speed of the slower one, from which a new parent
	// pays.
	FarBehind = 2 * time.Second
	// TrialFrom is the time that a tree with only one branch must still need before the owner starts a second one.
	TrialFrom = 5 * time.Second
)

// Chunk fetches.
const (
	// LongPause is how long a fetch pauses before other requests may have its connection. A reader that keeps up with
	// S3 causes shorter pauses.
	LongPause = 100 * time.Millisecond
	// SlowChunk is how long S3 takes for a chunk at 400 MB/s. With a faster connection, a part arrives before a new
	// request has its first byte, so the fetch is not split.
	SlowChunk = 2500 * time.Microsecond
	// DiskCheck is how often a fetch that waits for a write checks whether the disk hangs or stays behind.
	DiskCheck = 100 * time.Millisecond
	// HerdFor is for how long after two readers have wanted the same bytes the fetches of that version wait for a slow
	// disk. The readers of a herd are seldom further apart.
	HerdFor = time.Minute
	// SkipFor is for how long after a skipped write a second reader of its bytes makes a herd. A job that reads its
	// data in epochs returns later, and must not be held to the speed of the disk.
	SkipFor = 10 * time.Second
	// UnstoredFor is the longest time that a chunk stays in memory because it could not be stored. A slow reader may
	// need minutes for one chunk.
	UnstoredFor = 10 * time.Minute
)

// Retries of failed requests to S3.
const (
	// InitialBackoff is the default of the longest pause before a second attempt. With the default of three attempts,
	// the pauses delay a client's error by less than a second.
	InitialBackoff = 100 * time.Millisecond
	// MaxBackoff is the default of the limit up to which that pause doubles.
	MaxBackoff = time.Second
	// MaxRetryAfter is the longest Retry-After that is waited for. With a longer one the client gets the error and
	// decides itself.
	MaxRetryAfter = 3 * time.Second
	// RetryPeriod is the period of the retry budget, which counts the current period and the last one. So an outage
	// stops limiting retries soon after it has ended.
	RetryPeriod = 10 * time.Second
	// StallLimit is the default of how long a body that has begun is retried without progress. It is below the minute
	// after which SDKs and load balancers usually give up a silent response.
	StallLimit = 30 * time.Second
	// LongBackoff is the longest pause of a body that has spent its attempts, unless the bucket's longest backoff is
	// longer. Such retries are outside the retry budget, so their pauses limit the load on S3.
	LongBackoff = 2 * time.Second
)

// Replacing requests to S3 that are far behind.
const (
	// AskedLag is how far a request must be behind to be replaced when a new reader arrives, which may be a client's
	// retry. It doubles with each replacement.
	AskedLag = time.Second
	// UnaskedLag replaces AskedLag while no reader arrives. It applies only if the usual speed is known.
	UnaskedLag = 3 * time.Second
	// WatchEvery is how often a request that takes long is checked. It is a fraction of AskedLag.
	WatchEvery = 250 * time.Millisecond
	// AssumedTime is the usual time for a header and for a chunk until there are enough samples. A request may take
	// eight times as long, which is AskedLag.
	AssumedTime = 125 * time.Millisecond
	// LeastTime is the lowest usual time. Shorter samples are of bytes that were waiting in the socket.
	LeastTime = 20 * time.Millisecond
	// FirstTrialPause is the pause after the first trial. While all requests are slow, one is replaced only as a trial.
	FirstTrialPause = 2 * time.Second
	// LastTrialPause is the limit up to which that pause doubles, so that a slow S3 gets few further requests.
	LastTrialPause = 2 * time.Minute
)

// Tiers.
const (
	// TierPause is how long after an error of a tier S3 is not asked for the rest of an object to write its record.
	// That write would probably fail too.
	TierPause = time.Second
	// RewriteUnfresh is how often the record of an object that is never fresh is written again. That keeps it from
	// expiring in the tier.
	RewriteUnfresh = time.Minute
)

// Values that stand for something else than a wait.
const (
	// Expired is the highest TTL of a stale result. Headers have whole seconds, and 0 would look fresh.
	Expired = -time.Second
	// AnyAge is a limit in a request's cache directives that every object meets.
	AnyAge = 50 * 365 * 24 * time.Hour
)
