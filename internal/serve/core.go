package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth/authn"
	"rookery/internal/lib/bufferpool"
	"rookery/internal/lib/sendgate"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/obs/trace"
	"rookery/internal/s3api"
)

// Reader is the Core's view of the node. It must be safe for concurrent use and return the
// errors of the package object. The Core closes the Body of every Result.
//
// If Open returns req.Lent, or an error for a key without a variant, the Reader must keep no pointer to ctx or req
// afterwards. The Core reuses their memory for another request.
type Reader interface {
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
	// Query returns one of S3's documents instead of an object. In its Info only the fields that
	// are not specific to objects are set. directives may be nil.
	Query(ctx context.Context, q object.Query, directives *object.CacheControl) (*object.Result, error)
}

// Options are the parts of a Core.
type Options struct {
	// Reader is used by policies that have none of their own.
	Reader Reader
	// Writes says that the chains can send writes to S3. Otherwise they are refused.
	Writes bool
	// Audit gets refusals and the sources of copies at once, before the request goes on; nil: none.
	Audit *audit.Log
	// BufferBytes limits the memory for large copy buffers; beyond it small ones are used. 0: no limit.
	BufferBytes int64
	// MemoryBytes limits the memory for the bodies and responses that requests keep in memory. 0: no limit.
	MemoryBytes int64
	// SendGate schedules large bodies; nil: they are sent at once.
	SendGate *sendgate.Gate
	// Cuts keeps clients from resuming a download with another version; nil: they may.
	Cuts Cuts
	// Tracer traces a share of the requests; nil traces none.
	Tracer *trace.Tracer
	// IsWatched reports whether an observer needs the Timing of all requests at the moment; nil for never.
	IsWatched func() bool
	// Ready and Health answer the probes; nil always succeeds.
	Ready, Health func() bool
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// NewRequestID makes the id of a request that has none or an invalid one; nil means RandomID.
	NewRequestID func() string

	// The following are required.

	// Chain returns the further handlers of a route. It is called at each reload.
	Chain func(r *Route) Chain
	// Observers returns the observers of a route's requests. It is called at each reload, and also with a zero Route
	// for the requests that match no bucket.
	Observers func(p *Policy, r *Route) []Observer
	// Log gets the failures of the node and of S3.
	Log     *slog.Logger
	Metrics *metrics.Set
}

func (o *Options) setDefaults() {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewRequestID == nil {
		o.NewRequestID = RandomID
	}
	always := func() bool { return true }
	if o.Ready == nil {
		o.Ready = always
	}
	if o.Health == nil {
		o.Health = always
	}
}

// Core answers requests. It is safe for concurrent use, starts no goroutines and needs no closing.
type Core struct {
	options   Options
	policy    atomic.Pointer[policy]
	inFlight  atomic.Int64
	overLimit *metrics.Counter
	buffers   *bufferpool.Pool
	slow      *SlowReaders
	memory    *memory
	hinted    everyMinute // the log's hint at a refused write
}

// New returns a Core without a policy. The caller must call Use or SetPolicy before Serve.
func New(o Options) *Core {
	o.setDefaults()
	buffers := bufferpool.New(SmallBufferBytes, BufferBytes, bulkBufferBytes, o.BufferBytes)
	o.Metrics.NewGauge(`rookery_buffer_bytes{for="clients"}`, func() float64 { return float64(buffers.Used.Load()) })
	c := &Core{options: o, buffers: buffers, slow: NewSlowReaders(o.Now)}
	c.memory = newMemory(o.MemoryBytes, c.slow, o.Metrics)
	c.overLimit = o.Metrics.GetOrCreateCounter(`rookery_limits_hit_total{limit="client_requests"}`)
	o.Metrics.NewGauge("rookery_requests_in_flight", func() float64 { return float64(c.inFlight.Load()) })
	return c
}

// Now returns the time of Options.Now.
func (c *Core) Now() time.Time { return c.options.Now() }

// IsReady reports the result of Options.Ready.
func (c *Core) IsReady() bool { return c.options.Ready() }

