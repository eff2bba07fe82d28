package origin

import (
	"context"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
	"rookery/internal/retry"
)

// source sends HEADs, GETs and queries to one bucket at one S3. It is an s3client.Client, except in tests.
type source interface {
	Head(ctx context.Context, key object.Key, call s3client.Call) (*object.Info, error)
	Get(ctx context.Context, f object.Fetch, call s3client.Call) (*object.Fetched, error)
	Query(ctx context.Context, q object.Query, call s3client.Call) (*object.Document, error)
}

// replica is one of the S3 servers that hold a bucket's objects, together with its limits and breaker. Each of its
// requests has its state in a value of the type request.
type replica struct {
	name   string
	client *s3client.Client
	s3     source // the same as client, except in tests
	// slots limits concurrent reads, and has the window for optional work. This field and the other *limit fields may
	// be nil, which means no limit.
	slots     *limit
	bodies    *Bodies // limits long bodies; if nil, a GET keeps its slot until its body is closed
	uploads   *limit  // limits writes separately, so that slow writes do not delay reads
	bodiless  *limit  // limits writes without a body; the same as uploads unless the limits can grow
	lists     *limit  // limits lists; a list needs a slot here in addition to its regular slot
	copies    *limit  // limits copies; a copy needs a slot here before it takes a slot in bodiless
	traffic   *congestion.Traffic
	throttles throttles
	spares    spares
	breaker   *breaker
	cutOff    *cutOff
	speed     speed
	hedge     *retry.Credit // nil if hedging is off
	rateLimit *rateLimit    // nil if there is no rate limit
	now       func() time.Time
	// anyIsHealthy reports whether one of the bucket's replicas has a closed breaker.
	anyIsHealthy func() bool
	isOnlyOne    bool         // the bucket has no other replica, so all its cache misses fail if the breaker opens
	isShielded   bool         // a fixed pool limits the requests
	abandoned    atomic.Int32 // counts the requests that go on without clients; see maxAbandoned
	isChecking   atomic.Bool  // checkByProbe is running
	failsProbes  atomic.Bool  // the last probe has failed
	pardons      atomic.Int32 // failures that checkByProbe has excused since the last successful request

	// The router uses the following fields to choose between replicas.

	near, isTimed  bool
	weight, credit int         // credit is guarded by router.mu
	exploredAt     time.Time   // when the replica last got a read that measures it; guarded by router.mu
	unmeasured     atomic.Bool // the replica needs a probe to measure its speed
	lag            lag

	count  replicaCounters
	gauges gauges
}

func newReplica(ctx context.Context, protection Protection, options Options) (*replica, error) {
	if err := options.Complete(); err != nil {
		return nil, err
	}
	if protection.MaxRequests > 0 && options.MaxConns > 0 {
		// The concurrency limit should bound the requests, so the connections must not run out first. A read may need a
		// second request, for example to find the object's size. If such reads held all connections, they would
		// deadlock. So allow two connections for each read slot, one for each write slot, and one for a probe.
		options.MaxConns = 3*max(options.MaxConns, protection.MaxRequests) + 1
		if protection.Bodies != nil {
			options.MaxConns += protection.Bodies.limit.max
		}
	}
	options.BoundsOnlyIdle = protection.Growth != nil
	cut := &cutOff{now: options.Now}
	options.Dial = cut.watch(options.Dial)
	client, err := s3client.New(ctx, options)
	if err != nil {
		return nil, err
	}
	m := protect(client, protection, options.Now, s3client.NewLabels(options))
	m.name, m.client, m.near, m.weight = options.Replica, client, options.Near, max(1, options.Weight)
	m.cutOff = cut
	if options.Log != nil {
		m.throttles.log = options.Log.With("bucket", options.Name, "replica", options.Replica)
	}
	return m, nil
}

// protect returns a replica with the breaker, limits and hedge that protection configures. The caller sets the
// replica's name and client.
func protect(s3 source, protection Protection, now func() time.Time, label s3client.Labels) *replica {
	// Create the counters even if limits or hedging are off, so that the metrics always exist.
	limits := newLimitCounters(label)
	m := &replica{
		s3: s3, now: now, bodies: protection.Bodies, isTimed: protection.Routing == ByLatency,
		traffic: congestion.NewTraffic(),
		breaker: newBreaker(protection.Breaker, now, newBreakerCounters(label)), count: newReplicaCounters(label),
	}
	m.anyIsHealthy, m.traffic.OnStall = m.isHealthy, m.stopSpares
	if protection.MaxRequests > 0 {
		m.setLimits(&protection, limits)
	}
	if credit := m.newCredit(protection.Hedge, label); protection.Hedge.Quantile > 0 {
		m.hedge = credit
	}
	if protection.RequestsPerSecond > 0 {
		m.rateLimit = newRateLimit(protection.RequestsPerSecond, limits)
	}
	m.gauges = newGauges(label, m)
	return m
}

