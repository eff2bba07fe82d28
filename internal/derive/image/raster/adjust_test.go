package raster

import (
	"image"
	"image/color"
	"testing"
)

func TestAdjustments(t *testing.T) {
	from := color.NRGBA{200, 100, 20, 102} // its luma is 121
	for name, c := range map[string]struct {
		change func(*image.NRGBA)
		want   color.NRGBA
	}{
		"brighter":          {func(m *image.NRGBA) { Brightness(m, 40) }, color.NRGBA{255, 202, 122, 102}},
		"darker":            {func(m *image.NRGBA) { Brightness(m, -20) }, color.NRGBA{149, 49, 0, 102}},
		"more contrast":     {func(m *image.NRGBA) { Contrast(m, 50) }, color.NRGBA{236, 86, 0, 102}},
		"no contrast":       {func(m *image.NRGBA) { Contrast(m, -100) }, color.NRGBA{128, 128, 128, 102}},
		"saturated":         {func(m *image.NRGBA) { Saturation(m, 100) }, color.NRGBA{255, 79, 0, 102}},
		"grey":              {Grayscale, color.NRGBA{121, 121, 121, 102}},
		"on blue":           {func(m *image.NRGBA) { Flatten(m, color.NRGBA{0, 0, 255, 255}) }, color.NRGBA{80, 40, 161, 255}},
		"on a transparency": {func(m *image.NRGBA) { Flatten(m, color.NRGBA{}) }, color.NRGBA{233, 193, 161, 255}},
	} {
		img := paint(3, 3, func(int, int) color.NRGBA { return from })
		c.change(img.SubImage(image.Rect(1, 1, 2, 3)).(*image.NRGBA))
		if got := img.NRGBAAt(1, 2); got != c.want || img.NRGBAAt(2, 1) != from {
			t.Errorf("%s: got %v, want %v; beside it %v", name, got, c.want, img.NRGBAAt(2, 1))
		}
	}
	if got := ToGray(paint(2, 2, func(int, int) color.NRGBA { return from })).GrayAt(1, 1).Y; got != 121 {
		t.Errorf("ToGray gives %d", got)
	}
}
