package mark

import (
	"image/color"
	"math"
	"strings"
	"testing"
)

func TestValidateNamesTheKey(t *testing.T) {
	for key, spoil := range map[string]func(*Mark){
		"position":     func(m *Mark) { m.Position = "middle" },
		"opacity 0":    func(m *Mark) { m.Opacity = 0 },
		"opacity":      func(m *Mark) { m.Opacity = 1.1 },
		"scale":        func(m *Mark) { m.Scale = math.NaN() },
		"rotation":     func(m *Mark) { m.Rotation = math.Inf(1) },
		"margin":       func(m *Mark) { m.Margin = -1 },
		"tile_spacing": func(m *Mark) { m.TileSpacing = -1 },
		"font_size":    func(m *Mark) { m.FontSize = MaxLength + 1 },
		"width":        func(m *Mark) { m.Width = -1 },
		"height":       func(m *Mark) { m.Height = MaxLength + 1 },
		"color":        func(m *Mark) { m.Color = "red" },
	} {
		m := Mark{Position: Tiled, Opacity: 1}
		if err := m.Validate(); err != nil {
			t.Fatal(err)
		}
		spoil(&m)
		if err := m.Validate(); err == nil || !strings.HasPrefix(err.Error(), key) {
			t.Errorf("%s: got %v", key, err)
		}
	}
}

func TestParseColor(t *testing.T) {
	for text, want := range map[string]color.NRGBA{
		"": {255, 255, 255, 255}, "#1aF": {0x11, 0xaa, 0xff, 255}, "#102030": {16, 32, 48, 255},
		"102030": {}, "#": {}, "#1020": {}, "#10203040": {}, "#ggg": {},
	} {
		if got, err := ParseColor(text); got != want || (err != nil) != (want.A == 0) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
}
