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

// phases returns the attributes of a slow request that tell where its time went.
func phases(e *serve.Event) (attrs []slog.Attr) {
	if e.Timing == nil { // a reload has turned the log on
		return nil
	}
	all := phasesOf(e)
	all.Each(func(name string, took float64) { attrs = append(attrs, slog.Float64(name+"_ms", took)) })
	return attrs
}
