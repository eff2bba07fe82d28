package s3client

import (
	"context"
	"net/http"

	"rookery/internal/object"
)

// Order is what a probe has shown about the order in which a store checks a request's rights and its conditions.
type Order int

// The results of ProbeOrder.
const (
	OrderUntested      Order = iota // a request has failed, so the same object may show more later
	OrderUnknown                    // the responses prove nothing
	UnsignedGets304                 // an unsigned request gets 304: the object is public, or the store is unsafe
	RightsFirstAtMinIO              // the store is a MinIO that checks rights first
)

// Sample is one version of an object, under the name that clients know.
type Sample struct {
	Key  object.Key
	ETag string
}

// IsAWS reports whether the endpoint is one of AWS's S3.
func (c *Client) IsAWS() bool { return c.view.isAWS }

// ProbeOrder sends three GETs with If-None-Match for an object. The store must answer 304 to the node's
// signature, 403 without a signature, and then 304 again with the same date. The signed requests are needed because an
// unsafe MinIO also answers 403 while the object is changed or gone.
//
// Only MinIO can pass. Other stores may check some rights first and others last, as SeaweedFS does with tags.
func (c *Client) ProbeOrder(ctx context.Context, s Sample) Order {
	c, err := c.of(ctx, s.Key.Bucket, Call{})
	if err != nil {
		return OrderUntested
	}
	before := c.getSample(ctx, s, true)
	if before.status() != http.StatusNotModified {
		return before.inconclusive()
	}
	unsigned := c.getSample(ctx, s, false)
	if unsigned.status() == http.StatusNotModified {
		return UnsignedGets304
	}
	if unsigned.status() != http.StatusForbidden || !c.isMinIO(ctx, s, unsigned) {
		return unsigned.inconclusive()
	}
	after, modified := c.getSample(ctx, s, true), lastModified(before.header)
	if after.status() != http.StatusNotModified || modified.IsZero() || !modified.Equal(lastModified(after.header)) {
		return after.inconclusive()
	}
	return RightsFirstAtMinIO
}

// isMinIO reports whether MinIO has sent the refusal of an unsigned GET. A proxy may replace Server, so isMinIO then
// looks for the header in which MinIO explains the refusal of a HEAD.
func (c *Client) isMinIO(ctx context.Context, s Sample, refusal checkAnswer) bool {
	return refusal.header.Get("Server") == "MinIO" ||
		c.sendSample(ctx, http.MethodHead, Sample{Key: s.Key}, false).header.Get("X-Minio-Error-Code") != ""
}

// PrivateSample returns a listed object that the node may read, and for which an unsigned GET gets 403. It looks at the
// same objects as CheckReads.
func (c *Client) PrivateSample(ctx context.Context) (_ Sample, ok bool) {
	for _, bucket := range sampledBuckets(ctx, c) {
		names, _ := listSamples(ctx, bucket) // CheckReads reports a failed list
		for _, name := range names {
			s := Sample{Key: object.Key{Bucket: bucket.view.Name}}
			s.Key.Name, _ = bucket.view.ShownAs(name)
			if bucket.getSample(ctx, s, false).status() != http.StatusForbidden {
				continue
			}
			if info, err := bucket.Head(ctx, s.Key, Call{isProbe: true}); err == nil && info.ETag != "" {
				s.ETag = info.ETag
				return s, true
			}
		}
	}
	return Sample{}, false
}

// getSample sends a GET for an object, with If-None-Match unless s.ETag is empty. It does not read the object's bytes.
// The result is zero if no response arrives.
func (c *Client) getSample(ctx context.Context, s Sample, isSigned bool) checkAnswer {
	return c.sendSample(ctx, http.MethodGet, s, isSigned)
}

func (c *Client) sendSample(ctx context.Context, method string, s Sample, isSigned bool) checkAnswer {
	d, isDirect := c.objects.(*direct)
	key, err := c.view.keyOf(s.Key)
	if !isDirect || err != nil {
		return checkAnswer{}
	}
	r := c.beginRead(ctx, probeKind, method, object.Fetch{Key: key, IfNoneMatch: s.ETag}, Call{})
	r.name, r.isUnsigned = "", !isSigned // a check is not charged to an object
	answer, _ := r.finishCheck(d.sendOnce(r, d.at.Load(), acceptPlain))
	return answer
}

// status returns 200 for any 2xx, and 0 if no response has arrived.
func (a checkAnswer) status() int {
	switch {
	case a.refused != nil:
		return a.refused.Status
	case a.header != nil:
		return http.StatusOK
	}
	return 0
}

// inconclusive returns the result of a probe that ends with this response.
func (a checkAnswer) inconclusive() Order {
	if a.header == nil || a.refused != nil && a.refused.Temporary() {
		return OrderUntested
	}
	return OrderUnknown
}
