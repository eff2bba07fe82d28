package observe

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"rookery/internal/serve"
)

// maxAgentBytes is how much of a User-Agent goes into the log.
const maxAgentBytes = 200

// maxAttrs is the largest number of attributes of a log line.
const maxAttrs = 25

// lines pools the arrays that hold a log line's attributes while it is written.
var lines = sync.Pool{New: func() any { return new([maxAttrs]slog.Attr) }}

// AccessLog writes one line for each request; a *slog.Logger is one. It must not keep attrs
// after LogAttrs returns, and must be safe for concurrent use.
type AccessLog interface {
	Enabled(ctx context.Context, level slog.Level) bool
	LogAttrs(ctx context.Context, level slog.Level, message string, attrs ...slog.Attr)
}

// accessLogger writes the access log.
type accessLogger struct {
	log    AccessLog
	filter *serve.AccessFilter // nil selects all
}

func (l *accessLogger) Done(e *serve.Event) {
	level := slog.LevelInfo
	if e.IsProbe {
		level = slog.LevelDebug // load balancers probe every second
	}
	if l.log.Enabled(e.Context, level) && selects(l.filter, e) {
		attrs := lines.Get().(*[maxAttrs]slog.Attr)
		l.log.LogAttrs(e.Context, level, "request", appendLine(attrs[:0], e)...)
		clear(attrs[:])
		lines.Put(attrs)
	}
}

// appendLine appends the attributes of a line of the access log. The query is left out because it may
// contain tokens.
func appendLine(attrs []slog.Attr, e *serve.Event) []slog.Attr {
	agent := e.UserAgent
	if len(agent) > maxAgentBytes {
		agent = agent[:maxAgentBytes]
	}
	ttfb := e.Took // without the node both times are the same
	if !e.Answered.IsZero() {
		ttfb = e.Answered.Sub(e.Started)
	}
	attrs = append(attrs,
		slog.String("request_id", e.RequestID), slog.String("method", e.Method),
		slog.String("bucket", e.Bucket), slog.String("key", e.Key.Name), slog.String("version", e.Key.Version),
		slog.Int("status", e.Status), slog.Int64("bytes", e.Sent), slog.String("range", e.Range))
	if e.Cached {
		attrs = append(attrs, subject(e),
			slog.String("source", e.Source.String()), slog.String("outcome", e.Outcome.String()),
			slog.String("owner_source", e.OwnerSource.String()))
		if e.Owner != "" {
			attrs = append(attrs, slog.String("owner", e.Owner))
		}
		if e.Variant != 0 {
			attrs = append(attrs, slog.String("variant", strconv.FormatUint(e.Variant, 16)))
		}
	} else {
		attrs = append(attrs, slog.String("path", e.Path))
	}
	attrs = append(attrs,
		slog.Float64("duration_ms", milliseconds(e.Took)), slog.Float64("ttfb_ms", milliseconds(ttfb)),
		slog.String("remote", e.Remote), slog.String("user_agent", agent))
	if e.Streamed > 0 {
		attrs = append(attrs, slog.Float64("stream_ms", milliseconds(e.Streamed)))
	}
	if e.Failure != "" {
		attrs = append(attrs, slog.String("error", e.Failure))
	}
	if e.Timing != nil && e.Timing.Span != nil {
		attrs = append(attrs, slog.String("trace_id", e.Timing.Span.TraceID()))
	}
	return appendWhoAndWhy(attrs, e)
}

func appendWhoAndWhy(attrs []slog.Attr, e *serve.Event) []slog.Attr {
	add := func(key, value string) {
		if value != "" {
			attrs = append(attrs, slog.String(key, value))
		}
	}
	client, issuer := e.Client()
	add("client", client)
	add("issuer", issuer)
	add("session", e.Who.SessionName())
	add("reason", reasonOf(e))
	add("s3_error", errorOfS3(e))
	return attrs
}

// subject returns the size of the whole object, or says that the response is a document. rookery estimate needs both.
func subject(e *serve.Event) slog.Attr {
	switch {
	case !e.IsDocument:
		return slog.Int64("size", e.Size)
	case e.Key.Name == "":
		return slog.String("document", "list")
	}
	return slog.String("document", "metadata")
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
