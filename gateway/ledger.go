package gateway

import (
	"net/http"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Ledger adds up what clients read, by bucket and object name or list prefix. It must be safe for
// concurrent use and not block.
type Ledger interface {
	// CountRead counts an answer with an object or its headers. from is where the bytes came from.
	CountRead(bucket, name string, from object.Source, bytes int64)
	CountList(bucket, prefix string, bytes int64)
	// CountOther counts errors, and answers from the configuration. Refused requests are not counted.
	CountOther(bucket, name string, bytes int64)
}

// notFoundLedger is a Ledger that counts reads of missing objects separately, because S3 bills them.
type notFoundLedger interface {
	CountNotFound(bucket, name string, bytes int64)
}

// countInLedger counts a finished answer in the ledger.
func (c *Core) countInLedger(a *Answer, sent int64) {
	bucket := a.name
	switch {
	case c.ledger == nil, bucket == "":
	case a.document:
		c.ledger.CountList(bucket, a.key.Name, sent)
	case !a.cached:
		c.countOther(a, sent)
	case a.source == object.SourcePeer && a.ownerSource == object.SourceOrigin:
		c.ledger.CountRead(bucket, a.key.Name, object.SourceOrigin, sent)
	default:
		c.ledger.CountRead(bucket, a.key.Name, a.source, sent)
	}
}

// countOther counts an answer without an object or a list. The ledger has a limited number of rows, so
// clients must not be able to fill it with refused requests, or with names of buckets that do not exist.
func (c *Core) countOther(a *Answer, sent int64) {
	separate, isSeparate := c.ledger.(notFoundLedger)
	switch {
	case isSeparate && a.isNotFound() && a.bucket.bucket == object.Every && a.answered.IsZero(): // the bucket may not exist
		separate.CountNotFound(object.Every, "", sent)
	case isSeparate && a.isNotFound():
		separate.CountNotFound(a.name, a.key.Name, sent)
	case a.isRefusal(), a.failure == s3api.ErrNoSuchBucket.Code:
	case a.bucket.bucket == object.Every && a.Status != http.StatusNotFound: // the bucket may not exist
		c.ledger.CountOther(object.Every, "", sent)
	default:
		c.ledger.CountOther(a.name, a.key.Name, sent)
	}
}

// isNotFound reports whether a read of an object got S3's answer, cached or not, that the object does not exist.
func (a *Answer) isNotFound() bool {
	return a.readFailed && !a.cached && (a.failure == "NoSuchKey" || a.failure == "NoSuchVersion")
}

// isRefusal reports whether the request was denied, or got its error before the node was called. It
// is also true for preflights, which no guard checks.
func (a *Answer) isRefusal() bool {
	return a.Status == http.StatusForbidden || a.Status >= 400 && a.answered.IsZero() || a.method == http.MethodOptions
}
