package s3client

import (
	"context"
	"errors"
	"fmt"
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
	// permissionKind is a client's own GET or HEAD, which shows whether S3 allows it.
	permissionKind kind = "permission"
)

var kinds = [...]kind{getKind, headKind, listKind, attributesKind, taggingKind, probeKind, writeKind, permissionKind}

var outcomes = [...]string{"ok", "not_modified", "client_error", "error", "canceled"}

// counters are the metrics of one replica. The counters exist from the start, so that rates begin
// at zero. A histogram needs as much memory as all counters together, so it is created with the
// first request of its kind: a node may have thousands of buckets that nobody reads.
type counters struct {
	requests map[kind]map[string]*metrics.Counter
	seconds  map[kind]func() *metrics.PrometheusHistogram
	bytes    *metrics.Counter
	timed    func(time.Duration) // may be nil
}

func newCounters(l Labels, timed func(time.Duration)) counters {
	c := counters{
		requests: map[kind]map[string]*metrics.Counter{},
		seconds:  map[kind]func() *metrics.PrometheusHistogram{},
		bytes:    l.Counter("rookery_origin_bytes_total", ""),
		timed:    timed,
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

// request counts an answer whose header was checked, and the time until then.
func (c *counters) request(k kind, err error, took time.Duration) {
	c.requests[k][outcome(err)].Inc()
	c.seconds[k]().Update(took.Seconds())
	if c.timed != nil {
		c.timed(took)
	}
}

func outcome(err error) string {
	var refused *object.OriginError
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, object.ErrNotModified):
		return "not_modified"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return "canceled"
	case errors.As(err, &refused) && refused.Status < 500, errors.Is(err, object.ErrGone):
		return "client_error"
	}
	return "error"
}
