package gateway

import (
	"context"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/sendgate"
	"rookery/internal/obs/audit"
	"rookery/internal/obs/trace"
	"rookery/internal/serve"
	"rookery/internal/serve/cors"
	"rookery/internal/serve/delegate"
	"rookery/internal/serve/hide"
	"rookery/internal/serve/observe"
	"rookery/internal/serve/upload"
	"rookery/internal/serve/website"
)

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
	// MemoryBytes limits the memory for the bodies that are read whole and the responses that are built. 0: no limit.
	MemoryBytes int64
	// SpoolDir is the folder for the forms and parts that find no memory; "" is the system's temporary folder.
	SpoolDir string
	// Audit records every refused read, and all reads of buckets with AuditReads.
	Audit *audit.Log
	// Ledger counts the requests for buckets; nil: none.
	Ledger Ledger
	// BufferBytes limits the memory for large copy buffers; beyond it small ones are used.
	// 0: no limit.
	BufferBytes int64
	// SendGate delays large bodies while the processors are busy; nil: they are sent at once.
	SendGate *sendgate.Gate
	// Cuts keeps clients from resuming a download with another version; nil: they may.
	Cuts serve.Cuts
	// Ready and Health answer the probes; nil always succeeds.
	Ready, Health func() bool
	Now           func() time.Time
	// NewRequestID makes the id of a request that has none or an invalid one.
	NewRequestID func() string
	// Timeouts apply to clients; the zero value means DefaultTimeouts.
	Timeouts Timeouts
	// Tracer traces a share of the requests; nil traces none.
	Tracer *trace.Tracer
	// Exemplar is called after each traced request to a bucket, with the source and the duration of its
	// answer. It must be safe for concurrent use and not block. nil: none.
	Exemplar func(bucket, source string, seconds float64, traceID string)
	// Answered is called after each answer. bucket is "" for requests that match none, and failure is the S3
	// code of an error. It must be safe for concurrent use and not block. nil: none.
	Answered func(bucket, method string, status int, failure string)
	// Timed is called after each request with its duration. bucket is "" for requests that match none. It must be
	// safe for concurrent use and not block. nil: none.
	Timed func(bucket string, took time.Duration)
	// Observers returns further observers of a route's requests, at each reload. nil: none.
	Observers func(*Route) []serve.Observer
	// IsWatched reports whether one of them needs to know where the time of each request goes. nil: never.
	IsWatched func() bool
}

func (o *Options) setDefaults() {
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
		o.NewRequestID = serve.RandomID
	}
	always := func() bool { return true }
	if o.Ready == nil {
		o.Ready = always
	}
	if o.Health == nil {
		o.Health = always
	}
}

// Core answers requests. It is safe for concurrent use. It starts goroutines only for streams: see EndStreams.
type Core struct {
	inner    *serve.Core
	log      *slog.Logger
	ready    func() bool
	timeouts Timeouts
	streams  streams
	records  recordLimit
}

// New returns an error if SetPolicy does.
func New(o Options) (*Core, error) {
	o.setDefaults()
	sender := &upload.Sender{Writer: o.Writer, SpoolDir: o.SpoolDir, Log: o.Log}
	outputs := &observe.Options{
		Log: o.Log, Metrics: o.Metrics, AccessLog: o.AccessLog, Audit: o.Audit, Ledger: o.Ledger,
		Exemplar: o.Exemplar, Answered: o.Answered, Timed: o.Timed, Further: o.Observers,
	}
	c := &Core{log: o.Log, ready: o.Ready, timeouts: o.Timeouts.orDefault()}
	c.streams.ctx, c.streams.end = context.WithCancel(context.Background())
	c.records.maxBytes = o.BufferBytes
	c.streams.open = serve.NewSlowReaders(o.Now)
	c.inner = serve.New(serve.Options{
		Reader: o.Reader, Writes: o.Writer != nil, Observers: outputs.Observers,
		Chain: func(r *Route) serve.Chain { return chainOf(r, sender) },
		Log:   o.Log, Metrics: o.Metrics, Audit: o.Audit, Tracer: o.Tracer, IsWatched: o.IsWatched,
		BufferBytes: o.BufferBytes, MemoryBytes: o.MemoryBytes, SendGate: o.SendGate, Cuts: o.Cuts,
		Ready: o.Ready, Health: o.Health, Now: o.Now, NewRequestID: o.NewRequestID,
	})
	if err := c.SetPolicy(o.Policy); err != nil {
		return nil, err
	}
	return c, nil
}

// chainOf returns the handlers that stand before authorise and read. A feature that the route does not use adds none.
func chainOf(r *Route, sender *upload.Sender) serve.Chain {
	rules := cors.New(r)
	all := append([]serve.Middleware{rules.Middleware}, r.Middleware...)
	if r.S3Access == nil {
		all = append(all, website.New(r))
	}
	if r.Hooks != nil {
		all = append(all, r.Hooks.Middleware, hide.New(r, sender.Writer))
	}
	all = append(all, delegate.New(r, sender), sender.Middleware(r))
	return serve.Chain{Middleware: all, Options: rules.Options(), CORS: rules.Middleware}
}

// SetPolicy replaces the policy. After an error, which is one of Prepare, the old policy stays.
func (c *Core) SetPolicy(p Policy) error {
	made, err := c.Prepare(p)
	if err == nil {
		c.Use(made)
	}
	return err
}

// Prepare checks and prepares a policy for Use, and changes nothing. It returns an error if two routes have the same
// path or host.
func (c *Core) Prepare(p Policy) (Prepared, error) { return c.inner.Prepare(p) }

// Use replaces the policy by a prepared one.
func (c *Core) Use(p Prepared) { c.inner.Use(p) }

// RecheckStreams has the rights of all streams checked again, as after a reload.
func (c *Core) RecheckStreams() { c.inner.RecheckStreams() }

// EndSlowest makes room for a connection. It aborts the request that has waited longest for its client, or else the
// oldest stream, whose client can resume it.
func (c *Core) EndSlowest() bool {
	return c.inner.SlowReaders().EndSlowest() || c.streams.open.EndSlowest()
}
