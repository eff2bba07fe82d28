package config

import (
	"math"
	"testing"
)

func TestSizes(t *testing.T) {
	for _, c := range []struct {
		text  string
		want  int64
		shown string
	}{
		{"0", 0, "0"},
		{"1", 1, "1"},
		{"7B", 7, "7"},
		{"1KiB", 1 << 10, "1KiB"},
		{"64MiB", 64 << 20, "64MiB"},
		{"1024MiB", 1 << 30, "1GiB"},
		{"3TiB", 3 << 40, "3TiB"},
		{"1KB", 1000, "1KB"},
		{"50GB", 50e9, "50GB"},
		{"2MB", 2e6, "2MB"},
		{"2TB", 2e12, "2TB"},
		{"9223372036854775807", math.MaxInt64, "9223372036854775807"},
	} {
		got, err := parseSize(c.text)
		if err != nil || got != c.want {
			t.Errorf("%s: %d, %v; want %d", c.text, got, err, c.want)
		}
		if shown := formatSize(got); shown != c.shown {
			t.Errorf("%s is shown as %s, want %s", c.text, shown, c.shown)
		}
	}
	for _, text := range []string{
		"", "MiB", "-1", "+1", "1.5GiB", "1 GiB", "1gib", "1M", "1iB", "1MiBi", "1MiBMiB", "0x10", "1_000", "1e3",
		"9223372036854775808", "8388608TiB", "18446744073709551616",
	} {
		if got, err := parseSize(text); err == nil {
			t.Errorf("%q is taken for %d", text, got)
		}
	}
}