func (m *replica) newCredit(p retry.HedgePolicy, l s3client.Labels) *retry.Credit {
	const metric = "rookery_origin_hedges_total"
	return &retry.Credit{
		Policy: p, Won: l.Counter(metric, `,outcome="won"`), Lost: l.Counter(metric, `,outcome="lost"`),
		Withheld: l.Counter(metric, `,outcome="withheld"`),
		HasSlot:  m.slots.hasFreeSlot,
	}
}

// anyUploads is the maximum number of upload slots. The maximum is never reached, because the gateway accepts fewer
// concurrent uploads than this.
const anyUploads = 1 << 24

func (m *replica) setLimits(p *Protection, c limitCounters) {
	if g := p.Growth; g != nil {
		m.slots = newSharedLimit(p.MaxRequests, g.Ceiling, &g.Reads, m.now, c)
		m.uploads = newSharedLimit(p.MaxRequests, anyUploads, &g.Writes, m.now, c)
		m.bodiless = newSharedLimit(p.MaxRequests, g.Ceiling, &g.Writes, m.now, c)
		m.lists, m.copies = m.slots.half(maxLongWait), m.bodiless.half(maxLongWait)
	} else {
		m.slots, m.uploads = newLimit(p.MaxRequests, m.now, c), newLimit(p.MaxRequests, m.now, c)
		m.bodiless, m.lists, m.isShielded = m.uploads, m.slots.half(maxWait), true
	}
	m.slots.window = new(congestion.Window)
}

func (m *replica) isHealthy() bool { return m.breaker.current() == closed }

// isThrottledAlone reports whether err is a throttle by the bucket's only replica, which still serves other requests.
// Such a throttle must not open the breaker, because that would fail those requests too.
func (m *replica) isThrottledAlone(err error) bool {
	return m.isOnlyOne && isThrottle(err) && !m.traffic.IsDown()
}

// Head calls s3client.Client.Head once the request is admitted.
func (m *replica) Head(ctx context.Context, key object.Key, call s3client.Call) (*object.Info, error) {
	r := &request{replica: m, Call: call, ctx: ctx, name: key.Name, class: congestion.Head}
	if err := r.admit(); err != nil {
		return nil, err
	}
	r.begin()
	info, err := m.s3.Head(r.ctx, key, r.Call)
	r.recordResult(err)
	return info, r.end(err)
}

// Query calls s3client.Client.Query once the request is admitted.
func (m *replica) Query(ctx context.Context, q object.Query, call s3client.Call) (*object.Document, error) {
	if q.IsList() {
		s, err := m.lists.enter(ctx, call.Attempt)
		if err != nil {
			return nil, err
		}
		defer s.leave()
	}
	r := &request{replica: m, Call: call, ctx: ctx, name: nameOf(&q), class: congestion.List}
	if err := r.admit(); err != nil {
		return nil, err
	}
	r.begin()
	document, err := m.s3.Query(r.ctx, q, r.Call)
	r.recordResult(err)
	return document, r.end(err)
}

// Get calls s3client.Client.Get once the request is admitted.
func (m *replica) Get(ctx context.Context, f object.Fetch, call s3client.Call) (*object.Fetched, error) {
	r := &request{replica: m, Call: call, ctx: ctx, name: f.Key.Name, class: congestion.Get}
	if err := r.admit(); err != nil {
		return nil, err
	}
	r.begin()
	fetched, err := m.s3.Get(r.ctx, f, r.Call)
	r.recordResult(err)
	if err == nil && r.isAbandoned() { // the body could not be read
		fetched.Body.Close()
		err = context.Canceled
	}
	if err != nil {
		return nil, r.end(err)
	}
	b := r.openBody(fetched)
	fetched.Body, fetched.Slot = b, b
	return fetched, nil
}

// recordHeaderLatency records how long a request has waited for S3's response header. The router uses these times to
// choose between replicas, and IsDelayed uses them to detect that this node's path to S3 may be slow.
func (m *replica) recordHeaderLatency(took time.Duration, now time.Time) {
	m.speed.countDelay(took, now)
	if m.isTimed {
		m.speed.answered(took, now)
	}
}

// lacked records that this replica lacks a version that the first replica has.
func (m *replica) lacked() {
	m.count.lacking.Inc()
	m.lag.found(m.now())
}
