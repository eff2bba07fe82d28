package gateway

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/audit"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/s3api"
	"rookery/internal/turns"
)

// Reader is the gateway's view of its node. It must be safe for concurrent use and return the
// errors of the package object. The gateway closes the Body of every Answer.
type Reader interface {
	Open(ctx context.Context, ask *object.Ask) (*object.Answer, error)
	// Query returns one of S3's documents instead of an object. In its Info only the fields that
	// are not specific to objects are set. wish may be nil.
	Query(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error)
}

// Options are the parts of a Core. Reader is required; all others may be nil.
type Options struct {
	Reader Reader
	Policy Policy
	// Log gets the node's failures; AccessLog gets a line per request.
	Log       *slog.Logger
	AccessLog AccessLog
	Metrics   *metrics.Set
	// Writer sends writes; nil refuses them.
	Writer Writer
	// HoldBody reserves memory for a body that is read before S3 gets it, and waits for it until ctx ends. nil: no limit.
	HoldBody func(ctx context.Context, bytes int64) (free func(), err error)
	// SpoolDir is the folder for the files of forms that find no memory; "" is the system's temporary folder.
	SpoolDir string
	// Audit records every refused read, and all reads of buckets with AuditReads.
	Audit *audit.Log
	// Ledger counts the requests for buckets; nil: none.
	Ledger Ledger
	// BufferBytes limits the memory for large copy buffers; beyond it small ones are used.
	// 0: no limit.
	BufferBytes int64
	// Turns schedules large bodies; nil: they are sent at once.
	Turns *turns.Turns
	// Ready and Health answer the probes; nil always succeeds.
	Ready, Health func() bool
	Now           func() time.Time
	// NewRequestID makes the id of a request that has none or an invalid one.
	NewRequestID func() string
	// Patience with clients; the zero Patience is DefaultPatience.
	Patience Patience
	// Tracer traces a share of the requests; nil traces none.
	Tracer *trace.Tracer
	// Exemplar is called after each traced request to a bucket, with the source and the duration of its
	// answer. It must be safe for concurrent use and not block. nil: none.
	Exemplar func(bucket, source string, seconds float64, traceID string)
	// Answered is called after each answer. bucket is "" for requests that match none, and failure is the S3
	// code of an error. It must be safe for concurrent use and not block. nil: none.
	Answered func(bucket, method string, status int, failure string)
}

// Core answers requests. It is safe for concurrent use, starts no goroutines and needs no
// closing.
type Core struct {
	reader        Reader
	writer        Writer // nil refuses writes
	policy        atomic.Pointer[policy]
	log           *slog.Logger
	accessLog     AccessLog // may be nil
	meter         *meter
	ready, health func() bool
	now           func() time.Time
	newRequestID  func() string
	metrics       *metrics.Set
	buffers       *buffers
	turns         *turns.Turns
	audit         *audit.Log // nil for none
	ledger        Ledger     // nil for none
	patience      Patience
	slow          *slowReaders
	holdBody      func(ctx context.Context, bytes int64) (free func(), err error)
	spoolDir      string
	tracer        *trace.Tracer
	exemplar      func(bucket, source string, seconds float64, traceID string)
	answered      func(bucket, method string, status int, failure string)
}

