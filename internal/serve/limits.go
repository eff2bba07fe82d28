package serve

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/limit"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Limits counts one request against the limits of the node and of its bucket: rates of requests and of bytes, requests
// under way, uploads, and memory. It records what it has taken, and settle returns that when the response has been
// sent.
type Limits struct {
	*facts
	ofNode, ofBucket *limit.Limiter // nil for no limit
	underWay         *atomic.Int64  // nil if the bucket's concurrent requests are not limited
	from             netip.Addr
	who              limit.Who
	charged          int64        // bytes of the response that were charged
	upload           *chargedBody // nil for none
	isUpload         bool         // BeginUpload has succeeded

	held    atomic.Int64 // bytes of the budget for requests
	kept    int64        // see Keep
	body    *heldBody    // nil for none
	isInner bool         // the outer request holds memory while this one waits
}

// admitToNode counts a request against the node's request rate, before the target matters.
func (l *Limits) admitToNode() error {
	l.ofNode, l.from = l.policy.limiter, l.request.client
	return l.tooMany("", l.ofNode.Arrive(l.event.Started, l.from))
}

// admitToBucket counts a request against its bucket's limits, before it is authorised.
func (l *Limits) admitToBucket() error {
	b := l.bucket()
	if b == nil {
		return nil
	}
	l.ofBucket = b.limiter
	if err := l.tooMany("bucket_", b.limiter.Arrive(l.event.Started, l.from)); err != nil {
		return err
	}
	l.core.slow.spareS3(b)
	if b.MaxRequests == 0 {
		return nil
	}
	l.underWay = b.underWay
	isOfBucket := func(r *SlowReader) bool { return r.isOf(b) }
	if b.underWay.Add(1) > int64(b.MaxRequests) && !l.core.slow.makeRoom(isOfBucket) {
		l.CountLimitHit("bucket_concurrent_requests")
		return fmt.Errorf("%d requests of bucket %s are under way: %w", b.MaxRequests, b.Bucket, object.ErrBusy)
	}
	return nil
}

// countIdentity counts an authorised request against the limits of its identity.
func (l *Limits) countIdentity(who *auth.Identity) error {
	if who.Anonymous() || who.Bearer() || l.ofNode == nil && l.ofBucket == nil || l.who != (limit.Who{}) {
		return nil
	}
	l.who = limit.Who{Scheme: who.SchemeOfRights(), Issuer: who.Issuer, Subject: who.Subject}
	if err := l.tooMany("", l.ofNode.Identified(l.event.Started, l.who)); err != nil {
		return err
	}
	return l.tooMany("bucket_", l.ofBucket.Identified(l.event.Started, l.who))
}

// countFurther counts further requests of the same client against all its rates. It is safe for concurrent use.
func (l *Limits) countFurther(requests int) error {
	now := l.core.Now()
	for range requests {
		if err := l.tooMany("", l.ofNode.Arrive(now, l.from)); err != nil {
			return err
		}
		if err := l.tooMany("bucket_", l.ofBucket.Arrive(now, l.from)); err != nil {
			return err
		}
		if err := l.tooMany("", l.ofNode.Identified(now, l.who)); err != nil {
			return err
		}
		if err := l.tooMany("bucket_", l.ofBucket.Identified(now, l.who)); err != nil {
			return err
		}
	}
	return nil
}

// chargeResponse charges a response's bytes before the first is sent, so that concurrent requests cannot exceed the
// limit together. A 429 is free: otherwise an early retry would extend the wait.
func (l *Limits) chargeResponse(status int, length int64) {
	if status != s3api.ErrSlowDown.Status {
		l.charged = length
		l.charge(l.event.Started, max(0, length)) // settle charges a body of unknown length
	}
}

// ChargeStream counts sent bytes against the client's rates. It is safe for concurrent use.
func (l *Limits) ChargeStream(bytes int) { l.charge(l.core.Now(), int64(bytes)) }

func (l *Limits) charge(now time.Time, bytes int64) {
	l.ofNode.Charge(now, l.from, l.who, bytes)
	l.ofBucket.Charge(now, l.from, l.who, bytes)
}

// freeSlot ends the request's place among the bucket's requests under way.
func (l *Limits) freeSlot() {
	if l.underWay != nil {
		l.underWay.Add(-1)
		l.underWay = nil
	}
}

// settle frees the request's slot among the concurrent ones and its memory, and refunds the bytes that were not sent.
func (l *Limits) settle(sent int64) {
	l.freeSlot()
	l.releaseMemory()
	if l.charged != 0 {
		l.charge(l.event.Started, sent-max(0, l.charged))
	}
	if u := l.upload; u != nil {
		l.charge(l.event.Started, -u.left.Load())
	}
}

// tooMany turns a limiter's refusal into a 429 with the S3 code at which SDKs back off and retry.
func (l *Limits) tooMany(prefix string, r *limit.Refusal) error {
	if r == nil {
		return nil
	}
	l.CountLimitHit(prefix + r.Name())
	p := *s3api.ErrSlowDown
	p.RetryAfter = int((r.After + time.Second - 1) / time.Second)
	// Clients of Hugging Face take the wait only from this field.
	p.Header = []object.Field{{Name: "RateLimit", Value: fmt.Sprintf(`"rookery";r=0;t=%d`, p.RetryAfter)}}
	return &p
}

// CountLimitHit counts a request that the limit with that name has refused.
func (l *Limits) CountLimitHit(name string) {
	l.core.options.Metrics.GetOrCreateCounter(fmt.Sprintf("rookery_limits_hit_total{limit=%q}", name)).Inc()
}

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

// tooLarge refuses requests whose URI or header is too large, probes included. The response does not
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
