package trace

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// Scope is what a context carries about its read. Immutable.
type Scope struct {
	// Span is the parent of new spans; nil if the read is not traced.
	Span *Span
	// Times adds up the read's waits; nil if nobody needs them.
	Times *Times
}

// ScopeKey is the context key of a *Scope, for types that implement context.Context.
var ScopeKey any = scopeKey{}

type scopeKey struct{}

// With returns a context with a scope.
func With(ctx context.Context, s *Scope) context.Context {
	return context.WithValue(ctx, ScopeKey, s)
}

// nothing is the scope of contexts without one.
var nothing = new(Scope)

func of(ctx context.Context) *Scope {
	if s, _ := ctx.Value(ScopeKey).(*Scope); s != nil {
		return s
	}
	return nothing
}

// TimesOf returns where the waits of the context's read are added up, or nil.
func TimesOf(ctx context.Context) *Times { return of(ctx).Times }

// Detach returns base with the client of ctx, and with its span as the parent of new spans, for work that may outlive
// the read.
func Detach(base, ctx context.Context) context.Context {
	base = ForClient(base, ctx)
	if s := of(ctx); s.Span != nil || s.Times != nil {
		return With(base, s)
	}
	return base
}

// Interval is a part of a read that is measured. The zero Interval does nothing.
type Interval struct {
	*Span // nil if the read is not traced
	times *Times
	phase Phase
	began time.Time
}

// Begin begins an interval, which the caller ends. The work within it should use the returned context, so that its
// spans are children of the interval's. Without a name the interval has no span, only a time.
func Begin(ctx context.Context, phase Phase, name string) (context.Context, Interval) {
	s := of(ctx)
	var interval Interval
	if s.Times != nil && phase != Unmeasured {
		interval.times, interval.phase, interval.began = s.Times, phase, time.Now()
	}
	if s.Span != nil && name != "" {
		interval.Span = s.Span.child(name, trace.WithSpanKind(phase.kind()))
		ctx = With(ctx, &Scope{Span: interval.Span, Times: s.Times})
	}
	return ctx, interval
}

// IsTraced reports whether the intervals in ctx are recorded as spans.
func IsTraced(ctx context.Context) bool { return of(ctx).Span != nil }

// CountAs changes the phase that the interval's time is added to.
func (s *Interval) CountAs(p Phase) { s.phase = p }

// End ends the interval. err is why it failed; nil if it did not.
func (s *Interval) End(err error) {
	if s.times != nil {
		s.times.Add(s.phase, time.Since(s.began))
	}
	s.Span.End(err)
}
