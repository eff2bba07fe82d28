package trace

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// Names of attributes that OpenTelemetry does not define.
const (
	Bucket    = "rookery.bucket"     // the configured name
	Key       = "rookery.key"        // the object's name
	Source    = "rookery.source"     // where the bytes came from, as in the access log
	Outcome   = "rookery.outcome"    // as in the access log
	RequestID = "rookery.request_id" // as in the access log
	Node      = "rookery.node"       // the other node
)

// Span is a part of a traced read. A nil *Span does nothing. Safe for concurrent use.
type Span struct {
	tracer trace.Tracer
	span   trace.Span
}

func start(t trace.Tracer, parent trace.SpanContext, name string, o ...trace.SpanStartOption) *Span {
	_, span := t.Start(trace.ContextWithSpanContext(context.Background(), parent), name, o...)
	return &Span{t, span}
}

func (s *Span) child(name string, o ...trace.SpanStartOption) *Span {
	return start(s.tracer, s.span.SpanContext(), name, o...)
}

// Send begins the span of a request to another system. It returns nil if the read is not traced.
func Send(ctx context.Context, name string) *Span {
	if s := of(ctx); s.Span != nil {
		return s.Span.child(name, trace.WithSpanKind(trace.SpanKindClient))
	}
	return nil
}

// Past returns a child that began at a time in the past. The caller ends it with Until.
func (s *Span) Past(name string, began time.Time) *Span {
	if s == nil {
		return nil
	}
	return s.child(name, trace.WithTimestamp(began))
}

// Until ends the span at a time in the past.
func (s *Span) Until(end time.Time) {
	if s != nil {
		s.span.End(trace.WithTimestamp(end))
	}
}

// Text sets an attribute, unless the value is "".
func (s *Span) Text(name, value string) {
	if s != nil && value != "" {
		s.span.SetAttributes(attribute.String(name, strings.ToValidUTF8(value, "\uFFFD"))) // OTLP allows nothing else
	}
}

// Int sets an attribute.
func (s *Span) Int(name string, value int64) {
	if s != nil {
		s.span.SetAttributes(attribute.Int64(name, value))
	}
}

// Event records that something happened now.
func (s *Span) Event(name string) {
	if s != nil {
		s.span.AddEvent(name)
	}
}

// End ends the span. err is why it failed; nil if it did not.
func (s *Span) End(err error) {
	if s == nil {
		return
	}
	if err != nil {
		s.Fail(err.Error())
	}
	s.span.End()
}

// Fail marks the span as failed.
func (s *Span) Fail(why string) {
	if s != nil {
		s.span.SetStatus(codes.Error, why)
	}
}

// TraceID returns the trace's id in hexadecimal digits; "" for nil.
func (s *Span) TraceID() string {
	if s == nil {
		return ""
	}
	return s.span.SpanContext().TraceID().String()
}

func (s *Span) link(to *Span) {
	if s != nil && to != nil {
		s.span.AddLink(trace.Link{SpanContext: to.span.SpanContext()})
	}
}
