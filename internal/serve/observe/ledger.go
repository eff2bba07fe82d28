package observe

import (
	"net/http"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// Ledger adds up what clients read, by bucket and object name or list prefix. It must be safe for
// concurrent use and not block.
type Ledger interface {
	// CountRead counts a response with an object or its headers. from is where the bytes came from.
	CountRead(bucket, name string, from object.Source, bytes int64)
	CountList(bucket, prefix string, bytes int64)
	// CountOther counts errors, and answers from the configuration. Refused requests are not counted.
	CountOther(bucket, name string, bytes int64)
}

// notFoundLedger is a Ledger that counts reads of missing objects separately, because S3 bills them.
type notFoundLedger interface {
	CountNotFound(bucket, name string, bytes int64)
}

// confirmedLedger is a Ledger that also counts the reads from the cache that S3 had to confirm.
type confirmedLedger interface {
	CountConfirmed(bucket, name string)
}

// unbilledLedger is a Ledger that also has a use for the reads of routes with Unbilled.
type unbilledLedger interface {
	CountUnbilled(bucket, name string)
}

// unbilledCounter counts the reads of a route with Unbilled.
type unbilledCounter struct{ ledger unbilledLedger }

func (c unbilledCounter) Done(e *serve.Event) {
	if e.Cached {
		c.ledger.CountUnbilled(e.Bucket, e.Key.Name)
	}
}

// ledgerCounter counts the requests of one route in the ledger.
type ledgerCounter struct {
	ledger  Ledger
	isEvery bool // the route is that of object.Every
}

// Done counts a list under its prefix, like the request to S3 that it may cause.
func (c *ledgerCounter) Done(e *serve.Event) {
	name := e.Key.Name
	if e.Kind == s3api.ListObjects {
		name = e.Name
	}
	c.count(e, name, "")
}

// count counts a request under a name, or under unverified if its bucket may not exist.
func (c *ledgerCounter) count(e *serve.Event, name, unverified string) {
	bucket := e.Bucket
	switch {
	case e.IsRelayed:
		c.ledger.CountRead(object.Every, unverified, object.SourceOrigin, e.Sent)
	case e.IsDocument:
		c.ledger.CountList(bucket, name, e.Sent)
	case !e.Cached:
		c.countOther(e, name, unverified)
	case e.Source == object.SourcePeer && e.OwnerSource == object.SourceOrigin:
		c.ledger.CountRead(bucket, name, object.SourceOrigin, e.Sent)
	default:
		c.ledger.CountRead(bucket, name, e.Source, e.Sent)
		if e.Outcome == object.Revalidated || e.AskedPermission {
			c.countConfirmed(e, name)
		}
	}
}

func (c *ledgerCounter) countConfirmed(e *serve.Event, name string) {
	isCached := e.Source != object.SourceOrigin && e.Source != object.SourceNone
	if separate, ok := c.ledger.(confirmedLedger); ok && isCached {
		separate.CountConfirmed(e.Bucket, name)
	}
}

// countOther counts a response without an object or a list. The ledger has a limited number of rows, so
// clients must not be able to fill it with refused requests, or with names of buckets that do not exist.
func (c *ledgerCounter) countOther(e *serve.Event, name, unverified string) {
	separate, isSeparate := c.ledger.(notFoundLedger)
	switch {
	case isSeparate && isNotFound(e) && c.isEvery && e.Answered.IsZero(): // the bucket may not exist
		separate.CountNotFound(object.Every, unverified, e.Sent)
	case isSeparate && isNotFound(e):
		separate.CountNotFound(e.Bucket, name, e.Sent)
	case isRefusal(e), e.Failure == s3api.ErrNoSuchBucket.Code:
	case c.isEvery && e.Status != http.StatusNotFound: // the bucket may not exist
		c.ledger.CountOther(object.Every, unverified, e.Sent)
	default:
		c.ledger.CountOther(e.Bucket, name, e.Sent)
	}
}

// isNotFound reports whether a read of an object got S3's answer, cached or not, that the object does not exist.
func isNotFound(e *serve.Event) bool {
	return e.ReadFailed && !e.Cached && (e.Failure == "NoSuchKey" || e.Failure == "NoSuchVersion")
}

// isRefusal reports whether the request was denied, or got its error before the node was called. It
// is also true for preflights, which no guard checks.
func isRefusal(e *serve.Event) bool {
	return e.Status == http.StatusForbidden || e.Status >= 400 && e.Answered.IsZero() || e.Method == http.MethodOptions
}
