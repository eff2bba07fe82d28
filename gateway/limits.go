package gateway

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"rookery/internal/auth"
	"rookery/internal/limit"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// limited is the state of a bucket's limits, or of the node's. It survives a reload that leaves the
// rates unchanged, so that a reload gives no client a new allowance.
type limited struct {
	rates     limit.Rates
	limiter   *limit.Limiter
	underWay  *atomic.Int64
	uploading *atomic.Int64
}

// limitsOf returns the limits for the policy that follows this one, by bucket, and the node's under
// "".
func (p *policy) limitsOf(next *Policy, now time.Time) map[string]limited {
	all := map[string]limited{"": p.limitOf("", next.Rates, now)}
	for i := range next.Routes {
		r := &next.Routes[i]
		all[r.Bucket] = p.limitOf(r.Bucket, r.Rates, now)
	}
	return all
}

func (p *policy) limitOf(bucket string, rates limit.Rates, now time.Time) limited {
	next := limited{rates: rates, underWay: new(atomic.Int64), uploading: new(atomic.Int64)}
	if p == nil {
		next.limiter = limit.New(rates, now)
		return next
	}
	former, known := p.limits[bucket]
	if known {
		next.underWay, next.uploading = former.underWay, former.uploading
	}
	if known && former.rates == rates {
		next.limiter = former.limiter
	} else {
		next.limiter = limit.New(rates, now)
	}
	return next
}

// tooLarge refuses requests whose URI or header is too large, probes included. The answer does not
// repeat the URI.
func (p *policy) tooLarge(r *Request) error {
	switch {
	case p.maxURI > 0 && int64(len(r.Target)) > p.maxURI:
		return s3api.ErrURITooLong
	case p.maxHeader > 0 && r.HeaderBytes > p.maxHeader:
		return s3api.ErrHeaderTooLarge
	}
	return nil
}

// refuseBody refuses requests that announce a body, probes included. Reads have none, and an
// unexpected body could hide another request.
func (p *policy) refuseBody(r *Request) error {
	switch {
	case r.BodyBytes == 0:
		return nil
	case p.maxBody > 0 && r.BodyBytes > p.maxBody:
		return s3api.ErrBodyTooLarge
	}
	return s3api.ErrBodyOfRead
}

// charges are the limits that a request counts against, and the bytes charged so far.
type charges struct {
	node, bucket *limit.Limiter
	underWay     *atomic.Int64 // nil if the bucket's concurrent requests are not limited
	from         netip.Addr
	who          limit.Who
	charged      int64        // bytes of the answer that were charged
	upload       *chargedBody // nil for none
}

// admitToBucket counts a request against its bucket's limits, before it is authorised.
func (c *Core) admitToBucket(b *route, a *Answer) error {
	if b == nil {
		return nil
	}
	a.charges.bucket = b.limiter
	if err := c.tooMany("bucket_", b.limiter.Arrive(a.started, a.charges.from)); err != nil {
		return err
	}
	c.spareS3(b)
	if b.MaxRequests == 0 {
		return nil
	}
	a.charges.underWay = b.underWay
	if b.underWay.Add(1) > int64(b.MaxRequests) && !c.slow.endSlowest(func(r *slowReader) bool { return r.bucket == b.bucketMeter }) {
		c.limitHit("bucket_concurrent_requests")
		return fmt.Errorf("%d requests of bucket %s are under way: %w", b.MaxRequests, b.Bucket, object.ErrBusy)
	}
	return nil
}

// countIdentity counts an authorised request against the limits of its identity.
func (c *Core) countIdentity(a *Answer, who *auth.Identity) error {
	t := &a.charges
	if who.Anonymous() || who.Bearer() || t.node == nil && t.bucket == nil {
		return nil
	}
	t.who = limit.Who{Scheme: who.Scheme, Issuer: who.Issuer, Subject: who.Subject}
	if err := c.tooMany("", t.node.Identified(a.started, t.who)); err != nil {
		return err
	}
	return c.tooMany("bucket_", t.bucket.Identified(a.started, t.who))
}

// charge charges the answer's bytes before the first is sent, so that concurrent requests cannot
// exceed the limit together. A 429 is free: otherwise an early retry would extend the wait.
func (a *Answer) charge() {
	if a.Status != s3api.ErrSlowDown.Status {
		a.charges.charged = a.length
		a.charges.charge(a.started, a.length)
	}
}

func (t *charges) charge(now time.Time, bytes int64) {
	t.node.Charge(now, t.from, t.who, bytes)
	t.bucket.Charge(now, t.from, t.who, bytes)
}

// settle ends the request's place among the concurrent ones, and refunds the bytes that were not
// sent.
func (a *Answer) settle(sent int64) {
	if a.charges.underWay != nil {
		a.charges.underWay.Add(-1)
	}
	if a.charges.charged > 0 {
		a.charges.charge(a.started, sent-a.charges.charged)
	}
	if u := a.charges.upload; u != nil {
		a.charges.charge(a.started, -u.left.Load())
	}
}

// tooMany turns a limiter's refusal into a 429 with the S3 code at which SDKs back off and retry.
func (c *Core) tooMany(prefix string, r *limit.Refusal) error {
	if r == nil {
		return nil
	}
	c.limitHit(prefix + r.Name())
	p := *s3api.ErrSlowDown
	p.RetryAfter = int((r.After + time.Second - 1) / time.Second)
	return &p
}

func (c *Core) limitHit(name string) {
	c.metrics.GetOrCreateCounter(fmt.Sprintf("rookery_limits_hit_total{limit=%q}", name)).Inc()
}
