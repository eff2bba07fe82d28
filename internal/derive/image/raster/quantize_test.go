package raster

import (
	"bytes"
	"image/color"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestColorsThatFitAreKept(t *testing.T) {
	src := paint(256, 3, func(x, _ int) color.NRGBA { return color.NRGBA{byte(x), byte(7 * x), 0, byte(x)} })
	if got := ToNRGBA(Quantize(src, QuantizeOptions{Dither: true})); !bytes.Equal(got.Pix, src.Pix) {
		t.Error("the colours have changed")
	}
}

func TestQuantizeIsCloseAndKeepsTheKindOfAlpha(t *testing.T) {
	src := paint(400, 200, func(x, y int) color.NRGBA {
		c := color.NRGBA{byte(x * 255 / 400), byte(y), byte((x + y) / 3), 255}
		if y >= 180 {
			c.A = byte(1 + x/2)
		}
		return c
	})
	src.SetNRGBA(5, 5, color.NRGBA{R: 9}) // a single hole, which sampling must not miss
	for _, c := range []struct {
		options QuantizeOptions
		rms     float64
	}{{QuantizeOptions{}, 5}, {QuantizeOptions{BinaryAlpha: true}, 5}, {QuantizeOptions{Colors: 16}, 20}, {QuantizeOptions{Colors: 3}, 70}} {
		paletted := Quantize(src, c.options)
		if n := len(paletted.Palette); n != c.options.Colors && (c.options.Colors != 0 || n != 256) {
			t.Errorf("%+v: %d colours", c.options, n)
		}
		var squares float64
		got := ToNRGBA(paletted).Pix
		for i := 0; i < len(got); i += 4 {
			want := src.Pix[i+3]
			if c.options.BinaryAlpha {
				want = 255 * (want / 128)
			}
			if (got[i+3] == 0) != (want == 0) || (got[i+3] == 255) != (want == 255) {
				t.Fatalf("%+v: alpha %d became %d", c.options, src.Pix[i+3], got[i+3])
			}
			for j := i; j < i+3; j++ {
				squares += math.Pow((float64(got[j])*float64(got[i+3])-float64(src.Pix[j])*float64(want))/255, 2)
			}
		}
		if rms := math.Sqrt(squares / (3 * 400 * 200)); rms > c.rms {
			t.Errorf("%+v: the error is %.1f", c.options, rms)
		}
	}
}

func TestDitherKeepsTheAverage(t *testing.T) {
	src := paint(256, 64, func(x, _ int) color.NRGBA { return color.NRGBA{byte(x), byte(x), byte(x), 255} })
	got := ToNRGBA(Quantize(src, QuantizeOptions{Colors: 8, Dither: true}))
	for x, v := range ToGray(ToNRGBA(Resize(got, Whole(got), 64, 1))).Pix[8:56] {
		if want := 4*(x+8) + 2; math.Abs(float64(int(v)-want)) > 3 {
			t.Errorf("the average at %d is %d", want, v)
		}
	}
}

func TestSearchFindsTheNearestEntry(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 5))
	src := newPlane(40, 40, 4)
	noise(random, src.pix, 0, 255)
	entries := choosePalette(src, QuantizeOptions{Colors: 256})
	finder := newFinder(entries)
	for range 2000 {
		p := pointOf(random.Uint32())
		var distances []int32
		for _, e := range entries {
			distances = append(distances, (e[0]-p[0])*(e[0]-p[0])+(e[1]-p[1])*(e[1]-p[1])+(e[2]-p[2])*(e[2]-p[2])+(e[3]-p[3])*(e[3]-p[3]))
		}
		if distances[finder.search(p)] != slices.Min(distances) {
			t.Fatalf("%v has a nearer entry", p)
		}
	}
}
