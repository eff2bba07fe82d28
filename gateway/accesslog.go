package gateway

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"rookery/internal/s3api"
)

// maxAgentBytes is how much of a User-Agent goes into the log.
const maxAgentBytes = 200

// maxAttrs is the largest number of attributes of a log line.
const maxAttrs = 19

// lines pools the arrays that hold a log line's attributes while it is written.
var lines = sync.Pool{New: func() any { return new([maxAttrs]slog.Attr) }}

// AccessLog writes one line for each request; a *slog.Logger is one. It must not keep attrs
// after LogAttrs returns, and must be safe for concurrent use.
type AccessLog interface {
	Enabled(ctx context.Context, level slog.Level) bool
	LogAttrs(ctx context.Context, level slog.Level, message string, attrs ...slog.Attr)
}

// finish counts and logs an answer after its last byte was sent or the body broke off.
func (c *Core) finish(ctx context.Context, a *Answer, sent int64, err error) {
	took := a.ended().Sub(a.started)
	c.meter.inFlight.Add(-1)
	a.settle(sent)
	a.bucket.count(a, sent, took)
	c.countInLedger(a, sent)
	if c.answered != nil {
		c.answered(a.bucket.bucket, a.method, a.Status, a.failure)
	}
	if err != nil {
		c.aborted(ctx, a, sent, err)
	}
	c.recordRead(a, sent)
	if a.slowAfter > 0 && took > a.slowAfter {
		c.log.LogAttrs(ctx, slog.LevelWarn, "slow request", append(a.line(nil, sent, took), a.phases(took)...)...)
	}
	a.endSpan(sent, took)
	level := slog.LevelInfo
	if a.probe {
		level = slog.LevelDebug // load balancers probe every second
	}
	if a.accessLog != nil && a.accessLog.Enabled(ctx, level) && a.filter.selects(a, took) {
		attrs := lines.Get().(*[maxAttrs]slog.Attr)
		a.accessLog.LogAttrs(ctx, level, "request", a.line(attrs[:0], sent, took)...)
		clear(attrs[:])
		lines.Put(attrs)
	}
}

// aborted counts a body that broke off. It logs nothing if the client left or was too slow.
func (c *Core) aborted(ctx context.Context, a *Answer, sent int64, err error) {
	switch a.failure {
	case abortClient:
		c.meter.byClient.Inc()
		return
	case abortSlow:
		c.meter.bySlow.Inc()
		return
	}
	c.meter.bySource.Inc()
	c.log.LogAttrs(ctx, slog.LevelWarn, "body broke off", append(attrsOf(a, err), slog.Int64("bytes", sent), slog.Int64("length", a.length))...)
}

// line appends the attributes of a line of the access log. The query is left out because it may
// contain tokens.
func (a *Answer) line(attrs []slog.Attr, sent int64, took time.Duration) []slog.Attr {
	agent := a.agent
	if len(agent) > maxAgentBytes {
		agent = agent[:maxAgentBytes]
	}
	ttfb := took // without the node both times are the same
	if !a.answered.IsZero() {
		ttfb = a.answered.Sub(a.started)
	}
	attrs = append(attrs,
		slog.String("request_id", a.requestID), slog.String("method", a.method),
		slog.String("bucket", a.name), slog.String("key", a.key.Name), slog.String("version", a.key.Version),
		slog.Int("status", a.Status), slog.Int64("bytes", sent), slog.String("range", a.rangeHeader))
	if a.cached {
		attrs = append(attrs, a.subject(), slog.String("source", a.source.String()), slog.String("outcome", a.outcome.String()),
			slog.String("owner_source", a.ownerSource.String()))
		if a.owner != "" {
			attrs = append(attrs, slog.String("owner", a.owner))
		}
	} else {
		attrs = append(attrs, slog.String("path", a.resource))
	}
	attrs = append(attrs, slog.Float64("duration_ms", milliseconds(took)), slog.Float64("ttfb_ms", milliseconds(ttfb)),
		slog.String("remote", a.remote), slog.String("user_agent", agent))
	if a.failure != "" {
		attrs = append(attrs, slog.String("error", a.failure))
	}
	if a.timing != nil && a.timing.scope.Span != nil {
		attrs = append(attrs, slog.String("trace_id", a.timing.scope.Span.TraceID()))
	}
	return attrs
}

// subject returns the size of the whole object, or says that the answer is a document. rookery estimate needs both.
func (a *Answer) subject() slog.Attr {
	switch {
	case !a.document:
		return slog.Int64("size", a.found.Info.Size)
	case a.key.Name == "":
		return slog.String("document", "list")
	}
	return slog.String("document", "metadata")
}

func attrsOf(a *Answer, err error) []slog.Attr {
	return []slog.Attr{slog.String("request_id", a.requestID), slog.String("key", a.key.String()), slog.Any("error", err)}
}

// levelOf returns Error for unexpected errors, and Warn for failures of the origin or the
// cluster.
func levelOf(p *s3api.Error) slog.Level {
	if p == s3api.ErrInternal {
		return slog.LevelError
	}
	return slog.LevelWarn
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
