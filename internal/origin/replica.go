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

// replica is one of the S3 servers that hold a bucket's objects, together with its limits and breaker. It admits a
// request (see admit), sends it, and may hedge it.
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
	delays    delays
	hedge     *retry.Credit // nil if hedging is off
	rateLimit *rateLimit    // nil if there is no rate limit
	now       func() time.Time
	// anyIsHealthy reports whether one of the bucket's replicas has a closed breaker.
	anyIsHealthy func() bool
	isOnlyOne    bool         // the bucket has no other replica, so all its cache misses fail if the breaker opens
	isShielded   bool         // a fixed pool limits the requests
	abandoned    atomic.Int32 // counts the requests that go on without clients; see maxAbandoned
	isChecking   atomic.Bool  // checkByProbe is running
	pardons      atomic.Int32 // failures that checkByProbe has excused since the last successful request

	// The router uses the following fields to choose between replicas.

	near, isTimed  bool
	weight, credit int       // credit is guarded by router.mu
	exploredAt     time.Time // when the replica last got a read that measures it; guarded by router.mu
	speed          speed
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
	m.anyIsHealthy = m.isHealthy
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
		IsUseful: func(ctx context.Context, err error) bool { return signalOf(ctx, err) == good && !isThrottle(err) },
		TrySlot: func() (func(), bool) {
			s, ok := m.slots.try()
			return s.leave, ok
		},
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
	a, err := m.admit(ctx, key.Name, call)
	if err != nil {
		return nil, err
	}
	return roundTrip(a, m.hedge, congestion.Head, func(ctx context.Context, call s3client.Call) (*object.Info, error) {
		return m.s3.Head(ctx, key, call)
	})
}

// Query calls s3client.Client.Query once the request is admitted. It never hedges, because the size of
// a list decides how long it takes.
func (m *replica) Query(ctx context.Context, q object.Query, call s3client.Call) (*object.Document, error) {
	if q.IsList() {
		s, err := m.lists.enter(ctx, call.Attempt)
		if err != nil {
			return nil, err
		}
		defer s.leave()
	}
	a, err := m.admit(ctx, nameOf(&q), call)
	if err != nil {
		return nil, err
	}
	return roundTrip(a, nil, congestion.List, func(ctx context.Context, call s3client.Call) (*object.Document, error) {
		return m.s3.Query(ctx, q, call)
	})
}

// roundTrip sends an admitted request and releases the request's slot. Use it only if do reads the whole response
// before it returns.
func roundTrip[T any](
	a *admission, c *retry.Credit, class congestion.Class, do sender[T],
) (T, error) {
	r := retry.Race(a.ctx, c, attempts(a, class, do), func(T) {})
	a.keepRunning()
	r.Cancel()
	return r.Value, a.end(r.Err)
}

// attempts wraps do, so that each call waits for the rate limit and goes through send.
func attempts[T any](
	a *admission, class congestion.Class, do sender[T],
) func(context.Context) (T, error) {
	return func(ctx context.Context) (answer T, err error) {
		if err := a.rateLimit.wait(ctx, a.Attempt); err != nil {
			return answer, err
		}
		return send(ctx, a.replica, request{a.Call, class, a.name}, do)
	}
}

// Get calls s3client.Client.Get once the request is admitted.
func (m *replica) Get(ctx context.Context, f object.Fetch, call s3client.Call) (*object.Fetched, error) {
	a, err := m.admit(ctx, f.Key.Name, call)
	if err != nil {
		return nil, err
	}
	get := attempts(a, congestion.Get, func(ctx context.Context, call s3client.Call) (*object.Fetched, error) {
		return m.s3.Get(ctx, f, call)
	})
	r := retry.Race(a.ctx, m.hedge, get, func(late *object.Fetched) { late.Body.Close() })
	fetched, cancel, err := r.Value, r.Cancel, r.Err
	a.keepRunning()
	if err == nil && a.isAbandoned() { // the body could not be read
		fetched.Body.Close()
		err = context.Canceled
	}
	if err != nil {
		cancel()
		return nil, a.end(err)
	}
	a.openBody(fetched.Length)
	if m.isTimed {
		fetched.Body = &timed{ReadCloser: fetched.Body, m: m}
	}
	body := &watched{ReadCloser: fetched.Body, admission: a, cancel: cancel}
	fetched.Body, fetched.Slot, fetched.Hedger = body, body, m.hedge.ForBody()
	return fetched, nil
}

// timeHeader records how long a request has waited for S3's response header. The router uses these times to choose
// between replicas, and IsDelayed uses them to detect that this node's path to S3 may be slow.
func (m *replica) timeHeader(ctx context.Context, start time.Time, err error) {
	now, signal := m.now(), signalOf(ctx, err)
	if m.delays.count(start, now, signal); m.isTimed && signal == good {
		m.speed.answered(now.Sub(start), now)
	}
}

// lacked records that this replica lacks a version that the first replica has.
func (m *replica) lacked() {
	m.count.lacking.Inc()
	m.lag.found(m.now())
}
