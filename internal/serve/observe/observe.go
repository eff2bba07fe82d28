// Package observe has the observers of finished requests: metrics, the ledger, the audit log, traces and logs. They
// read nothing but a serve.Event.
package observe

import (
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/serve"
)

// Options say where the observers write. Log and Metrics are required; the others may be nil.
type Options struct {
	// Log gets slow requests and bodies that broke off.
	Log       *slog.Logger
	Metrics   *metrics.Set
	AccessLog AccessLog
	Audit     *audit.Log
	Ledger    Ledger

	// The following callbacks must be safe for concurrent use, and must not block. bucket is "" for a request that
	// matches none.

	// Exemplar is called after each traced request to a bucket, with the source and the duration of its response.
	Exemplar func(bucket, source string, seconds float64, traceID string)
	// Answered is called after each request. failure is the S3 code of an error.
	Answered func(bucket, method string, status int, failure string)
	// Timed is called after each request with its duration.
	Timed func(bucket string, took time.Duration)
	// Further returns the observers that features have for a route.
	Further func(*serve.Route) []serve.Observer
}

// Observers returns the observers for the requests of a route. It is a serve.Options.Observers.
func (o *Options) Observers(p *serve.Policy, r *serve.Route) []serve.Observer {
	route := r.Bucket
	all := []serve.Observer{newMeter(o.Metrics, r)}
	if o.Timed != nil {
		all = append(all, observerFunc(func(e *serve.Event) { o.Timed(route, e.Took) }))
	}
	switch unbilled, countsUnbilled := o.Ledger.(unbilledLedger); {
	case r.Unbilled && countsUnbilled:
		all = append(all, unbilledCounter{unbilled})
	case !r.Unbilled && o.Ledger != nil && route != "":
		all = append(all, &ledgerCounter{ledger: o.Ledger, isEvery: route == object.Every})
	}
	if o.Answered != nil {
		all = append(all, observerFunc(func(e *serve.Event) { o.Answered(route, e.Method, e.Status, e.Failure) }))
	}
	if o.Further != nil {
		all = append(all, o.Further(r)...)
	}
	if o.Audit != nil {
		all = append(all, auditor{o.Audit})
	}
	all = append(all, &warner{log: o.Log, slowAfter: p.SlowAfter}, &tracer{route: route, exemplar: o.Exemplar})
	if o.AccessLog != nil && !p.NoAccessLog {
		all = append(all, &accessLogger{log: o.AccessLog, filter: p.AccessFilter})
	}
	return all
}

type observerFunc func(e *serve.Event)

func (f observerFunc) Done(e *serve.Event) { f(e) }
