package duration

import (
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

func TestParse(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "90s": 90 * time.Second, "1h30m": 90 * time.Minute, "7d": 7 * day, "0d": 0, "1.5d": 36 * time.Hour, ".5d": 12 * time.Hour,
		"1d12h": 36 * time.Hour, "2w": 14 * day, "1w1d1ms": 8*day + time.Millisecond,
		"-1d1h": -25 * time.Hour, "+1d": day, "106751d": 106751 * day,
	} {
		if got, err := Parse(text); got != want || err != nil {
			t.Errorf("Parse(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "7", "d", ".d", "7D", "7 d", " 7d", "7days", "1y", "1d2", "1d-1h",
		"--1d", "1.2.3d", "106752d", "106751d24h", "99999999999999999999d",
	} {
		if got, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) = %v, want an error", text, got)
		}
	}
}

// Without days and weeks, Parse accepts exactly what time.ParseDuration does.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"7d", "1h30m", "-1.5w2d", "1µs", "1s-1s", "2562047h48m"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		if got < 0 && text[0] != '-' {
			t.Fatalf("Parse(%q) overflows to %v", text, got)
		}
		want, wantErr := time.ParseDuration(text)
		if !strings.ContainsAny(text, "dw") && (got != want || (err == nil) != (wantErr == nil)) {
			t.Fatalf("Parse(%q) = %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
	})
}

func TestFormat(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", time.Second: "1s", time.Minute: "1m", time.Hour: "1h", 24 * time.Hour: "24h", 90 * time.Second: "1m30s",
		time.Hour + time.Second: "1h0m1s", 10 * time.Minute: "10m", 1500 * time.Millisecond: "1.5s", 20 * time.Hour: "20h",
	} {
		got := Format(d)
		if back, err := time.ParseDuration(got); got != want || back != d || err != nil {
			t.Errorf("%v is shown as %s, want %s", d, got, want)
		}
	}
}
