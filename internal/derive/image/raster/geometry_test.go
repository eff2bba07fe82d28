package raster

import (
	"image"
	"image/color"
	"testing"
)

func TestOrient(t *testing.T) {
	const w, h = 131, 5
	for _, src := range samples() {
		for orientation := 2; orientation <= 8; orientation++ {
			got := Orient(src, orientation)
			for i := range w * h {
				x, y := i%w, i/w
				// Where EXIF shows the stored pixel (x, y).
				to := map[int]image.Point{
					2: {w - 1 - x, y}, 3: {w - 1 - x, h - 1 - y}, 4: {x, h - 1 - y},
					5: {y, x}, 6: {h - 1 - y, x}, 7: {h - 1 - y, w - 1 - x}, 8: {y, w - 1 - x},
				}[orientation]
				if !near(got.At(to.X, to.Y), src.At(x+2, y+1), 0) {
					t.Fatalf("%T, orientation %d: (%d, %d) is not at %v", src, orientation, x, y, to)
				}
			}
		}
	}
}

func TestPad(t *testing.T) {
	src, bg := samples()[2].(*image.NRGBA), color.NRGBA{1, 2, 3, 4}
	for _, at := range []image.Point{{4, 2}, {-3, -1}, {100, 8}, {500, 0}} {
		got := Pad(src, 141, 10, at, bg)
		for i := range 141 * 10 {
			want, from := bg, image.Pt(i%141, i/141).Sub(at).Add(src.Rect.Min)
			if from.In(src.Rect) {
				want = src.NRGBAAt(from.X, from.Y)
			}
			if got.NRGBAAt(i%141, i/141) != want {
				t.Fatalf("at %v: pixel %d is wrong", at, i)
			}
		}
	}
}

func TestSmartWindow(t *testing.T) {
	for name, c := range map[string]struct {
		detail       image.Rectangle
		within, want Window
	}{
		"flat":          {image.Rectangle{}, Window{0, 0, 400, 200}, Window{150, 50, 100, 100}},
		"corner":        {image.Rect(300, 100, 400, 200), Window{0, 0, 400, 200}, Window{300, 100, 100, 100}},
		"inside a crop": {image.Rect(100, 0, 200, 200), Window{50, 20, 300, 100}, Window{100, 20, 100, 100}},
		"no room":       {image.Rect(0, 0, 50, 50), Window{7, 8, 100, 100}, Window{7, 8, 100, 100}},
	} {
		src := paint(400, 200, func(x, y int) color.NRGBA {
			if image.Pt(x, y).In(c.detail) {
				return color.NRGBA{G: byte(255 * ((x/10 + y/10) % 2)), A: 255}
			}
			return color.NRGBA{G: 128, A: 255}
		})
		got := SmartWindow(src, c.within, 100, 100)
		if got.X < c.want.X-3 || got.X > c.want.X+3 || got.Y != c.want.Y || got.Width != 100 || got.Height != 100 {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
