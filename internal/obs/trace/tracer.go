package trace

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// tracesPath follows the receiver's address (OTLP specification, "OTLP/HTTP Request").
const tracesPath = "/v1/traces"

// Options configure a Tracer. Endpoint is required.
type Options struct {
	// Endpoint is the URL of an OTLP/HTTP receiver, with or without /v1/traces.
	Endpoint string
	// Headers are sent to the receiver; none: those in OTEL_EXPORTER_OTLP_HEADERS.
	Headers map[string]string
	// Sample is the share of the requests that are traced, from 0 to 1.
	Sample  float64
	Service string // service.name of all spans
	Node    string // service.instance.id of all spans
	Version string // service.version of all spans
	Log     *slog.Logger
	Metrics *metrics.Set
}

// Tracer starts the traces of a node and sends their spans. A nil *Tracer traces nothing. Safe for
// concurrent use.
type Tracer struct {
	share  float64
	tracer trace.Tracer
	queue  *queue
}

// New starts a tracer. It does not connect to the receiver before there are spans. The caller closes
// the tracer.
func New(ctx context.Context, o Options) (*Tracer, error) {
	endpoint := strings.TrimSuffix(o.Endpoint, "/")
	if !strings.HasSuffix(endpoint, tracesPath) {
		endpoint += tracesPath
	}
	to := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(endpoint)}
	if len(o.Headers) > 0 {
		to = append(to, otlptracehttp.WithHeaders(o.Headers))
	}
	exporter, err := otlptracehttp.New(ctx, to...)
	if err != nil {
		return nil, fmt.Errorf("send traces: %w", err)
	}
	about, err := resource.New(ctx, resource.WithFromEnv(), resource.WithAttributes(
		attribute.String("service.name", o.Service),
		attribute.String("service.instance.id", o.Node),
		attribute.String("service.version", o.Version),
	))
	if err != nil {
		return nil, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	q := newQueue(exporter, cmp.Or(o.Log, slog.New(slog.DiscardHandler)), o.Metrics)
	provider := sdk.NewTracerProvider(
		sdk.WithResource(about),
		sdk.WithSampler(sdk.AlwaysSample()), // Request has decided already
		sdk.WithSpanProcessor(q),
	)
	return &Tracer{share: o.Sample, tracer: provider.Tracer("rookery"), queue: q}, nil
}

// closeWithin is how long Close tries to send the remaining spans.
const closeWithin = 5 * time.Second

// Close sends the remaining spans, within ctx.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, closeWithin)
	defer cancel()
	return t.queue.Shutdown(ctx)
}

// Header returns the values of a request header field by its canonical name.
type Header interface {
	Values(name string) []string
}

// Request starts the span of a client's request, which continues the trace in the request's header
// (W3C Trace Context). It returns nil if the request is not traced: a trusted client's sampled flag
// decides that, and otherwise the configured share.
func (t *Tracer) Request(h Header, trusted bool, name string) *Span {
	if t == nil {
		return nil
	}
	chosen := rand.Float64() < t.share
	if !chosen && !trusted {
		return nil
	}
	parent := parentOf(first(h, "Traceparent"), strings.Join(h.Values("Tracestate"), ","))
	if trusted && parent.IsValid() {
		chosen = parent.IsSampled()
	}
	if !chosen {
		return nil
	}
	return start(t.tracer, parent, name, trace.WithSpanKind(trace.SpanKindServer))
}

func first(h Header, name string) string {
	if all := h.Values(name); len(all) == 1 { // several are invalid
		return all[0]
	}
	return ""
}

// Remote is the position in a trace at which another node continues it, as in the header fields of
// W3C Trace Context. The zero Remote is no trace.
type Remote struct{ Parent, State string }

// RemoteOf returns where the trace of ctx is.
func RemoteOf(ctx context.Context) Remote {
	s := of(ctx)
	if s.Span == nil {
		return Remote{}
	}
	h := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(trace.ContextWithSpanContext(ctx, s.Span.span.SpanContext()), h)
	return Remote{Parent: h["traceparent"], State: h["tracestate"]}
}

// Continue returns the context for answering another node's request. Its waits are added to times,
// which may be nil. The span is nil if the request is not traced.
func (t *Tracer) Continue(ctx context.Context, from Remote, times *Times, name string) (context.Context, *Span) {
	var span *Span
	if t != nil && from.Parent != "" {
		if parent := parentOf(from.Parent, from.State); parent.IsSampled() {
			span = start(t.tracer, parent, name, trace.WithSpanKind(trace.SpanKindServer))
		}
	}
	if span == nil && times == nil {
		return ctx, nil
	}
	return With(ctx, &Scope{Span: span, Times: times}), span
}

func parentOf(traceparent, tracestate string) trace.SpanContext {
	h := propagation.MapCarrier{"traceparent": traceparent, "tracestate": tracestate}
	return trace.SpanContextFromContext(propagation.TraceContext{}.Extract(context.Background(), h))
}
