package accesslog_test

import (
	"bytes"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"pgregory.net/rapid"

	"rookery/internal/obs/accesslog"
	"rookery/internal/testkit"
)

// awkward are texts that at least one of the formats escapes or quotes.
var awkward = []string{
	"", " ", "=", `"`, `\`, "a b", "a=b", `a\b`, `a\ b`, "\x00", "\b\f\n\r\t\x1f",
	"\x7f", "\x7f ", "<a href='x'>&</a>", "\xff", "a\xc3", "\xed\xa0\x80",
	"ü", "naïve.png", "日本語", "\u2028", "\u2029", "\u00a0", "\u0085", "\u200b", "\ufffd", "\U0001f426", "\U0010ffff", "e\u0301",
}

func texts() *rapid.Generator[string] {
	bytes := rapid.Map(rapid.SliceOfN(rapid.Byte(), 0, 40), func(b []byte) string { return string(b) })
	return rapid.OneOf(rapid.SampledFrom(awkward), rapid.String(), bytes, rapid.StringMatching(`[ -~]{0,80}`))
}

func attributes() *rapid.Generator[slog.Attr] {
	milliseconds := rapid.Map(rapid.Int64Range(0, 1e12), func(us int64) float64 { return float64(us) / 1000 })
	floats := rapid.OneOf(milliseconds, milliseconds, rapid.Float64(),
		rapid.SampledFrom([]float64{0, 1e6, 999999.999, 1e21, 1e-6, 1e-7, 0.001, 21, 1e20}))
	return rapid.Custom(func(t *rapid.T) slog.Attr {
		key := rapid.OneOf(rapid.SampledFrom([]string{"key", "status"}), texts()).Draw(t, "key")
		switch rapid.IntRange(0, 9).Draw(t, "kind") {
		case 0, 1, 2, 3, 4:
			return slog.String(key, texts().Draw(t, "text"))
		case 5, 6:
			return slog.Float64(key, floats.Draw(t, "float"))
		case 7, 8:
			return slog.Int64(key, rapid.Int64().Draw(t, "int"))
		}
		return rapid.SampledFrom([]slog.Attr{
			slog.Any(key, nil), {}, slog.Duration(key, time.Second), slog.Group(key, "a", 1), slog.Any(key, io.EOF), slog.Bool(key, true),
		}).Draw(t, "other")
	})
}

// Every line is identical to slog's.
func TestLinesMatchSlog(t *testing.T) {
	zones := []*time.Location{time.UTC, time.Local, time.FixedZone("", 5*3600+1800), time.FixedZone("", -3600)}
	for name, handler := range map[string]func(io.Writer, *slog.HandlerOptions) slog.Handler{
		"text": func(w io.Writer, o *slog.HandlerOptions) slog.Handler { return slog.NewTextHandler(w, o) },
		"json": func(w io.Writer, o *slog.HandlerOptions) slog.Handler { return slog.NewJSONHandler(w, o) },
	} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				node := texts().Draw(t, "node")
				level := slog.Level(rapid.IntRange(-8, 12).Draw(t, "level"))
				now := time.Unix(rapid.Int64Range(0, 1<<37).Draw(t, "seconds"),
					rapid.OneOf(rapid.Int64Range(0, 999_999_999), rapid.SampledFrom([]int64{0, 5e8, 1e6, 1000})).Draw(t, "nanoseconds"))
				now = now.In(rapid.SampledFrom(zones).Draw(t, "zone"))
				message := texts().Draw(t, "message")
				lines := rapid.SliceOfN(rapid.SliceOfN(attributes(), 0, 40), 1, 3).Draw(t, "lines") // a line may reuse the keys of the last

				var want, got bytes.Buffer
				b := accesslog.NewBuffer(&got, metrics.NewSet())
				l := accesslog.New(accesslog.Options{To: b, JSON: name == "json", Node: node, Level: level, Now: func() time.Time {
					return now
				}})
				for _, attrs := range lines {
					r := slog.NewRecord(now, level, message, 0)
					r.AddAttrs(attrs...)
					if err := handler(&want, nil).WithAttrs([]slog.Attr{slog.String("node", node)}).Handle(t.Context(), r); err != nil {
						t.Fatal(err)
					}
					l.LogAttrs(t.Context(), level-1, message, attrs...)
					l.LogAttrs(t.Context(), level, message, attrs...)
				}
				b.Close()
				if got.String() != want.String() {
					t.Fatalf("got  %q\nwant %q", got.String(), want.String())
				}
			})
		})
	}
}

// line logs a hit, with the attributes from its client.
var line = []slog.Attr{
	slog.String("request_id", "4C1B6A0F9E2D7788"), slog.String("method", "GET"),
	slog.String("bucket", "public"), slog.String("key", "assets/2026/images/c.png"),
	slog.String("version", ""), slog.Int("status", 200), slog.Int64("bytes", 4096), slog.String("range", ""), slog.String("source", "hot"),
	slog.String("outcome", "HIT"), slog.String("owner_source", "none"), slog.Float64("duration_ms", 0.043), slog.Float64("ttfb_ms", 0.017),
	slog.String("remote", "192.0.2.17"),
	slog.String("user_agent", "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"),
}

func BenchmarkLine(b *testing.B) {
	for _, json := range []bool{false, true} {
		name := map[bool]string{false: "text", true: "json"}[json]
		b.Run(name, func(b *testing.B) {
			to := accesslog.NewBuffer(io.Discard, metrics.NewSet())
			defer to.Close()
			l := accesslog.New(accesslog.Options{To: to, JSON: json, Node: "rook-0"})
			reportCPU(b, func(pb *testing.PB) {
				for pb.Next() {
					l.LogAttrs(b.Context(), slog.LevelInfo, "request", line...)
				}
			})
		})
		b.Run(name+"/slog", func(b *testing.B) {
			h := slog.Handler(slog.NewTextHandler(io.Discard, nil))
			if json {
				h = slog.NewJSONHandler(io.Discard, nil)
			}
			l := slog.New(h).With("node", "rook-0")
			reportCPU(b, func(pb *testing.PB) {
				for pb.Next() {
					l.LogAttrs(b.Context(), slog.LevelInfo, "request", line...)
				}
			})
		})
	}
}

// Logging a line allocates no memory.
func TestALineAllocatesNothing(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("with the race detector, sync.Pool drops a quarter of its items")
	}
	for _, json := range []bool{false, true} {
		to := accesslog.NewBuffer(io.Discard, metrics.NewSet())
		l := accesslog.New(accesslog.Options{To: to, JSON: json, Node: "rook-0"})
		if n := testing.AllocsPerRun(2000, func() { l.LogAttrs(t.Context(), slog.LevelInfo, "request", line...) }); n != 0 {
			t.Errorf("json %t: %v allocations a line", json, n)
		}
		to.Close()
	}
}
