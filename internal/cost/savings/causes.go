package savings

import (
	"math"
	"time"

	"rookery/internal/object"
)

// CauseInfo describes a cause of requests to S3.
type CauseInfo struct {
	// Name is the cause in JSON and in metrics.
	Name string
	// Title says in a few words what the requests were.
	Title string
	// Item is the price of each request; "" if the request is free, or costs the same without a cache. Caused.Lists
	// are the exception.
	Item Item
}

// Causes describes each cause. docs/guide/savings.md has a row for each.
var Causes = [object.CauseCount]CauseInfo{
	object.CauseUncached:      {"uncached", "not cached yet", ItemGet},
	object.CauseEvicted:       {"evicted", "evicted (estimate)", ItemGet},
	object.CauseWritten:       {"written", "first read of an upload", ItemGet},
	object.CauseExpired:       {"expired", "expired, and unchanged", ItemGet},
	object.CauseMaxAge:        {"max_age", "expired by its own header, and unchanged", ItemGet},
	object.CauseChanged:       {"changed", "changed or purged", ItemGet},
	object.CauseNoStore:       {"no_store", "not storable by its own header", ItemGet},
	object.CauseExcluded:      {"excluded", "not storable by the configuration", ItemGet},
	object.CauseDisk:          {"disk", "not stored, because the disk was slow or full", ItemGet},
	object.CauseConfirmed:     {"confirmed", "revalidated, because no TTL is set", ItemGet},
	object.CauseNoCache:       {"no_cache", "revalidated because of its own header", ItemGet},
	object.CauseNoLifetime:    {"no_lifetime", "revalidated because of a profile or a lifetime of 0", ItemGet},
	object.CauseHead:          {"head", "revalidated for a HEAD or a range", ItemGet},
	object.CauseRequested:     {"requested", "revalidated at a client's request", ItemGet},
	object.CauseNoLease:       {"no_lease", "revalidated, because the node had no lease", ItemGet},
	object.CausePermission:    {"permission", "a client's permission (auth.s3)", ItemGet},
	object.CauseMissing:       {"missing", "a missing object", ItemGet},
	object.CauseRefused:       {"refused", "refused by S3", ItemGet},
	object.CauseList:          {"list", "a list", ItemList},
	object.CauseRepeatedList:  {"repeated_list", "a listing that repeated an unchanged page", ItemList},
	object.CauseDocument:      {"document", "attributes or tags", ItemList},
	object.CausePrewarm:       {"prewarm", "prewarming", ItemGet},
	object.CausePrefetch:      {"prefetch", "prefetched, and then read", ItemGet},
	object.CauseAbandoned:     {"abandoned", "abandoned before its response", ItemGet},
	object.CauseCheck:         {"check", "a probe or another check by the node", ItemGet},
	object.CauseWrite:         {"write", "a write, or a request that was passed on", ""},
	object.CauseFailed:        {"failed", "failed, usually before a retry", ""},
	object.CauseRefusedClient: {"refused_client", "a client's own signature that S3 refused", ""},
}

// The TTLs that advice suggests. The ledger counts how many requests they would have saved. In a bucket that
// accepts writes they are those of the exclusive profile.
const (
	AdvisedLifetime = 24 * time.Hour // of objects
	// AdvisedExclusive and AdvisedShared are for 404s and lists, with and without that profile.
	AdvisedExclusive = time.Hour
	AdvisedShared    = 5 * time.Minute
	// AdvisedArchiveLists is for the lists of a bucket with the immutable profile, and for lists that repeat too
	// seldom for AdvisedShared.
	AdvisedArchiveLists = time.Hour
)

// Each cause has these figures, from firstCause on.
const (
	causeRequests = iota
	causeBytes
	causeAvoidable // in thousandths of a request
	causeFigures
	// maxCauses is how many causes have room.
	maxCauses = 31
)

// The part of object.CausePrefetch that clients have read. That is known only later and on another node, so it is no
// cause of its own, but has the room of the last one.
const (
	UsedGuesses = firstCause + causeFigures*(maxCauses-1) + iota
	UsedGuessBytes
)

// exclusiveOnlyFigures have Caused.ExclusiveOnly in thousandths of a request, for the causes that need it. They have
// the room of the last cause but one.
var exclusiveOnlyFigures = map[object.Cause]Figure{
	object.CauseNoLifetime:   UsedGuesses - 3,
	object.CauseMissing:      UsedGuesses - 2,
	object.CauseRepeatedList: UsedGuesses - 1,
}

