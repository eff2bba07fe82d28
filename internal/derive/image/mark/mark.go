// Package mark describes a watermark. It has no fonts and no decoders, so the configuration and the gateway can
// import it. Package overlay draws marks.
package mark

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"image/color"
	"slices"
	"strings"
)

// Position says where a mark is drawn.
type Position string

// The positions. Tiled is a grid from the top left corner, and DiagonalBand one row from top left to bottom right.
const (
	TopLeft      Position = "top-left"
	TopCenter    Position = "top-center"
	TopRight     Position = "top-right"
	CenterLeft   Position = "center-left"
	Center       Position = "center"
	CenterRight  Position = "center-right"
	BottomLeft   Position = "bottom-left"
	BottomCenter Position = "bottom-center"
	BottomRight  Position = "bottom-right"
	Tiled        Position = "tiled"
	DiagonalBand Position = "diagonal-band"
)

// Positions lists all positions. The first nine are a grid of three by three, row by row.
func Positions() []Position {
	return []Position{
		TopLeft, TopCenter, TopRight, CenterLeft, Center, CenterRight, BottomLeft, BottomCenter, BottomRight,
		Tiled, DiagonalBand,
	}
}

// The values of keys that a configuration leaves out.
const (
	DefaultOpacity     = 0.5
	DefaultMargin      = 10
	DefaultFontSize    = 24
	DefaultColor       = "#FFFFFF"
	DefaultTileSpacing = 100
)

const (
	// MaxLength is the most pixels that a size, a margin or a spacing can have.
	MaxLength = 1 << 16
	// MaxTextRunes is the number of characters that are drawn. A longer text loses its middle.
	MaxTextRunes = 512
)

// Mark is one watermark, with its template and its defaults resolved. It is a text mark if Text is set, and an image
// mark otherwise; the image travels beside it. Lengths are pixels of the output.
type Mark struct {
	Position Position `json:"position"`
	// Opacity is above 0, and at most 1.
	Opacity float64 `json:"opacity"`
	Margin  int     `json:"margin,omitempty"`
	// TileSpacing is the gap between the copies of Tiled and DiagonalBand.
	TileSpacing int `json:"spacing,omitempty"`
	// Rotation is in degrees, clockwise.
	Rotation float64 `json:"rotation,omitempty"`
	// Scale is the mark's width before rotation, as a share of the output's width. Unless it is 0, it replaces
	// FontSize, Width and Height.
	Scale float64 `json:"scale,omitempty"`

	Text     string  `json:"text,omitempty"`
	FontSize float64 `json:"size,omitempty"`
	// Color is #RGB or #RRGGBB.
	Color string `json:"color,omitempty"`

	// Width and Height are the image's size. One alone keeps its ratio, and neither keeps its size.
	Width  int `json:"width,omitempty"`
	Height int `json:"height,omitempty"`
}

// IsImage reports whether m needs an image.
func (m Mark) IsImage() bool { return m.Text == "" }

// Validate returns an error that names the first invalid value by its key in the configuration.
func (m Mark) Validate() error {
	if !slices.Contains(Positions(), m.Position) {
		return fmt.Errorf("position %q is not one of %v", m.Position, Positions())
	}
	if m.Opacity == 0 {
		return errInvisible
	}
	for _, v := range []struct {
		key              string
		value, low, high float64
	}{
		{"opacity", m.Opacity, 0, 1},
		{"scale", m.Scale, 0, 1},
		{"rotation", m.Rotation, -360, 360},
		{"margin", float64(m.Margin), 0, MaxLength},
		{"tile_spacing", float64(m.TileSpacing), 0, MaxLength},
		{"font_size", m.FontSize, 0, MaxLength},
		{"width", float64(m.Width), 0, MaxLength},
		{"height", float64(m.Height), 0, MaxLength},
	} {
		if !(v.value >= v.low && v.value <= v.high) { // also true for NaN
			return fmt.Errorf("%s %v is not between %v and %v", v.key, v.value, v.low, v.high)
		}
	}
	_, err := ParseColor(m.Color)
	return err
}

var errInvisible = errors.New("opacity 0 hides the mark")

// ParseColor reads #RGB or #RRGGBB. The empty string gives DefaultColor.
func ParseColor(text string) (color.NRGBA, error) {
	digits, ok := strings.CutPrefix(cmp.Or(text, DefaultColor), "#")
	if len(digits) == 3 {
		digits = string([]byte{digits[0], digits[0], digits[1], digits[1], digits[2], digits[2]})
	}
	rgb, err := hex.DecodeString(digits)
	if !ok || err != nil || len(rgb) != 3 {
		return color.NRGBA{}, fmt.Errorf("color %q is not #RGB or #RRGGBB", text)
	}
	return color.NRGBA{R: rgb[0], G: rgb[1], B: rgb[2], A: 255}, nil
}
