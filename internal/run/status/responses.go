package status

import (
	"strconv"

	"rookery/internal/auth/sigv4"
	"rookery/internal/obs/history"
	"rookery/internal/obs/readout"
)

// The gateway's counters of responses.
const (
	requestsMetric   = "rookery_requests_total"
	permittedMetric  = "rookery_permitted_hits_total"
	listsMetric      = "rookery_client_lists_total"
	writesMetric     = "rookery_client_writes_total"
	errorsMetric     = "rookery_error_responses_total"
	sentMetric       = "rookery_sent_bytes_total"
	deniedMetric     = "rookery_denied_total"
	nodeDeniedMetric = "rookery_origin_denied_responses_total"
)

// responseCounts are the responses to clients since the node started. Of the requests that reach no bucket, such as
// probes, only the errors count.
type responseCounts struct {
	history.Answers
	bounds    []float64 // of Answers.Durations
	buckets   history.Buckets
	sentBytes uint64
}

// readResponses adds up the gateway's counters. The result has no durations.
func readResponses(r *readout.Reader) responseCounts {
	c := responseCounts{buckets: history.Buckets{}}
	series := r.Read(requestsMetric, permittedMetric, listsMetric, writesMetric, errorsMetric,
		sentMetric, deniedMetric, nodeDeniedMetric)
	for _, s := range series[requestsMetric] {
		c.addResponses(s.Labels, uint64(s.Value))
	}
	for _, s := range series[errorsMetric] {
		c.addErrors(s.Labels, uint64(s.Value))
	}
	for _, s := range series[permittedMetric] {
		if _, confirmed := c.ofCache(s.Labels["source"]); confirmed != nil {
			*confirmed += uint64(s.Value)
		}
	}
	for _, s := range series[listsMetric] {
		c.Lists += uint64(s.Value)
	}
	for _, s := range series[writesMetric] {
		c.Writes += uint64(s.Value)
	}
	for _, s := range series[sentMetric] {
		if s.Labels["bucket"] != "" {
			c.sentBytes += uint64(s.Value)
		}
	}
	c.addDenials(series)
	return c
}

// addDenials counts the errors that S3 has decided on.
func (c *responseCounts) addDenials(series map[string][]readout.Series) {
	for _, s := range series[nodeDeniedMetric] {
		b := c.buckets[s.Labels["bucket"]]
		b.NodeDenied = uint64(s.Value)
		c.buckets[s.Labels["bucket"]] = b
	}
	for _, s := range series[deniedMetric] {
		if s.Labels["reason"] == sigv4.RefusedByS3 {
			b := c.buckets[s.Labels["bucket"]]
			b.ClientsDenied = uint64(s.Value)
			c.buckets[s.Labels["bucket"]] = b
		}
	}
}

func (c *responseCounts) addResponses(labels readout.Labels, n uint64) {
	if labels["bucket"] == "" {
		return
	}
	b := c.buckets[labels["bucket"]]
	b.All += n
	c.buckets[labels["bucket"]] = b
	hits, confirmed := c.ofCache(labels["source"])
	switch outcome := labels["outcome"]; {
	case outcome == "none":
		c.Other += n
	case outcome == "miss" || outcome == "bypass" || hits == nil:
		c.Origin += n // the owner may have asked S3, and then the source is a peer
	case outcome == "revalidated":
		*hits += n
		*confirmed += n
	default:
		*hits += n
	}
}

func (c *responseCounts) addErrors(labels readout.Labels, n uint64) {
	status, _ := strconv.Atoi(labels["status"]) // the gateway has formatted it
	b := c.buckets[labels["bucket"]]
	if b.Errors == nil {
		b.Errors = map[int]uint64{}
	}
	b.Errors[status] += n
	c.Errors += n
	if labels["bucket"] == "" {
		b.All += n
		c.Unrouted += n
	}
	c.buckets[labels["bucket"]] = b
}

// ofCache returns the counters for the hits of a source, and for the confirmed ones among them. They are nil for a
// source that is no cache.
func (c *responseCounts) ofCache(source string) (hits, confirmed *uint64) {
	switch source {
	case "hot":
		return &c.Hot, &c.Confirmed.Hot
	case "disk":
		return &c.Disk, &c.Confirmed.Disk
	case "peer":
		return &c.Peer, &c.Confirmed.Peer
	case "redis":
		return &c.Redis, &c.Confirmed.Redis
	}
	return nil, nil
}
