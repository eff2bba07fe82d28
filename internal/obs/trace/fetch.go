package trace

import (
	"context"
	"time"
)

// Fetch is work that one read has started and others may wait for. A nil *Fetch does nothing. Safe
// for concurrent use.
type Fetch struct {
	span  *Span // nil if the read that started it is not traced
	times Times // of the fetch, not of a read
}

// Share begins a fetch for the read of ctx. It returns base with the fetch's scope and the read's client. The
// caller ends the fetch.
func Share(base, ctx context.Context, name string) (context.Context, *Fetch) {
	base = ForClient(base, ctx)
	s := of(ctx)
	if s.Span == nil && s.Times == nil {
		return base, nil
	}
	f := new(Fetch)
	if s.Span != nil {
		f.span = s.Span.child(name)
	}
	return With(base, &Scope{Span: f.span, Times: &f.times}), f
}

// End ends the fetch. err is why it failed; nil if it did not.
func (f *Fetch) End(err error) {
	if f != nil {
		f.span.End(err)
	}
}

// Span returns the fetch's span, or nil.
func (f *Fetch) Span() *Span {
	if f == nil {
		return nil
	}
	return f.span
}

// isIn reports whether the fetch belongs to a span's trace: a read may wait for a fetch that it has started
// itself.
func (f *Fetch) isIn(s *Span) bool {
	own := f.Span()
	return own != nil && own.span.SpanContext().TraceID() == s.span.SpanContext().TraceID()
}

// Wait is the time for which a read waits for a fetch. The zero Wait does nothing.
type Wait struct {
	fetch *Fetch
	span  *Span // only for a fetch of another read
	times *Times
	began time.Time
}

// Await begins the wait of the read of ctx for the fetch. joined says that another read may have
// started the fetch; a traced read then gets a span that links to it.
func (f *Fetch) Await(ctx context.Context, joined bool) Wait {
	s := of(ctx)
	w := Wait{fetch: f, times: s.Times}
	if s.Times != nil {
		w.began = time.Now()
	}
	if joined && s.Span != nil && !f.isIn(s.Span) {
		w.span = s.Span.child("wait for another read's fetch")
		w.span.link(f.Span())
	}
	return w
}

// End ends the wait.
func (w *Wait) End() {
	if w.times != nil {
		w.times.Add(S3, time.Since(w.began))
		if w.fetch != nil {
			w.times.spent[Slot].Add(int64(w.fetch.times.slotWaitSince(w.began)))
		}
	}
	w.span.End(nil)
}
