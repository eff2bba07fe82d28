package object

// Cause is why a node has sent a request to S3. Each request has one.
type Cause uint8

// The causes. Their numbers are stored in the savings ledger, so new ones go to the end. Package savings describes
// each.
const (
	CauseUncached Cause = iota
	CauseEvicted
	CauseWritten
	CauseExpired
	CauseChanged
	CauseHead
	CauseMissing
	CauseList
	CauseRepeatedList
	CauseWrite
	CausePrewarm
	CauseFailed
	CauseNoCache
	CauseMaxAge
	CauseNoLifetime
	CauseRequested
	CauseNoLease
	CausePermission
	CauseNoStore
	CauseExcluded
	CauseDisk
	CauseRefused
	CauseRefusedClient
	CauseDocument
	CauseAbandoned
	CauseCheck
	CausePrefetch
	CauseConfirmed
	// CauseCount is the number of causes.
	CauseCount
)

// Motive is what a node knows about the cause of a GET or HEAD before it sends it. S3's response may show another
// cause: the object may have changed, be missing, or forbid caching. Immutable.
type Motive struct {
	Cause Cause
	// Cached is the info that the request revalidates; nil if there is none.
	Cached *Info
	// Rules are those for the object.
	Rules *Freshness
}

// Reply is a read or a query that S3 has answered, with a status below 500. Its names are those that clients see.
type Reply struct {
	Motive       *Motive // nil for the further bytes of a version, and for the node's own checks
	IsBackground bool    // no client waits for it
	Err          error

	Key     Key
	Info    *Info    // nil if the response has none
	Fetched *Fetched // nil except for a GET that has succeeded; without its Body

	Query    *Query    // nil for a read
	Document *Document // nil after an error
}
