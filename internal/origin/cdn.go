package origin

import (
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// cdnTimeout is the longest time for which the CDN's breaker stays open. Probes close other breakers early, but the
// node cannot probe a CDN, which accepts only signed URLs. The time is therefore short.
const cdnTimeout = 2 * time.Second

// cdn has a separate breaker and separate limits for the GETs that Protection.IsForCDN selects. It shares the first
// replica's client, and appears in the metrics as the replica "cdn".
type cdn struct {
	*replica
	takes func(object.Fetch) bool
}

func newCDN(bucket string, first *replica, p Protection) *cdn {
	p.Breaker.complete()
	p.Breaker.Timeout = min(p.Breaker.Timeout, cdnTimeout)
	labels := s3client.NewLabels(Options{Name: bucket, Replica: "cdn", Metrics: first.gauges.set})
	m := protect(first.client, p, first.now, labels)
	m.client, m.rateLimit = first.client, first.rateLimit
	return &cdn{m, p.IsForCDN}
}

// protected returns everything that has its own breaker and limits: the replicas, and the CDN if there is one.
func (o *Origin) protected() []*replica {
	if o.cdn == nil {
		return o.replicas
	}
	return append(slices.Clip(o.replicas), o.cdn.replica)
}