// New returns an error if SetPolicy does.
func New(o Options) (*Core, error) {
	if o.Metrics == nil {
		o.Metrics = metrics.NewSet()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewRequestID == nil {
		o.NewRequestID = randomID
	}
	always := func() bool { return true }
	if o.Ready == nil {
		o.Ready = always
	}
	if o.Health == nil {
		o.Health = always
	}
	c := &Core{
		reader: o.Reader, writer: o.Writer, log: o.Log, accessLog: o.AccessLog,
		meter: newMeter(o.Metrics), ready: o.Ready, health: o.Health, now: o.Now, newRequestID: o.NewRequestID,
		metrics: o.Metrics, audit: o.Audit, ledger: o.Ledger, turns: o.Turns, buffers: newBuffers(o.BufferBytes, o.Metrics),
		patience: o.Patience.orDefault(), slow: newSlowReaders(o.Now),
		tracer: o.Tracer, exemplar: o.Exemplar, answered: o.Answered, holdBody: o.HoldBody, spoolDir: o.SpoolDir,
	}
	if err := c.SetPolicy(o.Policy); err != nil {
		return nil, err
	}
	return c, nil
}

// randomID returns an id that is unique but not secret.
func randomID() string {
	const digits = "0123456789ABCDEF"
	var id [16]byte
	for i, n := 0, rand.Uint64(); i < len(id); i, n = i+1, n>>4 {
		id[i] = digits[n&15]
	}
	return string(id[:])
}

// Serve answers one request. The engine must call Answer.Send on the result exactly once. ctx
// must end when the client has left.
func (c *Core) Serve(ctx context.Context, r *Request) *Answer {
	a := new(Answer)
	c.serve(ctx, r, a)
	if a.ofObject() {
		a.Header = a.objectFields(nil)
	}
	return a
}

// serve is Serve with memory for the answer provided by the caller.
func (c *Core) serve(ctx context.Context, r *Request, a *Answer) {
	under, p := c.meter.inFlight.Add(1), c.policy.Load()
	a.core, a.accessLog, a.filter, a.slowAfter, a.bucket = c, p.accessLog, p.filter, p.slowAfter, c.meter.unrouted
	a.shed = p.maxRequests > 0 && under > p.maxRequests
	a.started, a.method, a.agent = c.now(), r.Method, r.first("User-Agent")
	r.client, a.remote, r.Secure = p.sender(r)
	p.readHost(r)
	a.requestID = r.first("X-Request-Id")
	if !saneID(a.requestID) {
		a.requestID = c.newRequestID()
	}
	a.context.client, a.context.watch, a.context.now, a.context.started, a.context.within = ctx, r.Watch, c.now, a.started, p.within
	if c.tracer != nil || p.slowAfter > 0 {
		c.observe(p, r, a)
	}
	err := c.answer(&a.context, p, r, a)
	if !a.context.begin() { // the time limit is over. The node goes on with a fetch that other clients wait for
		a.drop() // its context has ended, so its body would break off
		err = fmt.Errorf("no answer within %s: %w", p.within, context.DeadlineExceeded)
	}
	if err != nil {
		a.refuse(ctx, err)
	}
	a.charge()
}

// answer routes, authorises and parses a request, and passes it to the node. It looks nothing up
// before the client is authorised and the whole request is understood.
func (c *Core) answer(ctx context.Context, p *policy, r *Request, a *Answer) error {
	t, err := p.parse(r, a)
	if err != nil {
		return err
	}
	bucket, virtual := p.routes.virtual(t.Host)
	name := t.Path[1:]
	if !virtual {
		if probe := c.probe(p, t.Path); probe != nil && !isWrite(r.Method) {
			a.probe = true
			a.plain(probe(), strings.Contains(r.first("Accept"), "application/json"))
			return nil
		}
		bucket, name = p.routes.byPath(t.Path)
	}
	if err := c.admit(ctx, p, r, a); err != nil {
		return err
	}
	switch {
	case bucket != nil:
		a.bucket, a.name = bucket.bucketMeter, bucket.Bucket
	case virtual || t.Path != "/":
		return s3api.ErrNoSuchBucket
	}
	if err := c.shed(p, a); err != nil {
		return err
	}
	if err := c.admitToBucket(bucket, a); err != nil {
		return err
	}
	if r.plusIsSpace = bucket != nil && bucket.PlusIsSpace; r.plusIsSpace {
		name = t.WithSpaces(name)
	}
	r.name = name
	return c.dispatch(ctx, p, r, bucket, &t, a)
}

// dispatch answers an admitted request by its method. bucket is nil if it names none.
func (c *Core) dispatch(ctx context.Context, p *policy, r *Request, bucket *route, t *s3api.Target, a *Answer) error {
	switch {
	case r.isPreflight():
		return a.preflight(ctx, r, bucket)
	case r.Method == "OPTIONS":
		return a.answerOptions(bucket)
	case isWrite(r.Method) && (bucket == nil || !bucket.Writes):
		return s3api.ErrMethodNotAllowed
	case bucket == nil && !p.routes.every.isOfS3(t):
		return c.answerService(ctx, p, r, t.Query, a)
	case bucket == nil:
		bucket = p.routes.every.route
	}
	a.cors = bucket.corsFields(r)
	w := p.parseOperation(r, bucket, t.Query)
	if bucket.S3Access != nil {
		return c.answerSigned(ctx, r, bucket, &w, t, a)
	}
	return c.answerOperation(ctx, r, bucket, &w, t.Query, a)
}

// answerOperation answers a request for a bucket whose guard decides.
func (c *Core) answerOperation(ctx context.Context, r *Request, b *route, w *wanted, query string, a *Answer) error {
	if b.isForBrowser(r, w, query) {
		return c.answerPage(ctx, r, b, w, query, a)
	}
	isForwarded := b.forwards(r.Method, w.Kind)
	if w.Kind.IsForS3() && !isWrite(r.Method) {
		w.Right = b.readRight(w, isForwarded)
	}
	if !isForwarded && !isWrite(r.Method) {
		return c.answerInBucket(ctx, r, b, w, a)
	}
	a.addCORSOfWrite(ctx, r, b)
	if w.Kind == s3api.PostObject && r.hasForm() {
		return c.answerForm(ctx, r, b, w, a)
	}
	return c.answerWrite(ctx, r, b, w, a)
}

// answerInBucket authorises the request before anything is looked up.
func (c *Core) answerInBucket(ctx context.Context, r *Request, bucket *route, w *wanted, a *Answer) error {
	who, err := c.enter(ctx, r, bucket, w, a)
	a.addCORSOfS3(ctx, r, bucket, w, err == nil)
	switch {
	case err != nil:
		return err
	case w.Err != nil:
		return w.Err
	}
	a.timing.setAuthorised(c)
	if err := r.refuseUnsupported(ctx, bucket); err != nil {
		return err
	}
	if w.Kind != s3api.GetObject {
		return c.answerBucket(ctx, r, bucket, w, a)
	}
	return c.answerObject(ctx, r, bucket, who, w, a)
}

// shed refuses a request beyond the policy's limit, unless ending the answer to a slow client
// makes room.
func (c *Core) shed(p *policy, a *Answer) error {
	if !a.shed || c.EndSlowest() {
		return nil
	}
	c.meter.shed.Inc()
	return fmt.Errorf("%d requests are under way: %w", p.maxRequests, object.ErrBusy)
}

// allows reports whether a bucket may accept the request's method.
func (p *policy) allows(r *Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return true
	case http.MethodOptions:
		return p.options || r.isPreflight()
	}
	return p.writes && isWrite(r.Method)
}

// parse refuses methods that no bucket accepts, and parses the target.
func (p *policy) parse(r *Request, a *Answer) (s3api.Target, error) {
	if err := p.tooLarge(r); err != nil {
		return s3api.Target{}, err
	}
	t, err := s3api.ParseTarget(r.Target, r.Host)
	if err == nil {
		a.resource = t.Path
	}
	switch {
	case !p.allows(r):
		return s3api.Target{}, s3api.ErrMethodNotAllowed
	case err != nil:
		return s3api.Target{}, err
	case !p.answersTo(t.Host):
		return s3api.Target{}, unknownHost
	case p.refusesName(t.Path):
		return s3api.Target{}, s3api.ErrInvalidURI
	}
	if isWrite(r.Method) {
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
		return c.health
	case name == "ready":
		return c.ready
	}
	return nil
}

// saneID reports whether a client's request id may be used in logs and headers.
func saneID(s string) bool {
	if s == "" || len(s) > 128 {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return true
}
