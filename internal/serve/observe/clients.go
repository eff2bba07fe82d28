package observe

import (
	"net/http"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// ClientLedger is a Ledger whose names are those of serve.Event.ClientName.
type ClientLedger interface {
	Ledger
	// CountMiss also counts a request that needed S3, and the bytes that it got from there.
	CountMiss(bucket, client string, isList bool, bytes int64)
}

// Clients returns the observer that counts the requests to a bucket by client, as Options.Ledger counts them by name.
func Clients(ledger ClientLedger, r *serve.Route) serve.Observer {
	counter := &ledgerCounter{ledger: ledger, isEvery: r.Bucket == object.Every}
	return observerFunc(func(e *serve.Event) {
		client := e.ClientName()
		counter.count(e, client, client)
		bucketExists := e.Cached || !counter.isEvery || (isNotFound(e) && !e.Answered.IsZero())
		if !neededS3(e) || isFree(e) || !bucketExists || e.Denied != "" {
			return
		}
		bucket, fetched := e.Bucket, int64(0)
		if e.IsRelayed {
			bucket = object.Every
		}
		if e.Cached && (e.Outcome == object.Miss || e.Outcome == object.Bypass) {
			fetched = e.Sent
		}
		ledger.CountMiss(bucket, client, e.IsDocument, fetched)
	})
}

// isFree reports whether a read that needed S3 gets no share of the requests that are apportioned. S3 does not bill a
// failure, and the revalidation behind a stale response is charged to the client that has started it.
func isFree(e *serve.Event) bool {
	isStale := e.Cached && e.Outcome == object.Stale && !e.AskedPermission
	return isStale || e.Status >= http.StatusInternalServerError
}
