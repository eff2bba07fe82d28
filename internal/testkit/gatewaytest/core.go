package gatewaytest

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/serve"
	"rookery/internal/serve/chain"
	"rookery/internal/serve/observe"
	"rookery/internal/serve/upload"
)

// Options are the settings that tests change. Each is documented in the type that NewCore copies it to, and may be
// left out.
type Options struct {
	Reader        serve.Reader
	Writer        upload.Writer
	Policy        serve.Policy
	Log           *slog.Logger
	AccessLog     observe.AccessLog
	Metrics       *metrics.Set
	Audit         *audit.Log
	Ledger        observe.Ledger
	Answered      func(bucket, method string, status int, failure string)
	MemoryBytes   int64
	BufferBytes   int64
	SpoolDir      string
	Ready, Health func() bool
	Now           func() time.Time
	NewRequestID  func() string
	Timeouts      gateway.Timeouts
}

// Core is a serve.Core with the handlers and observers of a node, and its gateway. It has no listener.
type Core struct {
	*serve.Core
	*gateway.Gateway
}

// NewCore returns an error if the policy is invalid.
func NewCore(o Options) (*Core, error) {
	log, set := cmp.Or(o.Log, slog.New(slog.DiscardHandler)), cmp.Or(o.Metrics, metrics.NewSet())
	outputs := &observe.Options{
		Log: log, Metrics: set, AccessLog: o.AccessLog, Audit: o.Audit, Ledger: o.Ledger, Answered: o.Answered,
	}
	core := serve.New(serve.Options{
		Reader: o.Reader, Writes: o.Writer != nil, Observers: outputs.Observers,
		Chain: chain.With(&upload.Sender{Writer: o.Writer, SpoolDir: o.SpoolDir, Log: log}),
		Log:   log, Metrics: set, Audit: o.Audit, BufferBytes: o.BufferBytes, MemoryBytes: o.MemoryBytes,
		Ready: o.Ready, Health: o.Health, Now: o.Now, NewRequestID: o.NewRequestID,
	})
	if err := core.SetPolicy(o.Policy); err != nil {
		return nil, err
	}
	g := gateway.New(core, gateway.Options{Log: log, Timeouts: o.Timeouts, RecordBytes: o.BufferBytes})
	return &Core{core, g}, nil
}

// Answer is a response that no server has sent yet.
type Answer struct {
	Status int
	Header []object.Field // see serve.Exchange.HeaderFields

	exchange serve.Exchange
}

// Serve answers a request without a server. The caller must call Answer.Send once.
func (c *Core) Serve(ctx context.Context, r *serve.Request) *Answer {
	a := new(Answer)
	x := &a.exchange
	x.Request = *r
	c.Core.Serve(ctx, x)
	a.Status, a.Header = x.Status, x.HeaderFields()
	return a
}

// Send writes the body to w, and passes the request to the observers.
func (a *Answer) Send(ctx context.Context, w io.Writer) error { return a.exchange.Send(ctx, w) }
