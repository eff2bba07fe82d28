package observe

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// errorStatuses is the number of statuses from 400 to 599.
const errorStatuses = 200

// kindCounters count the responses of one route that rookery_requests_total does not tell apart: lists, writes, errors
// by their status, S3's denials, and hits that needed S3's permission.
type kindCounters struct {
	set    *metrics.Set
	bucket string
	// lists, writes and denied are nil for requests without a bucket.
	lists, writes, denied *metrics.Counter
	errors                *[errorStatuses]atomic.Pointer[metrics.Counter]
	permitted             [sources]*metrics.Counter // nil without S3Access, and for sources that are no cache
}

func newKindCounters(set *metrics.Set, r *serve.Route) kindCounters {
	c := kindCounters{set: set, bucket: r.Bucket, errors: new([errorStatuses]atomic.Pointer[metrics.Counter])}
	// These series exist from the start, so that their rates begin at zero.
	c.ofStatus(http.StatusForbidden)
	c.ofStatus(http.StatusServiceUnavailable)
	if r.Bucket != "" {
		c.lists = set.GetOrCreateCounter(fmt.Sprintf("rookery_client_lists_total{bucket=%q}", r.Bucket))
		c.writes = set.GetOrCreateCounter(fmt.Sprintf("rookery_client_writes_total{bucket=%q}", r.Bucket))
		c.denied = set.GetOrCreateCounter(fmt.Sprintf("rookery_origin_denied_responses_total{bucket=%q}", r.Bucket))
	}
	if r.S3Access != nil {
		for _, s := range []object.Source{object.SourceHot, object.SourceDisk, object.SourcePeer, object.SourceRedis} {
			series := fmt.Sprintf("rookery_permitted_hits_total{bucket=%q,source=%q}", r.Bucket, s)
			c.permitted[s] = set.GetOrCreateCounter(series)
		}
	}
	return c
}

// isPlainRead reports whether kindCounters have nothing to count. It is all that an ordinary hit pays for them.
func isPlainRead(e *serve.Event) bool {
	return e.Kind == s3api.GetObject && e.Status < http.StatusBadRequest && !e.AskedPermission
}

func (c *kindCounters) count(e *serve.Event) {
	isHit := e.Cached && (e.Outcome == object.Hit || e.Outcome == object.Stale)
	if isHit && e.AskedPermission && int(e.Source) < sources && c.permitted[e.Source] != nil {
		c.permitted[e.Source].Inc()
	}
	switch {
	case isError(e):
		c.ofStatus(e.Status).Inc()
		if c.denied != nil && isDeniedToNode(e) {
			c.denied.Inc()
		}
	case e.Status >= http.StatusBadRequest || c.bucket == "":
	case isList(e.Kind):
		c.lists.Inc()
	case e.Forwarded && serve.IsWrite(e.Method):
		c.writes.Inc()
	}
}

// ofStatus returns the counter of a status from 400 to 599. The Set returns an existing series for the same name, so
// races are harmless.
func (c *kindCounters) ofStatus(status int) *metrics.Counter {
	counter := &c.errors[status-http.StatusBadRequest]
	if counter.Load() == nil {
		series := fmt.Sprintf(`rookery_error_responses_total{bucket=%q,status="%d"}`, c.bucket, status)
		counter.Store(c.set.GetOrCreateCounter(series))
	}
	return counter.Load()
}

// isDeniedToNode reports whether the response passes on S3's denial of the node's own request. If S3 refuses a request
// that the client has signed, the event has a reason in Denied.
func isDeniedToNode(e *serve.Event) bool {
	refused, isOfS3 := errors.AsType[*object.OriginError](e.Refusal)
	isDenial := e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	return isDenial && isOfS3 && refused.Status == e.Status && e.Denied == ""
}

func isList(k s3api.Kind) bool {
	return k == s3api.ListObjects || k == s3api.ListVersions || k == s3api.ListUploads || k == s3api.ListParts
}

// isError reports whether a request was refused or has failed. Working applications cause missing objects and failed
// conditions all the time, so these are no errors.
func isError(e *serve.Event) bool {
	switch e.Status {
	case http.StatusNotFound, http.StatusConflict, http.StatusPreconditionFailed,
		http.StatusRequestedRangeNotSatisfiable, s3api.StatusClientGone:
		return false
	case http.StatusGatewayTimeout:
		return !e.NotCached
	}
	return e.Status >= http.StatusBadRequest && e.Status < http.StatusBadRequest+errorStatuses && !e.IsProbe
}