// Serve makes the response to x.Request. The caller must then call x.Send exactly once. ctx must end when the client
// has left. If the request has a Watch, that reports the client's departure, and ctx must be context.Background.
func (c *Core) Serve(ctx context.Context, x *Exchange) {
	inFlight := c.inFlight.Add(1)
	c.begin(ctx, x)
	x.limits.countBody(&x.context)
	handler, err := c.route(&x.context, x, inFlight)
	if handler != nil {
		err = handler.Serve(&x.context, x)
	}
	err = x.limits.finishMemory(len(x.text), err)
	if !x.context.begin() { // the time limit is over. The node goes on with a fetch that other clients wait for
		x.drop() // its context has ended, so its body would break off
		err = fmt.Errorf("no answer within %s: %w", x.facts.policy.within, context.DeadlineExceeded)
	}
	if err != nil {
		x.refuse(ctx, err)
	}
	if err := x.hookResponse(); err != nil {
		x.drop() // an error document too
		x.refuse(ctx, err)
		_ = x.hookResponse() // the hooks that work still apply
	}
	if !x.formatter.ofObject() && x.Status != s3api.StatusClientGone {
		x.Header = x.formatter.completeHeader(x.Header)
	}
	x.limits.chargeResponse(x.Status, x.length)
}

// begin binds an exchange to the present policy, and finds out who sent the request.
func (c *Core) begin(ctx context.Context, x *Exchange) {
	p, r, e := c.policy.Load(), &x.Request, &x.Event
	x.connect(c, p, p.unrouted)
	x.CORS = noCORSHooks{}
	e.Started, e.Method, e.UserAgent = c.Now(), r.Method, r.First("User-Agent")
	r.client, e.Remote, r.Secure = p.sender(r)
	r.fromProxy = p.isFromProxy(r)
	r.readHost()
	r.isForeign = p.onlyLocal && !isLocal(hostName(r.Host))
	e.RequestID = r.First("X-Request-Id")
	if !saneID(e.RequestID) {
		e.RequestID = c.options.NewRequestID()
	}
	x.context.client, x.context.watch, x.context.event = ctx, r.Watch, e
	x.context.now, x.context.started, x.context.within = c.options.Now, e.Started, p.within
	if c.options.Tracer != nil || c.timesAll(p) {
		x.context.scope = x.facts.beginTiming()
	}
}

// route answers probes, finds the bucket of other requests, and applies the limits that need no identity. It returns
// the handler that serves the request, or nil if the request is answered or refused already. inFlight is the number of
// requests under way with this one.
func (c *Core) route(ctx context.Context, x *Exchange, inFlight int64) (_ Handler, err error) {
	p, r, t := x.facts.policy, &x.Request, &x.Target
	if *t, err = p.parse(r, &x.Event); err != nil {
		x.facts.endpoint = p.endpointOfRefused(r)
		return nil, x.access.refuseUnrouted(ctx, err)
	}
	x.facts.endpoint = p.endpointOf(r, t)
	bucket, virtual := p.routes.virtual(t.Host)
	name := t.Path[1:]
	if !virtual {
		if probe := c.probe(p, t.Path); probe != nil && !IsWrite(r.Method) {
			x.Event.IsProbe = true
			x.formatter.setProbe(probe(), strings.Contains(r.First("Accept"), "application/json"))
			return nil, nil
		}
		bucket, name = p.routes.byPath(t.Path)
	}
	if err := x.access.admitAddress(ctx); err != nil {
		return nil, err
	}
	if err := x.limits.admitToNode(); err != nil {
		return nil, err
	}
	if x.facts.endpoint != nil {
		if err := c.serveEndpoint(ctx, x, inFlight); !errors.Is(err, ErrDeclined) {
			return nil, err
		}
		inFlight = 0 // shed must not end a second request for this one
	}
	switch {
	case bucket != nil:
		x.Bucket, x.facts.route, x.Event.Bucket = bucket, bucket.routeState, bucket.Bucket
	case virtual:
		return nil, s3api.ErrNoSuchBucket
	case t.Path != "/":
		return nil, p.noSuchBucket(t.Host)
	}
	return c.admit(ctx, x, name, inFlight)
}

