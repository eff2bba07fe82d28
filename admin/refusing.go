package admin

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
)

// Anybody who reaches the clients' port can cause errors. A bucket that refuses most requests is therefore shown only
// to operators, and never in /health or /ready, on which scripts and load balancers act.

// leastErrors is the least number of recent errors for which a bucket is reported.
const leastErrors = 20

// BucketResponses counts one node's responses for a bucket in the last five minutes.
type BucketResponses struct {
	// Bucket is the configured name. "" stands for the requests that were refused before they reached a bucket.
	Bucket     string         `json:"bucket"`
	Responses  uint64         `json:"responses"`
	Errors     map[int]uint64 `json:"errors"` // by status, as TrafficDetails.Errors counts them
	DeniedByS3 S3Denials      `json:"denied_by_s3"`
	// LastMinute has the newest of these responses; nil if the node does not count them.
	LastMinute *ErrorShare `json:"last_minute,omitempty"`
}

// ErrorShare counts responses, and the errors among them.
type ErrorShare struct {
	Responses uint64 `json:"responses"`
	Errors    uint64 `json:"errors"`
}

// S3Denials counts the responses with 401 or 403 that S3 has decided on. The node itself has refused the others.
type S3Denials struct {
	Node    uint64 `json:"node"`    // S3 has denied the node's request
	Clients uint64 `json:"clients"` // S3 has denied a request that the client has signed
}

// Refusing is a bucket that has answered more than half of its requests in the last minute with errors. Responses,
// Errors and Status are those of the last five minutes.
type Refusing struct {
	// Bucket is "" for requests that reached no bucket. Responses then counts those of all buckets too.
	Bucket    string `json:"bucket"`
	Responses uint64 `json:"responses"`
	Errors    uint64 `json:"errors"`
	Status    int    `json:"status"` // the most frequent one among the errors
	Text      string `json:"text"`   // all this for people, and what to look at

	LastMinute ErrorShare `json:"last_minute"`
}

// refusingBuckets adds up the recent responses of all nodes.
func refusingBuckets(nodes []NodeView) (refusing []Refusing) {
	var all uint64
	responses, errors := map[string]uint64{}, map[string]map[int]uint64{}
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, b := range n.Status.RecentResponses {
			all += b.Responses
			responses[b.Bucket] += b.Responses
			if errors[b.Bucket] == nil {
				errors[b.Bucket] = map[int]uint64{}
			}
			for status, count := range b.Errors {
				errors[b.Bucket][status] += count
			}
		}
	}
	responses[""] = all
	for _, bucket := range slices.Sorted(maps.Keys(errors)) {
		r := newRefusing(bucket, responses[bucket], errors[bucket])
		r.LastMinute = lastMinute(nodes, bucket)
		if r.Errors >= leastErrors && 2*r.LastMinute.Errors > r.LastMinute.Responses {
			r.Text = r.describe(nodes)
			refusing = append(refusing, r)
		}
	}
	return refusing
}

// lastMinute adds up a bucket's responses in the last minute.
func lastMinute(nodes []NodeView, bucket string) (sum ErrorShare) {
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, b := range n.Status.RecentResponses {
			last := cmp.Or(b.LastMinute, &ErrorShare{b.Responses, newRefusing("", 0, b.Errors).Errors})
			if b.Bucket == bucket {
				sum.Errors += last.Errors
			}
			if b.Bucket == bucket || bucket == "" {
				sum.Responses += last.Responses
			}
		}
	}
	sum.Responses = max(sum.Responses, sum.Errors) // as in newRefusing
	return sum
}

func newRefusing(bucket string, responses uint64, errors map[int]uint64) Refusing {
	r := Refusing{Bucket: bucket}
	for _, status := range slices.Sorted(maps.Keys(errors)) {
		r.Errors += errors[status]
		if errors[status] > errors[r.Status] {
			r.Status = status
		}
	}
	r.Responses = max(responses, r.Errors) // a node reads its counters one after the other
	return r
}

// describe returns the text for people.
func (r *Refusing) describe(nodes []NodeView) string {
	subject, hint := "Bucket "+r.Bucket+" has refused most requests", hintFor(r.Status)
	switch {
	case r.Bucket == "":
		subject, hint = "The nodes have refused most requests before they reached a bucket", unroutedHintFor(r.Status)
	case r.Status == http.StatusUnauthorized, r.Status == http.StatusForbidden:
		hint = r.denialHint(nodes)
	case r.Status == http.StatusBadGateway, r.Status == http.StatusServiceUnavailable:
		hint = cmp.Or(r.credentialsHint(nodes), hint)
	}
	return fmt.Sprintf("%s: %d of %d in the last minute, most often with status %d. To do: %s.",
		subject, r.LastMinute.Errors, r.LastMinute.Responses, r.Status, hint)
}

// denialHint says whether S3 or the nodes have decided on most responses with 401 and 403.
func (r *Refusing) denialHint(nodes []NodeView) string {
	var all, ofNode, ofClients uint64
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, b := range n.Status.RecentResponses {
			if b.Bucket == r.Bucket {
				all += b.Errors[http.StatusUnauthorized] + b.Errors[http.StatusForbidden]
				ofNode += b.DeniedByS3.Node
				ofClients += b.DeniedByS3.Clients
			}
		}
	}
	byNodes := all - min(all, ofNode+ofClients)
	tail := fmt.Sprintf("`rookery tail --status %d`", r.Status)
	switch max(byNodes, ofNode, ofClients) {
	case ofNode:
		return "S3 denies the nodes' own requests, so check their permissions with `rookery check --connect`, and " +
			"read S3's message in " + tail + ". Without s3:ListBucket, S3 also denies reads of missing objects"
	case ofClients:
		return "S3 refuses the clients' own credentials, so check their keys and their permissions at S3. " +
			tail + " shows the requests"
	}
	return "the nodes refuse these clients, not S3, so check the clients' credentials and the bucket's access rules. " +
		tail + " shows the clients and the reasons"
}

// credentialsHint returns "" unless S3 refuses a node's credentials for the bucket.
func (r *Refusing) credentialsHint(nodes []NodeView) string {
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, b := range n.Status.S3 {
			if b.Bucket == r.Bucket && b.Refused != "" {
				return fmt.Sprintf("S3 refuses the credentials of %s with %s, so run `rookery check --connect` there",
					n.Name, b.Refused)
			}
		}
	}
	return ""
}

// hintFor says what an operator looks at if a bucket answers with a status.
func hintFor(status int) string {
	switch status {
	case http.StatusUnauthorized:
		return "find the clients and the reason in the audit log, and check their credentials"
	case http.StatusMethodNotAllowed:
		return "set `writes: true` for the bucket if clients may change it"
	case http.StatusNotImplemented:
		return "find the operation in the access log; the node does not support it, or needs the bucket's `passthrough`"
	case http.StatusTooManyRequests:
		return "check the rate limits; rookery_limits_hit_total names the limit"
	case http.StatusServiceUnavailable:
		return "check the nodes' health and logs, rookery_limits_hit_total, and S3 with `rookery check --connect`"
	}
	if status >= http.StatusInternalServerError {
		return "look for `read failed` and `write failed` in the nodes' logs, and run `rookery check --connect`"
	}
	return "find the clients and the error code in the access log"
}

// unroutedHintFor is hintFor for requests that have reached no bucket.
func unroutedHintFor(status int) string {
	switch status {
	case http.StatusForbidden:
		return "find the clients in the access log, and check `server.ip_filter`"
	case http.StatusMethodNotAllowed:
		return "set `writes: true` for each bucket that clients may change"
	}
	return hintFor(status)
}
