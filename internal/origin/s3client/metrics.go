package s3client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// kind is the type of a request.
type kind string

const (
	getKind  kind = "get"
	headKind kind = "head"
	// listKind, attributesKind and taggingKind are queries, which return a document.
	listKind       kind = "list"
	attributesKind kind = "attributes"
	taggingKind    kind = "tagging"
	// probeKind is a HEAD that checks the origin's health.
	probeKind kind = "probe"
	writeKind kind = "write"
	// permissionKind is a GET or HEAD that a client has signed. The node forwards it to learn whether S3 allows it.
	permissionKind kind = "permission"
)

var kinds = [...]kind{getKind, headKind, listKind, attributesKind, taggingKind, probeKind, writeKind, permissionKind}

var outcomes = [...]string{"ok", "not_modified", "client_error", "error", "canceled"}

// counters are the metrics of one replica. The counters exist from the start, so that rates begin at zero. Each
// histogram is created only with the first request of its kind. A histogram needs as much memory as all the counters
// together, and a node may have thousands of buckets that nobody reads.
type counters struct {
	requests map[kind]map[string]*metrics.Counter
	seconds  map[kind]func() *metrics.PrometheusHistogram
	bytes    *metrics.Counter
	timed    func(time.Duration) // may be nil

	// These counters record how S3 has authorized the node's own requests.
	allowed, denied, badCredentials *metrics.Counter
}

func newCounters(l Labels, timed func(time.Duration)) counters {
	access := func(outcome string) *metrics.Counter {
		return l.Counter("rookery_origin_access_total", fmt.Sprintf(`,outcome=%q`, outcome))
	}
	c := counters{
		requests: map[kind]map[string]*metrics.Counter{},
		seconds:  map[kind]func() *metrics.PrometheusHistogram{},
		bytes:    l.Counter("rookery_origin_bytes_total", ""),
		timed:    timed,

		allowed: access("allowed"), denied: access("denied"), badCredentials: access("bad_credentials"),
	}
	for _, k := range kinds {
		c.requests[k] = map[string]*metrics.Counter{}
		for _, o := range outcomes {
			c.requests[k][o] = l.Counter("rookery_origin_requests_total", fmt.Sprintf(`,kind=%q,outcome=%q`, k, o))
		}
		c.seconds[k] = sync.OnceValue(func() *metrics.PrometheusHistogram {
			name := l.Name("rookery_origin_request_duration_seconds", fmt.Sprintf(`,kind=%q`, k))
			return l.Set.GetOrCreatePrometheusHistogram(name)
		})
	}
	return c
}

// request counts a request after its response header has been checked, and records its duration.
func (c *counters) request(k kind, err error, took time.Duration) {
	c.requests[k][outcome(err)].Inc()
	c.seconds[k]().Update(took.Seconds())
	if c.timed != nil {
		c.timed(took)
	}
}

// countAccess counts whether S3 has authorized the node's own request. Only reads and lists count as allowed or denied.
// Probes and checks are left out, because a correct but minimal IAM policy denies them. Writes are left out, because
// they may carry a client's signature instead of the node's.
func (x *exchange) countAccess(err error) {
	var refused object.OriginError
	if e, ok := errors.AsType[*object.OriginError](err); ok {
		refused = *e
	}
	isRead := x.reply != nil && x.kind != probeKind
	failsCheck := x.kind == probeKind && x.client.standing.advisor.refusesNode(&refused)
	// A refused HEAD has no error code, so Client.explain repeats it as a GET. If S3 refuses the node's credentials,
	// count only that GET and not the HEAD.
	isRepeated := refused.Status != 0 && refused.Code == "" && x.client.Refused() != ""
	switch c := &x.client.count; {
	case errors.Is(err, ErrCredentials), failsCheck:
		c.badCredentials.Inc()
	case !isRead, isRepeated:
		return
	case refused.Status == http.StatusUnauthorized, refused.Status == http.StatusForbidden:
		c.denied.Inc()
	case outcome(err) != "error" && outcome(err) != "canceled":
		c.allowed.Inc()
	}
}

func outcome(err error) string {
	refused, isRefused := errors.AsType[*object.OriginError](err)
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, object.ErrNotModified):
		return "not_modified"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return "canceled"
	case isRefused && refused.Status < 500, errors.Is(err, object.ErrGone):
		return "client_error"
	}
	return "error"
}