// admit applies the limits on requests under way to a request whose bucket is set. Its results are those of route.
func (c *Core) admit(ctx context.Context, x *Exchange, name string, inFlight int64) (Handler, error) {
	if x.Request.plusIsSpace = x.Bucket != nil && x.Bucket.PlusIsSpace; x.Request.plusIsSpace {
		name = x.Target.WithSpaces(name)
	}
	if x.Bucket != nil {
		x.Request.routed = authn.Routed{Bucket: x.Bucket.Bucket, Name: name}
	}
	x.facts.requested.Name = name // for the hooks of a response that no handler makes
	if err := c.shed(x.facts.policy, inFlight); err != nil {
		return nil, err
	}
	if err := x.limits.admitToBucket(); err != nil {
		return nil, err
	}
	return c.dispatch(ctx, x, name)
}

// dispatch parses the operation of an admitted request. Its results are those of route. name is the object's; "" for
// the bucket itself.
func (c *Core) dispatch(ctx context.Context, x *Exchange, name string) (Handler, error) {
	r, every := &x.Request, x.facts.policy.routes.every
	switch {
	case r.Method == http.MethodOptions:
		return optionsHandler(x)
	case IsWrite(r.Method) && (x.Bucket == nil || !x.Bucket.Writes) && !(r.Method == http.MethodPost && x.IsQuery()):
		return nil, x.access.refuseWrite(ctx, x.Bucket)
	case x.Bucket == nil && !every.isOfS3(&x.Target):
		return nil, x.objects.listBuckets(ctx)
	case x.Bucket == nil:
		x.Bucket = every.template
	}
	x.facts.dropUnusedParameters(name)
	x.facts.parseOperation(name)
	if x.Bucket.HasStrongNames {
		x.revalidator.Reader, x.revalidator.bucket = x.facts.reader, x.Bucket
		x.facts.reader, x.facts.revalidator = &x.revalidator, &x.revalidator
	}
	return x.Bucket.handler, nil
}

var errCORSDisabled = &s3api.Error{
	Status: 403, Code: "AccessForbidden",
	Message: "CORSResponse: CORS is not enabled for this bucket.",
}

// optionsHandler returns the handler for a request with the method OPTIONS, or the refusal if there is none.
func optionsHandler(x *Exchange) (Handler, error) {
	switch {
	case x.Bucket != nil && x.Bucket.options != nil:
		return x.Bucket.options, nil
	case x.Request.IsPreflight():
		return nil, errCORSDisabled
	}
	return nil, s3api.ErrMethodNotAllowed
}

// shed refuses a request beyond the policy's limit, unless ending the response to a slow client makes room.
func (c *Core) shed(p *policy, inFlight int64) error {
	if p.maxRequests <= 0 || inFlight <= p.maxRequests || c.slow.EndSlowest() {
		return nil
	}
	c.overLimit.Inc()
	return fmt.Errorf("%d requests are under way: %w", p.maxRequests, object.ErrBusy)
}

// allows reports whether a bucket may accept the request's method.
func (p *policy) allows(r *Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return true
	case http.MethodOptions:
		return p.options || r.IsPreflight()
	}
	return p.writes && IsWrite(r.Method) || p.mayBeQuery(r)
}

// parse refuses methods that no bucket accepts, and parses the target.
func (p *policy) parse(r *Request, e *Event) (s3api.Target, error) {
	if err := p.tooLarge(r); err != nil {
		return s3api.Target{}, err
	}
	t, err := s3api.ParseTarget(r.Target, r.Host)
	if err == nil {
		e.Path = t.Path
	}
	switch {
	case !p.allows(r) && (r.Method != http.MethodPost || p.endpointOf(r, &t) == nil):
		return s3api.Target{}, s3api.ErrMethodNotAllowed
	case err != nil:
		return s3api.Target{}, err
	case !p.answersTo(t.Host):
		return s3api.Target{}, unknownHost
	case p.refusesName(t.Path):
		return s3api.Target{}, s3api.ErrInvalidURI
	}
	if IsWrite(r.Method) {
		return t, nil
	}
	return t, p.refuseBody(r)
}

// probe returns the function that answers the paths of health and ready, or nil for other paths.
// These paths take precedence over a bucket's keys of the same names, except in virtual-host
// style, where the host has named a bucket.
func (c *Core) probe(p *policy, path string) func() bool {
	switch name, ok := strings.CutPrefix(path, p.probes); {
	case !ok:
	case name == "health":
		return c.options.Health
	case name == "ready":
		return c.options.Ready
	}
	return nil
}