// WastedGuesses describes the rest of object.CausePrefetch.
var WastedGuesses = CauseInfo{"prefetch_wasted", "prefetched, but not read", ItemGet}

// Guesses divides the figures of object.CausePrefetch.
func (c *Counts) Guesses() (used, wasted Caused) {
	all := c.Caused(object.CausePrefetch)
	used = Caused{Requests: min(all.Requests, c[UsedGuesses]), Bytes: min(all.Bytes, c[UsedGuessBytes])}
	return used, Caused{Requests: all.Requests - used.Requests, Bytes: all.Bytes - used.Bytes}
}

var _ [maxCauses - 2 - object.CauseCount]struct{} // the compiler checks that all causes have room

func figureOf(c object.Cause, part Figure) Figure { return firstCause + causeFigures*Figure(c) + part }

// Caused are the requests to S3 that have one cause.
type Caused struct {
	Requests, Bytes uint64
	// Lists are the Requests of object.CauseCheck that have the price of a list. AddCaused ignores them.
	Lists uint64
	// Avoidable is how many of the requests the advice for the cause would have saved. A request counts in part if it
	// would still be needed now and then.
	Avoidable float64
	// ExclusiveOnly is the part of Avoidable that only the exclusive profile would have saved, and not the TTLs
	// for a bucket with other writers. For lists, AdvisedArchiveLists would have saved it too.
	ExclusiveOnly float64
}

// Caused returns the figures of a cause.
func (c *Counts) Caused(cause object.Cause) Caused {
	caused := Caused{
		Requests: c[figureOf(cause, causeRequests)], Bytes: c[figureOf(cause, causeBytes)],
		Avoidable: float64(c[figureOf(cause, causeAvoidable)]) / 1000,
	}
	if f, ok := exclusiveOnlyFigures[cause]; ok {
		caused.ExclusiveOnly = float64(c[f]) / 1000
	}
	if cause == object.CauseCheck {
		caused.Lists = min(caused.Requests, c.listsOfChecks())
	}
	return caused
}

// listsOfChecks returns the billed lists that no cause with a list's price explains. They need no figure of their own,
// so the ledgers of all releases have them.
func (c *Counts) listsOfChecks() uint64 {
	explained := c[S3FailedLists]
	for cause := range object.CauseCount {
		if Causes[cause].Item == ItemList {
			explained += c[figureOf(cause, causeRequests)]
		}
	}
	return c[S3Lists] - min(explained, c[S3Lists])
}

// AddCaused adds to the figures of a cause.
func (c *Counts) AddCaused(cause object.Cause, more Caused) {
	c[figureOf(cause, causeRequests)] += more.Requests
	c[figureOf(cause, causeBytes)] += more.Bytes
	c[figureOf(cause, causeAvoidable)] += uint64(math.Round(1000 * more.Avoidable))
	if f, ok := exclusiveOnlyFigures[cause]; ok {
		c[f] += uint64(math.Round(1000 * more.ExclusiveOnly))
	}
}

// Cost returns what the requests of a cause and their bytes have cost.
func (r *Rates) Cost(cause object.Cause, c Caused) float64 {
	return float64(c.Requests-c.Lists)*r.Of(Causes[cause].Item) + float64(c.Lists)*r.List + float64(c.Bytes)*r.Fetch
}

// Unexplained returns the requests without a cause, which releases up to 0.4.0 have counted, and their cost.
func (r *Rates) Unexplained(c *Counts) (rest Caused, cost float64) {
	rest = Caused{Requests: c[S3Gets] + c[S3Heads] + c[S3Lists], Bytes: c[S3Bytes]}
	cost = Paid.cost(c, &Rates{Get: r.Get, List: r.List, Fetch: r.Fetch})
	for cause := range object.CauseCount {
		caused := c.Caused(cause)
		if cause != object.CauseWrite && cause != object.CauseRefusedClient { // these are in no other figure
			rest.Requests -= min(caused.Requests, rest.Requests)
		}
		rest.Bytes, cost = rest.Bytes-min(caused.Bytes, rest.Bytes), cost-r.Cost(cause, caused)
	}
	return rest, max(cost, 0)
}

// CountFetched counts bytes that S3 has sent for a request with a cause.
func (l *Ledger) CountFetched(bucket, key string, cause object.Cause, bytes int64) {
	c := l.live.hold(accountOf(bucket, key, l.live.depth))
	defer l.live.release()
	c[S3Bytes].Add(uint64(bytes))
	c[figureOf(cause, causeBytes)].Add(uint64(bytes))
}
