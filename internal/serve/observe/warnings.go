package observe

import (
	"log/slog"
	"time"

	"rookery/internal/serve"
)

// warner logs slow requests, and bodies that broke off by no fault of the client.
type warner struct {
	log       *slog.Logger
	slowAfter time.Duration // 0: slow requests are not logged
}

func (w *warner) Done(e *serve.Event) {
	if e.Err != nil && e.Failure == serve.AbortSource {
		w.log.LogAttrs(e.Context, slog.LevelWarn, "body broke off",
			slog.String("request_id", e.RequestID), slog.String("key", e.Key.String()), slog.Any("error", e.Err),
			slog.Int64("bytes", e.Sent), slog.Int64("length", e.Length))
	}
	if w.slowAfter > 0 && e.Took > w.slowAfter {
		w.log.LogAttrs(e.Context, slog.LevelWarn, "slow request", append(appendLine(nil, e), phases(e)...)...)
	}
}

// phases returns the attributes of a slow request that tell where its time went. Their sum is the time
// that the request took.
func phases(e *serve.Event) []slog.Attr {
	t := e.Timing
	if t == nil { // a reload has turned the log on
		return nil
	}
	end := e.Started.Add(e.Took)
	authorised := t.Authorised
	if authorised.IsZero() {
		authorised = end
	}
	answered := e.Answered
	if answered.IsZero() {
		answered = authorised
	}
	lookup := answered.Sub(authorised) - t.Slot - t.S3 - t.Peer
	send := end.Sub(answered) - t.Body
	attrs := make([]slog.Attr, 0, 7)
	for _, phase := range [...]struct {
		name string
		took time.Duration
	}{
		{"auth_ms", authorised.Sub(e.Started)},
		{"lookup_ms", lookup},
		{"place_ms", t.Slot},
		{"peer_ms", t.Peer},
		{"s3_ms", t.S3},
		{"body_ms", t.Body},
		{"send_ms", send},
	} {
		attrs = append(attrs, slog.Float64(phase.name, milliseconds(max(0, phase.took))))
	}
	return attrs
}
