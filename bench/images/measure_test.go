package images

import (
	"strings"
	"testing"

	"rookery/bench/harness"
)

func TestEachBarCanBeMissed(t *testing.T) {
	rival := result{name: "libvips", ms: []float64{100, 200, 100}, psnr: 34, bytes: 1000}
	for _, c := range []struct {
		got    result
		missed string
	}{
		{result{name: "go", ms: []float64{199, 399, 900}, psnr: 32.6, bytes: 1099}, ""},
		{result{name: "go", ms: []float64{201, 401, 100}, psnr: 34, bytes: 1000}, "2 times: missed"},
		{result{name: "vips", ms: []float64{116, 232, 116}, psnr: 34, bytes: 1000}, "1.15 times: missed"},
		{result{name: "go", ms: rival.ms, psnr: 32.4, bytes: 1000}, "dB: missed"},
		{result{name: "vips", ms: rival.ms, psnr: 34, bytes: 1101}, "%: missed"},
	} {
		var out strings.Builder
		met := report(harness.Table{Out: &out}, rows[0], []result{rival, c.got})
		if met != (c.missed == "") || !strings.Contains(out.String(), c.missed) {
			t.Errorf("%+v: met is %v, want %q\n%s", c.got, met, c.missed, &out)
		}
	}
}
